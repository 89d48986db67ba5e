// A new archive of an old store says when it will have caught up.
import { expect, it, onTestFinished } from 'vitest';
import { ARCHIVE_EVENT_TYPE, ARCHIVE_STREAM } from '../../../src/domain/removal/archive-checkpoint.ts';
import { ArchiveWatch } from '../../../src/jobs/archive/archive-watch.ts';
import { FencedCheckpoint } from '../../../src/jobs/fenced-checkpoint.ts';
import { jsonEvent } from '../../../src/jobs/job-events.ts';
import { STILL_MILLIS } from '../../../src/lib/flow/forecast.ts';
import { silentLogger as logger } from '../../../src/runtime/telemetry/logger.ts';
import { SIGNAL, startTimedCluster } from '../../support/cluster/timed-cluster.ts';

it('has a time left while it advances', async () => {
  const { a, clock, outcome, appendAt, pass } = await startTimedCluster();
  for (let n = 0; n < 50; n += 1) await outcome(100, appendAt(a));
  clock.micros += 3600e6;
  const { store } = a.node;
  const parts = { pipeline: a.pipeline, clock, logger };
  const own = { target: 'archive', keepMillis: null };
  const fence = new FencedCheckpoint({ ...parts, random: () => 0 }, ARCHIVE_STREAM, null);
  const rest = {
    lineage: store.identity?.lineage,
    isOn: true,
    erasedBelow: 0,
    prunedAt: 0,
    restorable: null,
    lost: [],
    error: null,
    caveat: null,
  };
  const watch = new ArchiveWatch({ ...parts, store, leadership: a.admin, own, overrun: () => null });
  onTestFinished(() => watch.stop());
  for (const archived of [1, 12]) {
    const written = fence.write(jsonEvent(ARCHIVE_EVENT_TYPE, { ...own, ...rest, archived }), [], SIGNAL);
    await pass(5000);
    await written;
  }
  // The archive has gained 10 events in 5 seconds, and lacks 40, including the checkpoints.
  expect(watch.status()).toMatchObject({ archivedEvents: 12, secondsLeft: 20, error: null });
  await pass(STILL_MILLIS);
  expect(watch.status()).toMatchObject({ secondsLeft: undefined });
});
