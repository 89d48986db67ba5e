// From Node 24.24 on, HTTP/2 closes a client's connection on which 5,000 frames wait to be sent.
import { expect, it, onTestFinished, vi } from 'vitest';
import { UNANSWERED_CALLS_MAX } from '../../../src/client/connection/caller.ts';
import { Endpoints } from '../../../src/client/connection/endpoints.ts';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { scriptedPipeline } from '../../support/pipeline/scripted-pipeline.ts';

const list = (client: GraveyarClient) => client.listStreamsPage();
const subscribe = async (client: GraveyarClient) => {
  for await (const _ of client.subscribe({}).messages()) return;
};

it.each([
  [UNANSWERED_CALLS_MAX, 'unary', list, []],
  [6_000, 'unary', list, ['OVERLOADED']],
  [6_000, 'streaming', subscribe, []],
])('keeps its connection in a burst of %i %s calls', { timeout: 120_000 }, async (count, _, call, failures) => {
  const pipeline = scriptedPipeline({
    listStreams: () => Promise.resolve({ streams: [], next: null }),
    async *subscribe() {
      yield await Promise.resolve({ kind: 'confirmed', subscriptionId: 's', nextPosition: 0 } as const);
      yield { kind: 'caught-up', position: null };
    },
  });
  const service = await startService({ pipeline });
  onTestFinished(() => service.stop());
  const client = service.client({ discover: false, deadlineMillis: 100_000 });
  await call(client);
  const failed = vi.spyOn(Endpoints.prototype, 'failed');
  onTestFinished(() => failed.mockRestore());
  await Promise.all(Array.from({ length: count }, () => call(client)));
  const codes = new Set(failed.mock.calls.map(([, error]) => Reflect.get(error, 'code') as unknown));
  expect([...codes]).toEqual(failures);
});
