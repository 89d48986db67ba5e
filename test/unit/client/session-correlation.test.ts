// Answers reach their appends, the order survives broken calls, and failures stay with their
// append, in random runs against a model of the server.
import { describe, expect, it } from 'vitest';
import { runOrderedSession, runSharedAppends } from '../../support/client/session-runs.ts';
import { drawSeed, runs } from '../../support/runs.ts';

const first = drawSeed();
const seeds = Array.from({ length: runs(200) }, (_, at) => first + at);

describe(`appends over calls that break (seeds from ${first})`, () => {
  it('of a session keep their order', async () => {
    for (const seed of seeds) await expect(runOrderedSession(seed)).resolves.toBeUndefined();
  });

  it('that share a call are independent', async () => {
    for (const seed of seeds) await expect(runSharedAppends(seed)).resolves.toBeUndefined();
  });
});
