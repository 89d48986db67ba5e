// Calls of the SDK that remove events remove exactly what the caller meant.
import { afterEach, beforeEach, expect, it } from 'vitest';
import { StreamNotFoundError, StreamTombstonedError, WrongExpectedVersionError } from '../../../src/client/index.ts';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';

const events = [{ type: 't' }];
let service: GrpcService;
let client: GraveyarClient;

beforeEach(async () => {
  service = await startService();
  client = service.client();
  for (const streamId of ['a', 'b']) await client.append(streamId, events);
});
afterEach(() => service.stop());

it('deletes streams together with appends, or does nothing', async () => {
  const move = (expectedVersion: number): Promise<unknown> =>
    client.transaction([{ streamId: 'archive', events, expectedVersion: 'no-stream' }], {
      deletions: [
        { streamId: 'a', expectedVersion },
        { streamId: 'b', tombstone: true },
      ],
    });
  await expect(move(7)).rejects.toThrow(WrongExpectedVersionError);
  expect(await client.readStream('b').toArray()).toHaveLength(1);
  expect(await move(0)).toHaveLength(1);
  await expect(client.readStream('a').toArray()).rejects.toThrow(StreamNotFoundError);
  await expect(client.readStream('b').toArray()).rejects.toThrow(StreamTombstonedError);
});

it('does not repeat a truncation beyond the end when other metadata changes', async () => {
  await client.setStreamMetadata('a', { truncateBefore: 100 });
  await client.append('a', events);
  const { metadata } = await client.streamMetadata('a');
  await client.setStreamMetadata('a', { ...metadata, custom: { owner: 'ann' } });
  expect(await client.readStream('a').toArray()).toMatchObject([{ revision: 1 }]);
});

it('lets forgetRemovedIds overrule the custom property', async () => {
  await client.setStreamMetadata('a', { forgetRemovedIds: false, custom: { $forgetRemovedIds: true } });
  expect((await client.streamMetadata('a')).metadata).toEqual({});
});

it('does not take the text "false" for a tombstone', async () => {
  const options = { tombstone: 'false' as unknown as boolean };
  await expect(client.deleteStream('a', options)).rejects.toMatchObject({ field: 'tombstone' });
  await expect(client.eraseStream('a', { ...options, reason: 'r' })).rejects.toMatchObject({ field: 'tombstone' });
});
