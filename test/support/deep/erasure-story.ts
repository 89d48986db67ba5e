/**
 * A story of one erasure in a deep cluster: what happens before it, how it is asked for, and what
 * happens while it runs. Playing a story first proves that the search sees each marker on every
 * member and in the archive. It searches again as soon as the erasure is reported as done.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { EraseSelector, GraveyarClient } from '../../../src/client/index.ts';
import { defined } from '../../../src/lib/assert.ts';
import { RocksKeyValue } from '../../../src/storage/rocks/rocks-key-value.ts';
import { kindRange, LARGE_RECORDS, pageKey } from '../../../src/storage/state/keys.ts';
import { eventually } from '../eventually.ts';
import { nth } from '../nth.ts';
import type { ClusterNode } from '../processes/cluster-processes.ts';
import type { SeededRandom } from '../seeded-random.ts';
import { hasLogged, untilReclaimed } from './deep-cluster.ts';
import type { DeepCluster } from './deep-cluster.ts';
import { fillLog } from './deep-store.ts';
import { findMarkers } from './find-markers.ts';
import { PROJECTION, REVISIONS } from './people.ts';
import type { Person, Traits } from './people.ts';

const { old: OLD, recent: RECENT, fresh: FRESH } = REVISIONS;
const ALL = [OLD, RECENT, FRESH];
const ASKED = { reason: 'asked' };
const WAIT_MILLIS = 120_000;

interface Action<Result> {
  /** The revisions that it removes or erases. */
  readonly revisions: readonly number[];
  readonly run: (client: GraveyarClient, person: Person, isTombstoned?: boolean) => Promise<Result>;
}

/** The ways to remove the events of a person. */
export const REMOVALS = {
  delete: { revisions: ALL, run: (client, { streamId }) => client.deleteStream(streamId) },
  tombstone: { revisions: ALL, run: (client, { streamId }) => client.deleteStream(streamId, { tombstone: true }) },
  truncate: {
    revisions: [OLD],
    run: (client, { streamId }) => client.setStreamMetadata(streamId, { truncateBefore: RECENT }),
  },
  forget: {
    revisions: [OLD],
    run: (client, { streamId }) =>
      client.setStreamMetadata(streamId, { truncateBefore: RECENT, forgetRemovedIds: true }),
  },
} satisfies Record<string, Action<unknown>>;

/** These ways name the stream. Each returns the position of its erasure. */
export const BY_STREAM = {
  old: { revisions: [OLD], run: (client, { streamId }) => client.eraseEvents(streamId, [OLD], ASKED) },
  all: { revisions: ALL, run: (client, { streamId }) => client.eraseEvents(streamId, 'all', ASKED) },
  stream: {
    revisions: ALL,
    // A tombstoned stream refuses a plain deletion.
    run: (client, { streamId }, tombstone = false) => client.eraseStream(streamId, { ...ASKED, tombstone }),
  },
  prefix: { revisions: ALL, run: (client, { streamId }) => eraseMatching(client, { streamPrefix: streamId }) },
} satisfies Record<string, Action<number>>;

/** These are the places of all markers. They are optional, because the events may be removed. */
const FIELDS = { fields: { optional: { data: ['note', 'customer'], metadata: ['note'], tags: ['~tag:'] } } };

const WAYS = {
  fields: {
    revisions: ALL,
    run: (client, { streamId }) => client.eraseEvents(streamId, 'all', { ...ASKED, ...FIELDS }),
  },
  fieldsByTag: {
    revisions: [OLD],
    run: (client, person) => eraseMatching(client, { tag: person.marker('tag', OLD) }, FIELDS),
  },
  ...BY_STREAM,
  tag: { revisions: [OLD], run: (client, person) => eraseMatching(client, { tag: person.marker('tag', OLD) }) },
  data: {
    revisions: [RECENT],
    run: (client, person) => eraseMatching(client, { data: { key: 'note', value: person.marker('data', RECENT) } }),
  },
} satisfies Record<string, Action<number>>;

/** What happens to a member before it is started again. */
const OUTAGES = {
  stop: (node) => node.stop(),
  kill: (node) => node.kill(),
  compact: async (node, random) => {
    await node.stop();
    const ranges = [{ gte: pageKey(0), lt: pageKey(1) }, LARGE_RECORDS, kindRange('streamIndex'), kindRange('tag')];
    const engine = await RocksKeyValue.open(join(node.dataDirectory, 'state'));
    await engine.compact(nth(ranges, random.below(ranges.length))).finally(() => engine.close());
  },
} satisfies Record<string, (node: ClusterNode, random: SeededRandom) => Promise<void>>;

export interface Story extends Traits {
  /** The events are removed and reclaimed before their erasure. */
  readonly removal?: keyof typeof REMOVALS | undefined;
  /** One member is restarted after that. */
  readonly outage?: keyof typeof OUTAGES | undefined;
  readonly way: keyof typeof WAYS;
  /**
   * During the erasure, clients read, a member is killed, or a new member joins. An absent member
   * misses the removal and the erasure, and returns when the others have cut their logs.
   */
  readonly meanwhile?: 'reads' | 'kill' | 'join' | 'absence' | undefined;
}

/** Draws a story for three voters. */
export function drawStory(random: SeededRandom): Story {
  const keyOf = <Key extends string>(table: Record<Key, unknown>): Key =>
    defined(random.pick(Object.keys(table) as Key[]), 'a key');
  const removal = random.chance(0.6) ? keyOf(REMOVALS) : undefined;
  return {
    size: random.weighted({ small: 2, large: 1, blob: 1 }),
    isIndexed: random.chance(0.5),
    isProjected: random.chance(0.25),
    removal,
    outage: random.chance(0.5) ? keyOf(OUTAGES) : undefined,
    way: keyOf(WAYS),
    meanwhile: random.pick([undefined, 'reads', 'kill', 'absence'] as const),
  };
}

