// The leader knows how far a follower is with an erasure, and with a pass of reclaiming.
import { expect, it } from 'vitest';
import { statusText } from '../../../src/cli/cluster/status-text.ts';
import { stateOf } from '../../../src/client/cluster-state.ts';
import { metadataStreamOf } from '../../../src/domain/removal/stream-metadata.ts';
import { stateMessage } from '../../../src/grpc/native/cluster-state.ts';
import type { ErasureStatus } from '../../../src/storage/ports/cluster-admin.ts';
import { SIGNAL, startTimedCluster } from '../../support/cluster/timed-cluster.ts';
import { ANY, proposed, transaction } from '../../support/events.ts';

const EVENTS = 100;

/** The member `c` needs 20 seconds to read the store. */
async function start() {
  const cluster = await startTimedCluster(({ ownSettings }) =>
    ownSettings.set('c', { reclaim: { bytesPerSecond: 200_000 } }),
  );
  const write = (stream: Parameters<typeof transaction>[0][number]) =>
    cluster.outcome(500, cluster.a.pipeline.append(transaction([stream]), SIGNAL));
  for (let id = 0; id < EVENTS; id += 1) {
    const events = [proposed(id, { data: Buffer.alloc(40_000) })];
    await write({ streamId: id % 10 === 0 ? 'gone' : 'kept', events, expectedVersion: ANY });
  }
  return { ...cluster, write };
}

it('an erasure shows its bytes until it is done', async () => {
  const { a, write, pass, outcome } = await start();
  const erasure = { streamId: 'gone', ranges: null, reason: 'a test' };
  await write({
    streamId: '$erasures',
    events: [proposed(EVENTS, { type: '$erasure' })],
    expectedVersion: ANY,
    erasure,
  });
  const seen: ErasureStatus['members'][number][] = [];
  while (seen.at(-1)?.done !== true && seen.length < 200) {
    await pass(500);
    seen.push(...((await outcome(500, a.admin.erasure(EVENTS, SIGNAL))) as ErasureStatus).members.slice(2));
  }
  const bytes = seen.flatMap(({ work }) => work?.doneBytes ?? []);
  expect(bytes).toEqual(bytes.toSorted((one, other) => one - other));
  expect(new Set(bytes).size).toBeGreaterThan(1);
  expect(seen.at(-1)).toMatchObject({ name: 'c', done: true, work: undefined });
});

it('a requested pass shows its time left', async () => {
  const { a, c, write, within } = await start();
  const events = [proposed(EVENTS, { type: '$metadata' })];
  await write({ streamId: metadataStreamOf('gone'), events, expectedVersion: ANY, change: 'delete' });
  c.admin.reclaim();
  const text = (): string => statusText(stateOf(stateMessage(a.admin.status(), [])), 0);
  await within(30_000, () => a.admin.status().members[2]?.reclaimSecondsLeft !== undefined);
  expect(text()).toMatch(/c \(\d+ events left, less than a minute left\)/);
  await within(60_000, () => !text().includes('reclaims'));
});
