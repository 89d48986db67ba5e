// The connections on which a member forwards calls.
import { expect, it, onTestFinished } from 'vitest';
import { LeaderConnections } from '../../../src/grpc/calls/leader-connections.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { scriptedPipeline } from '../../support/pipeline/scripted-pipeline.ts';

it('are not opened again after the close, because they would keep a stopped server alive', async () => {
  const leader = await startService({ pipeline: scriptedPipeline({}) });
  onTestFinished(() => leader.stop());
  const connections = new LeaderConnections(null, systemClock, silentLogger);
  expect(await connections.reach(leader.address, 10_000)).not.toBeNull();
  connections.close();
  expect((await connections.reach(leader.address, 10_000)) === null).toBe(true);
});