/** Plays the story of a person who is in the store. Returns the markers that it has erased. */
export async function play(
  cluster: DeepCluster,
  person: Person,
  story: Story,
  random: SeededRandom,
): Promise<string[]> {
  const { removal, outage, way, meanwhile } = story;
  const client = cluster.client();
  const anyMember = (): ClusterNode => defined(random.pick(cluster.running), 'a running member');
  await person.append(client, FRESH);
  await fillLog(client, (await cluster.leader()).dataDirectory);
  await untilSeen(cluster, person, ALL);

  const absent = meanwhile === 'absence' ? anyMember() : null;
  await absent?.kill();
  if (removal !== undefined) {
    const { revisions, run } = REMOVALS[removal];
    await untilReclaimed(cluster.running, revisions.length, () => run(client, person));
  }
  if (outage !== undefined) {
    const node = anyMember();
    await OUTAGES[outage](node, random);
    await node.start();
  }

  const { revisions, run } = WAYS[way];
  const stopReading = meanwhile === 'reads' ? await keepReading(cluster) : null;
  try {
    const position = await run(client, person, removal === 'tombstone');
    if (meanwhile === 'join') await cluster.addLearner();
    if (meanwhile === 'kill') await killWhileErasing(anyMember(), client, position);
    if (absent !== null) await returnLast(absent, client, position);
    await client.untilErased(position, {
      accept: [`projection:${PROJECTION}`],
      signal: AbortSignal.timeout(WAIT_MILLIS),
    });
    expect(findMarkers(cluster.path, person.markers(revisions)), JSON.stringify(story)).toEqual([]);
    if (person.traits.isProjected === true) {
      await followAdvice(client, position);
      expect(findMarkers(cluster.path, person.stateMarkers(revisions)), JSON.stringify(story)).toEqual([]);
    }
  } finally {
    await stopReading?.();
  }
  return [...person.markers(revisions), ...person.stateMarkers(revisions)];
}

/** Waits until the search finds all markers of these events on each member and in the archive. */
export async function untilSeen(cluster: DeepCluster, person: Person, revisions: readonly number[]): Promise<void> {
  const markers = [...person.markers(revisions), ...person.stateMarkers(revisions)];
  const texts = markers.map((marker) => `text ${marker}`);
  // An index does not look into data as large as a blob.
  const hasHash = person.traits.isIndexed === true && person.traits.size !== 'blob';
  const hashes = hasHash ? [`hash ${person.marker('field', OLD)}`] : [];
  const untilIn = async (directory: string, wanted: readonly string[]): Promise<void> => {
    const missing = (): string[] => {
      const seen = findMarkers(directory, markers).map(({ form, marker }) => `${form} ${marker}`);
      return wanted.filter((one) => !seen.includes(one));
    };
    await expect.poll(missing, { interval: 250, message: `markers that are not in ${directory}` }).toEqual([]);
  };
  for (const { dataDirectory } of cluster.nodes) await untilIn(dataDirectory, [...texts, ...hashes]);
  if (cluster.archive !== null) await untilIn(cluster.archive, texts);
}

async function eraseMatching(client: GraveyarClient, selector: EraseSelector, more = {}): Promise<number> {
  return defined(
    (await client.eraseMatching(selector, { ...ASKED, ...more })).position ?? undefined,
    'a matching event',
  );
}

/** On each member, one read stands still, and others keep RocksDB's iterators busy. */
async function keepReading(cluster: DeepCluster): Promise<() => Promise<void>> {
  const stopped = new AbortController();
  const clients = await Promise.all(cluster.running.map((node) => cluster.untilCurrent(node)));
  const paused = clients.map((client) => client.readAll()[Symbol.asyncIterator]());
  await Promise.all(paused.map((read) => read.next()));
  const outcomes = Promise.allSettled(
    clients.map(async (client) => {
      while (!stopped.signal.aborted) await Array.fromAsync(client.readAll({ limit: 200 }));
    }),
  );
  return async () => {
    stopped.abort();
    for (const read of paused) await read.return();
    expect((await outcomes).filter(({ status }) => status === 'rejected')).toEqual([]);
  };
}

/** Kills the member when its engine has created or deleted a file, which an erasure makes it do. */
async function killWhileErasing(node: ClusterNode, client: GraveyarClient, position: number): Promise<void> {
  const files = (): string => readdirSync(join(node.dataDirectory, 'state')).join();
  const before = files();
  await eventually(
    `${node.name} to erase`,
    async () => files() !== before || (await client.cluster.erasure(position)).done,
  );
  await node.kill();
  await node.start();
}

async function returnLast(absent: ClusterNode, client: GraveyarClient, position: number): Promise<void> {
  await eventually(
    'the other members to erase',
    async () => {
      const { done, members } = await client.cluster.erasure(position);
      expect(done).toBe(false);
      return members.every((member) => member.done || member.name === absent.name);
    },
    WAIT_MILLIS,
  );
  await absent.start();
  await eventually(`${absent.name} to get a snapshot`, () => hasLogged(absent, 'receiving a snapshot'));
}

/** Resets the projection if the erasure names it, as the manual asks. */
async function followAdvice(client: GraveyarClient, position: number): Promise<void> {
  const isNamed = async (): Promise<boolean> =>
    (await client.cluster.erasure(position)).projectionsToReset?.includes(PROJECTION) === true;
  if (!(await isNamed())) return;
  await client.serverProjections.reset(PROJECTION);
  await eventually('the erasure to name no projection', async () => !(await isNamed()), WAIT_MILLIS);
}
