/**
 * A few stories of all features, on one server and on three members. The long tier plays many more.
 */
import { expect, test } from 'vitest';
import * as sdk from '../../../src/client/index.ts';
import { seedsFor } from '../../support/runs.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { kindOf } from './laws.ts';
import { describeFailure, shrink } from './shrink.ts';
import { playStory } from './story.ts';

const SHRINK_MILLIS = 90_000;
const stories = seedsFor(4).map((seed, at) => ({ seed, members: at < 3 ? 1 : 3 }));

test.for(stories)('the story of seed $seed keeps the laws on $members members', async ({ seed, members }) => {
  const options = { product: { root: ROOT, sdk }, members, seed, without: [] };
  const outcome = await playStory(options);
  const [until] = outcome.violations.map(kindOf);
  if (until !== undefined) {
    const deadline = performance.now() + SHRINK_MILLIS;
    const replay = (steps: readonly number[]) => playStory({ ...options, steps, until });
    const shortest = await shrink(outcome, until, replay, () => performance.now() < deadline);
    expect.fail(describeFailure(`--seed ${seed} --members ${members}`, shortest));
  }
  expect(outcome.played.at(-1)?.operation).toBe('check');
});
