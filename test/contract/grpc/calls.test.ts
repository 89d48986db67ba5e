// The life of a call as a plain gRPC client sees it: deadlines, cancelling, slow readers.
import { describe, expect, it } from 'vitest';
import { StoreError } from '../../../src/domain/errors.ts';
import { noCallObserver } from '../../../src/runtime/telemetry/call-observer.ts';
import { APPEND_REQUEST } from '../../support/grpc/append-message.ts';
import { eventually } from '../../support/eventually.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { batchAt, holdingPipeline, scriptedPipeline } from '../../support/pipeline/scripted-pipeline.ts';

const DEADLINE_EXCEEDED = 4;
const MiB = 1024 * 1024;

describe('a call', () => {
  it('without a deadline gets the longest that the server allows', async () => {
    const { pipeline, held } = holdingPipeline();
    const { raw } = await serviceOfTest({ pipeline, unaryMillisMax: 50 });
    const failure = await raw().failure('AppendEvent', APPEND_REQUEST);
    expect(failure).toMatchObject({ code: DEADLINE_EXCEEDED, info: { code: 'DEADLINE_EXCEEDED' } });
    expect(held[0]?.signal.aborted).toBe(true);
  });

  it('reports what is known about its outcome when its deadline passes', async () => {
    const codes = ['OUTCOME_UNKNOWN', 'DEADLINE_EXCEEDED'] as const;
    for (const code of codes) {
      const append = (_append: unknown, signal: AbortSignal): Promise<never> =>
        new Promise((_, reject) => {
          const answer = (): void => reject(new StoreError(code, 'told by the pipeline', { reason: 'it knows' }));
          signal.addEventListener('abort', answer, { once: true });
        });
      const { raw } = await serviceOfTest({ pipeline: scriptedPipeline({ append }), unaryMillisMax: 50 });
      expect(await raw().failure('AppendEvent', APPEND_REQUEST)).toMatchObject({ info: { code } });
    }
  });

  it('aborts its work when it is cancelled, and drops a late result', async () => {
    const { pipeline, held } = holdingPipeline();
    const { client, server, errors } = await serviceOfTest({ pipeline });
    const controller = new AbortController();
    const reason = new Error('changed my mind');
    const appended = client().append('s', [{ type: 't' }], { signal: controller.signal });
    await eventually('the append to arrive', () => held.length === 1);
    controller.abort(reason);
    await expect(appended).rejects.toBe(reason);
    await eventually('the call to end', () => server.liveCalls === 0);
    expect(held[0]?.signal.reason).toMatchObject({ code: 'CANCELLED' });
    held[0]?.succeed(1);
    held[0]?.fail(new Error('too late'));
    expect(errors).toEqual([]);
  });

  it('ends when its client disappears', async () => {
    const { pipeline, held } = holdingPipeline();
    const { raw, server } = await serviceOfTest({ pipeline });
    const client = raw();
    const answer = client.unary('AppendEvent', APPEND_REQUEST);
    await eventually('the append to arrive', () => held.length === 1);
    client.close();
    client.client.getChannel().close();
    held[0]?.succeed(0);
    await answer;
    await eventually('the call to end', () => server.liveCalls === 0);
  });

  it('is reported to the observer once, with its code', async () => {
    const finished: [string, number][] = [];
    let begun = 0;
    const observer = {
      ...noCallObserver,
      callStarted: () => {
        begun++;
      },
      callFinished: (method: string, code: number, millis: number) => {
        expect(millis).toBeGreaterThanOrEqual(0);
        finished.push([method, code]);
      },
    };
    const { raw } = await serviceOfTest({ observer });
    await raw().unary('AppendEvent', APPEND_REQUEST);
    await raw().unary('AppendEvent', Buffer.alloc(0));
    await raw().streaming('ReadAll', Buffer.alloc(0));
    expect(begun).toBe(3);
    expect(finished).toEqual([
      ['graveyar.v1.EventStore/AppendEvent', 0],
      ['graveyar.v1.EventStore/AppendEvent', 3],
      ['graveyar.v1.EventStore/ReadAll', 0],
    ]);
  });
});

describe('a stream of responses', () => {
  it('pauses while its reader does not read, and ends when the reader cancels', async () => {
    let pulled = 0;
    let released = false;
    const pipeline = scriptedPipeline({
      async *readAll() {
        try {
          for (;;) yield await Promise.resolve(batchAt(pulled++, MiB));
        } finally {
          released = true;
        }
      },
    });
    const { raw, client, server } = await serviceOfTest({ pipeline });
    const call = raw().client.makeServerStreamRequest(
      '/graveyar.v1.EventStore/ReadAll',
      (bytes: Buffer) => bytes,
      (bytes: Buffer) => bytes,
      Buffer.alloc(0),
    );
    call.on('error', () => undefined);
    // grpc-js ignores back-pressure until the first message has been received.
    call.once('data', () => call.pause());
    await eventually('the first batch to be made', () => pulled > 0);
    // The stream is paused if no batch is produced while other calls complete.
    const other = client();
    for (let before = -1; before !== pulled;) {
      before = pulled;
      for (let n = 0; n < 50; n++) await other.listStreamsPage().catch(() => undefined);
    }
    expect(pulled).toBeLessThan(25);
    call.cancel();
    await eventually('the read to be released', () => released && server.liveCalls === 0);
  });
});
