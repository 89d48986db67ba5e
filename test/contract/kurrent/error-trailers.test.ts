// The trailers of an error agree with each other, fit into 8 KiB, and keep the reason.
import { Client, credentials, Metadata, status as Code } from '@grpc/grpc-js';
import type { ServiceError } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { AppendRecordsRequest, AppendRequest } from '../../../src/wire/gen/bigint/kurrent/v2/streams.ts';
import { Status } from '../../../src/wire/gen/google/rpc/status.ts';
import { STATUS_DETAILS } from '../../../src/wire/headers.ts';
import { sendable, statusOf } from '../../../src/wire/status.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { read, streamsClient } from '../../support/kurrent/raw-streams.ts';

const NAMES = ['s', '100% ü\u202e', 'a'.repeat(1024), '語'.repeat(341)];

function failureOf(address: string, method: string, request: Uint8Array): Promise<ServiceError | null> {
  const client = new Client(address, credentials.createInsecure());
  onTestFinished(() => client.close());
  const same = (bytes: Buffer): Buffer => bytes;
  const path = `/kurrentdb.protocol.v2.streams.StreamsService/${method}`;
  return new Promise((resolve) => client.makeUnaryRequest(path, same, same, Buffer.from(request), resolve));
}

it.each(NAMES.map((name, index) => [index, name] as const))(
  'hold for a conflict on stream name %i',
  async (_, stream) => {
    const { address } = await compatibleService();
    const records = [
      {
        stream,
        recordId: undefined,
        properties: {},
        schema: { format: 1 as const, name: 't', id: undefined },
        data: Buffer.from('{}'),
      },
    ];
    const checks = ['', 'b', 'c', 'd', 'e'].map((last) => {
      const streamState = { stream: last === '' ? stream : stream.slice(0, -1) + last, expectedState: 7n };
      return { type: { $case: 'streamState', streamState } as const };
    });
    for (const error of [
      await failureOf(address, 'AppendRecords', AppendRecordsRequest.encode({ records, checks }).finish()),
      await failureOf(
        address,
        'AppendSession',
        AppendRequest.encode({ stream, records, expectedRevision: 7n }).finish(),
      ),
    ]) {
      const status = Buffer.from(statusOf(error?.metadata ?? new Metadata()) ?? []);
      expect(Status.decode(status)).toMatchObject({ code: error?.code, message: error?.details, details: [{}, {}] });
      expect(error?.details).toMatch(/expected 7, but the stream does not exist$/);
      expect(encodeURI(error?.details ?? '').length + status.toString('base64').length).toBeLessThan(7800);
    }
  },
);

it('end with the text that SDKs search for, after the longest name too', async () => {
  const service = await compatibleService();
  const name = 'a'.repeat(1024);
  await service.client().deleteStream(name, { tombstone: true });
  const stream = {
    streamIdentifier: { streamName: Buffer.from(name) },
    revisionOption: { $case: 'start', start: {} },
  } as const;
  expect(await read(streamsClient(service.address), { streamOption: { $case: 'stream', stream } })).toMatchObject({
    details: expect.stringMatching(/^Event stream 'a+…a+' is deleted\.$/) as string,
    trailers: { 'stream-name': name },
  });
});

it('are made to agree when a leader of an earlier release sent others', () => {
  const details = [{ typeUrl: 'type', value: Buffer.of(1) }];
  const metadata = new Metadata();
  metadata.set(STATUS_DETAILS, Buffer.from(Status.encode({ code: 1, message: 'other', details }).finish()));
  const sent = sendable({ code: Code.UNAVAILABLE, details: 'lone \ud800', metadata });
  expect(sent.details).toBe('lone \ufffd');
  expect(Status.decode(statusOf(sent.metadata ?? metadata) ?? Buffer.of())).toEqual({
    code: 14,
    message: sent.details,
    details,
  });
});
