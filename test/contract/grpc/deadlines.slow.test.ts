// Deadlines that pass in real time. No clock of a test can drive them, because gRPC has its own.
import { connect } from 'node:net';
import { Metadata } from '@grpc/grpc-js';
import { describe, expect, it, vi } from 'vitest';
import { DeadlineExceededError, GraveyarClient, UnavailableError } from '../../../src/client/index.ts';
import { StoreError } from '../../../src/domain/errors.ts';
import type { EventPipeline } from '../../../src/pipeline/event-pipeline.ts';
import { eventually } from '../../support/eventually.ts';
import { APPEND_REQUEST } from '../../support/grpc/append-message.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { holdingPipeline, scriptedPipeline } from '../../support/pipeline/scripted-pipeline.ts';

const DEADLINE_EXCEEDED = 4;
const nobody = { leaderId: null, endpoint: null };
const quick = { firstBackoffMillis: 5, longestBackoffMillis: 50 };
const member = (given: Partial<EventPipeline>) => serviceOfTest({ pipeline: scriptedPipeline(given) });

describe('a call', () => {
  it('ends on both sides when its deadline passes, and its work is aborted', async () => {
    const { pipeline, held } = holdingPipeline();
    const { raw, server } = await serviceOfTest({ pipeline });
    const answer = raw().unary('AppendEvent', APPEND_REQUEST, { deadline: Date.now() + 3_000 });
    await eventually('the append to arrive', () => held.length === 1);
    expect(await answer).toMatchObject({ code: DEADLINE_EXCEEDED });
    await eventually('the call to end', () => server.liveCalls === 0);
    // The client's deadline passes slightly earlier, so its cancellation may arrive first.
    const reason = held[0]?.signal.reason as StoreError;
    expect(['DEADLINE_EXCEEDED', 'CANCELLED']).toContain(reason.code);
  });
});

describe('a shutdown', () => {
  it.each([
    ['has sent nothing', ''],
    ['does not close its side', 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0'],
  ])('does not wait for a client without calls that %s', { timeout: 9_000 }, async (_, sent) => {
    const { port, server, client } = await serviceOfTest({});
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true }).on('error', () => undefined);
    socket.write(sent);
    await client().append('s', [{ type: 't' }]);
    await expect(server.stop(3_600_000)).resolves.toBeUndefined();
    socket.destroy();
  });
});

describe('a client', () => {
  it('gives up at the deadline', async () => {
    using client = new GraveyarClient('127.0.0.1:1', { ...quick, deadlineMillis: 2_000 });
    await expect(client.append('s', [{ type: 't' }])).rejects.toBeInstanceOf(UnavailableError);
    const { pipeline } = holdingPipeline();
    const slow = await member(pipeline);
    const late = slow.client().append('s', [{ type: 't' }], { deadlineMillis: 2_000 });
    await expect(late).rejects.toBeInstanceOf(DeadlineExceededError);
    const session = slow.client({ deadlineMillis: 2_000 }).session();
    await expect(session.append('s', [{ type: 't' }])).rejects.toBeInstanceOf(DeadlineExceededError);
  });

  it("names the silent member also if the server's timer fires before its own", async () => {
    // Both sides time the same deadline, so either may end the call. A short header decides it.
    const set = Reflect.get(Metadata.prototype, 'set');
    using _ = vi.spyOn(Metadata.prototype, 'set').mockImplementation(function (this: Metadata, key, value) {
      set.call(this, key, key === 'grpc-timeout' ? '50m' : value);
    });
    const never = (): Promise<never> => new Promise(() => undefined);
    const { client, address } = await member({ append: never, metadata: never });
    const patient = client({ discover: false, deadlineMillis: 3_600_000 });
    const late = { code: 'DEADLINE_EXCEEDED', message: `no answer from ${address} within the deadline` };
    await expect(patient.append('s', [{ type: 't' }])).rejects.toMatchObject(late);
    await expect(patient.streamMetadata('s')).rejects.toMatchObject(late);
  });

  it('reports the last refusal of a server when the deadline passes', async () => {
    // Like a member without a quorum: it refuses the first call, and holds the second beyond the
    // deadline.
    let calls = 0;
    const { client, address } = await member({
      append: (_, signal) => {
        if (calls++ === 0) return Promise.reject(new StoreError('NOT_LEADER', 'no leader is known', nobody));
        return new Promise((_resolve, reject) => {
          signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
        });
      },
    });
    const failed: unknown = await client({ ...quick, deadlineMillis: 3_000 })
      .append('s', [{ type: 't' }])
      .catch((error: unknown) => error);
    // The second append may have succeeded.
    expect(failed).toBeInstanceOf(DeadlineExceededError);
    const late = `no answer from ${address} within the deadline`;
    expect((failed as Error).message).toBe(`${late}; previous answer: no leader is known`);
    expect(calls).toBe(2);
    const first = client(quick).append('s', [{ type: 't' }], { deadlineMillis: 2_000 });
    await expect(first).rejects.toMatchObject({ message: late });
  });
});

describe('a call during a change of the wall clock', () => {
  it.each([-3_600_000, 3_600_000])('ends at its deadline: %d ms', async (step) => {
    const client = new GraveyarClient('127.0.0.1:1', { discover: false });
    const now = Date.now;
    const started = performance.now();
    const call = client.append('s', [{ type: 't' }], { deadlineMillis: 1_000 });
    using _ = vi.spyOn(Date, 'now').mockImplementation(() => now() + step);
    await expect(call).rejects.toBeInstanceOf(UnavailableError);
    // The call may end up to half a second early, the longest pause between retries. It must not
    // end at once, and not after an hour.
    expect(performance.now() - started).toBeGreaterThan(400);
    client.close();
  });
});
