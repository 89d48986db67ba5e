// From Node 24.24 on, HTTP/2 closes a client's connection on which 5,000 frames wait to be sent.
import { expect, it, onTestFinished, vi } from 'vitest';
import { Endpoints } from '../../../src/client/connection/endpoints.ts';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { UNANSWERED_CALLS_MAX } from '../../../src/wire/paced-calls.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { scriptedPipeline } from '../../support/pipeline/scripted-pipeline.ts';

const list = (client: GraveyarClient) => client.listStreamsPage();
const subscribe = async (client: GraveyarClient) => {
  for await (const _ of client.subscribe({}).messages()) return;
};

async function connect(beforeList: () => unknown = () => null) {
  const pipeline = scriptedPipeline({
    async listStreams() {
      await beforeList();
      return { streams: [], next: null };
    },
    async *subscribe() {
      yield await Promise.resolve({ kind: 'confirmed', subscriptionId: 's', nextPosition: 0 } as const);
      yield { kind: 'caught-up', position: null };
    },
  });
  const service = await startService({ pipeline });
  onTestFinished(() => service.stop());
  return service.client({ discover: false, deadlineMillis: 100_000 });
}

it.each([
  ['unary', list],
  ['streaming', subscribe],
])('fails no attempt in a burst of 6,000 %s calls', { timeout: 120_000 }, async (_, call) => {
  const client = await connect();
  await call(client);
  const failed = vi.spyOn(Endpoints.prototype, 'failed');
  onTestFinished(() => failed.mockRestore());
  await Promise.all(Array.from({ length: 6_000 }, () => call(client)));
  expect(new Set(failed.mock.calls.map(([, error]) => error.message))).toEqual(new Set());
});

it('holds back the calls beyond the limit, which keep their deadline and signal', { timeout: 120_000 }, async () => {
  const answers = Promise.withResolvers<null>();
  const arrived = vi.fn(() => answers.promise);
  const client = await connect(arrived);
  const calls = Array.from({ length: UNANSWERED_CALLS_MAX + 1 }, () => list(client));
  await eventually('the calls within the limit', () => arrived.mock.calls.length >= UNANSWERED_CALLS_MAX);

  const abort = new AbortController();
  const aborted = client.listStreamsPage({ signal: abort.signal });
  await expect(client.listStreamsPage({ deadlineMillis: 200 })).rejects.toMatchObject({ code: 'DEADLINE_EXCEEDED' });
  abort.abort(new Error('not needed'));
  await expect(aborted).rejects.toThrow('not needed');
  expect(arrived).toHaveBeenCalledTimes(UNANSWERED_CALLS_MAX);

  answers.resolve(null);
  await Promise.all([...calls, list(client)]);
  expect(arrived).toHaveBeenCalledTimes(UNANSWERED_CALLS_MAX + 2);
});
