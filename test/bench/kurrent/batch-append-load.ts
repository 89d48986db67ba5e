/**
 * Loads BatchAppend with the messages that the SDK for Node sends, but writes them together. That
 * SDK writes one message per turn of its event loop, so the server has few of its appends at a
 * time.
 */
import { randomUUID } from 'node:crypto';
import { MessageBuffer } from '../../../src/grpc/kurrent/message-buffer.ts';
import { assert } from '../../../src/lib/assert.ts';
import { BatchAppendReq, BatchAppendResp, StreamsService } from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import type { CountingClient } from './counting-client.ts';

const PREFIX_BYTES = 5;

/** Appends `count` events with this JSON data, each on its own, to `inFlight` streams. */
export async function loadBatchAppend(
  client: CountingClient,
  count: number,
  inFlight: number,
  data: Buffer,
): Promise<void> {
  const headers = { ':method': 'POST', ':path': StreamsService.batchAppend.path, 'content-type': 'application/grpc' };
  const call = client.session.request({ ...client.headers, ...headers, te: 'trailers' });
  let [sent, answered] = [0, 0];
  const fill = (): void => {
    const out = new MessageBuffer();
    while (sent < Math.min(count, answered + inFlight)) out.add(request(`stream-${sent++ % inFlight}`, data));
    if (out.length > 0) call.write(out.take());
  };
  fill();
  let rest = Buffer.alloc(0);
  for await (const chunk of call as AsyncIterable<Buffer>) {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= PREFIX_BYTES && rest.length >= PREFIX_BYTES + rest.readUInt32BE(1)) {
      const end = PREFIX_BYTES + rest.readUInt32BE(1);
      assert(BatchAppendResp.decode(rest.subarray(PREFIX_BYTES, end)).result?.$case === 'success', 'an append failed');
      rest = rest.subarray(end);
      answered += 1;
    }
    if (answered === count) break;
    fill();
  }
  assert(answered === count, 'the call ended early');
}

function request(stream: string, data: Buffer): Uint8Array {
  const uuid = () => ({ value: { $case: 'string', string: randomUUID() } }) as const;
  const deadline21100 = { seconds: BigInt(Math.floor(Date.now() / 1000) + 60), nanos: 1_000_000 };
  const metadata = { type: 'Counted', 'content-type': 'application/json' };
  return BatchAppendReq.encode({
    correlationId: uuid(),
    options: {
      streamIdentifier: { streamName: Buffer.from(stream) },
      expectedStreamPosition: { $case: 'any', any: {} },
      deadlineOption: { $case: 'deadline21100', deadline21100 },
    },
    proposedMessages: [{ id: uuid(), metadata, customMetadata: Buffer.alloc(0), data }],
    isFinal: true,
  }).finish();
}
