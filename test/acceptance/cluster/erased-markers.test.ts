// When an erasure is done, no file of a deep store or its archive has the erased content. Fixed
// stories run on one server, and random stories on a cluster. TEST_SEED repeats the stories, but
// not their timing. STORIES sets the number of random stories, which is at least 2.
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DeepCluster } from '../../support/deep/deep-cluster.ts';
import { drawStory, play, untilSeen } from '../../support/deep/erasure-story.ts';
import type { Story } from '../../support/deep/erasure-story.ts';
import { findMarkers } from '../../support/deep/find-markers.ts';
import { buildStoreOf, Person, REVISIONS } from '../../support/deep/people.ts';
import { nth } from '../../support/nth.ts';
import { TEST_SEED } from '../../support/runs.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const FIXED: readonly (readonly [string, Story])[] = [
  ['a tag', { way: 'tag' }],
  ['the fields of a large record', { size: 'large', isIndexed: true, way: 'fields' }],
  ['a blob while clients read', { size: 'blob', way: 'all', meanwhile: 'reads' }],
  ['a reclaimed large record', { size: 'large', isIndexed: true, removal: 'truncate', way: 'old' }],
  ['a forgotten event', { isIndexed: true, removal: 'forget', way: 'all' }],
  ['a reclaimed stream after a crash', { isIndexed: true, removal: 'delete', outage: 'kill', way: 'all' }],
];
const RANDOM_STORIES = Number(process.env['STORIES'] ?? 2);

const directory = await temporaryDirectory();
afterAll(directory.remove);

/**
 * A member's first erasure after a start compacts more than later ones, which could hide a fault.
 * This erasure takes that part, and leaves the tables with the old events alone.
 */
async function eraseNewEvent(cluster: DeepCluster): Promise<void> {
  const client = cluster.client();
  const { lastRevision } = await client.append('visitor', [{ type: 'visited', data: 'page' }]);
  await client.untilErased(await client.eraseEvents('visitor', [lastRevision], { reason: 'asked' }));
}

describe('a deep server', () => {
  const store = join(directory.path, 'fixed');
  const cases = FIXED.map(([name, story], i) => [name, story, new Person(`${i}`, story)] as const);
  beforeAll(() =>
    buildStoreOf(
      store,
      cases.map(([, , person]) => person),
    ),
  );

  it.each(cases)('leaves no trace when it erases %s', async (_, story, person) => {
    const cluster = await DeepCluster.on(store);
    await eraseNewEvent(cluster);
    expect(await play(cluster, person, story, new SeededRandom(TEST_SEED))).not.toEqual([]);
  });
});

describe(`a deep cluster, TEST_SEED=${TEST_SEED}`, () => {
  it('leaves no trace on any member or in the archive', { timeout: RANDOM_STORIES * 600_000 }, async () => {
    const random = new SeededRandom(TEST_SEED, 'stories');
    const drawn = Array.from({ length: RANDOM_STORIES }, () => drawStory(random));
    // Every seed has a member that falls behind, a new member, and a marker in each place.
    const stories: Story[] = [
      { ...nth(drawn, 0), meanwhile: 'absence' },
      ...drawn.slice(2),
      { ...nth(drawn, 1), isIndexed: true, isProjected: true, meanwhile: 'join' },
    ];
    const people = stories.map((story, i) => new Person(`${i}`, story));
    const kept = new Person('kept', { isIndexed: true, isProjected: true });
    const store = join(directory.path, 'random');
    await buildStoreOf(store, [...people, kept]);
    const cluster = await DeepCluster.on(store, { hasArchive: true });
    await cluster.addVoter();
    await cluster.addVoter();

    const erased: string[] = [];
    for (const [i, story] of stories.entries()) {
      // Erasures merge the small tables.
      if (i % 2 === 0) {
        await cluster.deepen();
        await eraseNewEvent(cluster);
      }
      erased.push(...(await play(cluster, nth(people, i), story, random)));
      expect(findMarkers(cluster.path, erased)).toEqual([]);
    }
    await untilSeen(cluster, kept, [REVISIONS.old, REVISIONS.recent]);
    await cluster.expectSound();
  });
});
