// Calls that their clients reset cost no slots.
import { afterEach, describe, expect, it } from 'vitest';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';
import { resetCalls } from '../../support/grpc/reset-calls.ts';

const MiB = 1024 * 1024;
const CALLS_MAX = 90;

const release: (() => unknown)[] = [];
afterEach(async () => {
  for (const each of release.splice(0).reverse()) await each();
});

async function start(): Promise<GrpcService> {
  const budget = (name: string): ByteBudget => new ByteBudget(name, 100 * MiB);
  const memory = { requests: budget('requests'), responses: budget('responses'), requestBytesMax: MiB };
  const service = await startService({ memory: { ...memory, callsMax: CALLS_MAX } });
  release.push(service.stop);
  return service;
}

describe('calls that are reset at once', () => {
  it('free their slots', async () => {
    const service = await start();
    const socket = await resetCalls(service.address, 5 * CALLS_MAX);
    release.push(() => socket.destroy());
    const appended = await service.client({ deadlineMillis: 10_000 }).append('s', [{ type: 't' }]);
    expect(appended).toMatchObject({ firstPosition: 0 });
    await eventually('all calls to end', () => service.server.liveCalls === 0);
  });
});
