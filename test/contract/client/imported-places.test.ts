// Imported events keep their revisions and source positions.
import { randomUUID } from 'node:crypto';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { MoveRecord } from '../../../src/tools/import-export/from-store/move-record.ts';
import type { AppendResult, GraveyarClient, RecordedEvent, TransactionPart } from '../../../src/client/index.ts';
import { isNotice } from '../../../src/domain/removal/removal-notice.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';
import { startSecured } from '../../support/security/secured-service.ts';

const SEQUENCE = { sequence: true };
let service: GrpcService;
let client: GraveyarClient;

beforeEach(async () => {
  service = await startService();
  client = service.client();
});
afterEach(() => service.stop());

function at(firstRevision: number, streamId = 'a'): TransactionPart {
  return { streamId, firstRevision, events: [0, 1].map(() => ({ id: randomUUID(), type: 't' })) };
}

const send = (...parts: TransactionPart[]): Promise<readonly AppendResult[]> => client.transaction(parts, SEQUENCE);
const revisionsOf = (events: readonly RecordedEvent[]): number[] => events.map(({ revision }) => revision);

it.each([1, 60, 2 ** 32])('begins a stream at revision %d', async (first) => {
  await send(at(first));
  await client.append('a', [{ type: 't' }], { expectedVersion: first + 1 });
  const all = [first, first + 1, first + 2];
  expect(revisionsOf(await client.readStream('a').toArray())).toEqual(all);
  expect(revisionsOf(await client.readStream('a', { from: 0, limit: 1 }).toArray())).toEqual([first]);
  expect(revisionsOf(await client.readStream('a', { direction: 'backwards' }).toArray())).toEqual(all.toReversed());
  expect(await client.readStream('a', { direction: 'backwards', from: first - 1 }).toArray()).toEqual([]);
  expect(revisionsOf(await client.readAll().toArray())).toEqual(all);
});

it('removes the events before a jump, keeps the time, and recognizes a repetition', async () => {
  const parts = [at(0), at(2), at(10), at(20), at(22)].map((part, i) => ({ ...part, createdAt: 1000 + i }));
  const results = await send(...parts);
  expect(results.map(({ firstRevision }) => firstRevision)).toEqual([0, 2, 10, 20, 22]);
  expect(await send(...parts)).toEqual(results.map((result) => ({ ...result, duplicate: true })));
  expect(revisionsOf(await client.readStream('a').toArray())).toEqual([20, 21, 22, 23]);
});

it.each([1, 65])('leaves a stream empty before revision %d', async (next) => {
  await client.setStreamMetadata('a', { maxCount: 5 });
  const part = { ...at(next), events: [] };
  expect(await send(part, part)).toMatchObject([{ duplicate: false }, { duplicate: true }]);
  expect(await client.streamMetadata('a')).toMatchObject({ revision: 1, metadata: { maxCount: 5 } });
  expect(await client.readStream('a').toArray()).toEqual([]);
  expect(await client.readAll().toArray()).toEqual([]);
  expect(await client.append('a', [{ type: 't' }], { expectedVersion: next - 1 })).toMatchObject({
    firstRevision: next,
  });
});

it('refuses a passed revision, a moved id, and a revision outside of a sequence', async () => {
  const part = at(5);
  await send(part);
  await expect(send(at(6))).rejects.toMatchObject({ code: 'WRONG_EXPECTED_VERSION' });
  await expect(send({ ...part, firstRevision: 7 })).rejects.toMatchObject({ code: 'EVENT_ID_CONFLICT' });
  await expect(client.transaction([at(7)])).rejects.toMatchObject({ field: 'parts[0].firstRevision' });
  expect(await send(at(7))).toHaveLength(1);
});

it('keeps the metadata, and shows a jump as a truncation', async () => {
  await send(at(0));
  await client.setStreamMetadata('a', { maxCount: 1, custom: { owner: 'ann' } });
  const { metadata } = await client.streamMetadata('a');
  await send(at(9));
  expect((await client.streamMetadata('a')).metadata).toEqual(metadata);
  expect(revisionsOf(await client.readStream('a').toArray())).toEqual([10]);
  await client.deleteStream('a');
  await send(at(20));
  expect(await client.streamMetadata('a')).toMatchObject({ deleted: false, metadata });
  const notices = (await client.readAll({ includeRemovals: true }).toArray()).filter(isNotice);
  expect(notices.map((notice) => notice.json())).toEqual([{ kind: 'truncated', streamId: 'a', ranges: [[0, 19]] }]);
});

it('ends a sequence whose jumps copy more than 4 MiB of metadata', async () => {
  await client.setStreamMetadata('a', { custom: { text: 'x'.repeat(65_000) } });
  const parts = Array.from({ length: 65 }, (_, i) => at(3 * i + 1));
  expect(await send(...parts)).toHaveLength(64);
  expect(await send(...parts)).toHaveLength(65);
});

it('takes a live subscriber across jumps, and shows it no placeholder', async () => {
  const seen: number[] = [];
  let isLive = false;
  const follow = async (): Promise<void> => {
    for await (const message of client.subscribe({ stream: 'a' }).messages()) {
      isLive ||= message.kind === 'caught-up';
      if (message.kind === 'events' && seen.push(...revisionsOf(message.events)) >= 4) return;
    }
  };
  const following = follow();
  await eventually('the subscription to be live', () => isLive);
  await send(at(5));
  await eventually('the first events', () => seen.length === 2);
  await send({ ...at(50), events: [] });
  await send(at(50));
  await following;
  expect(seen).toEqual([5, 6, 50, 51]);
});

it('needs the right to delete only for a jump that removes events', async () => {
  const { as } = await startSecured();
  await as().access.setRole('own', [
    { actions: ['append'], streams: '*' },
    { actions: ['delete'], streams: 'b' },
  ]);
  await as().access.setUser('ann', { password: 'password 1', roles: ['own'] });
  client = as({ username: 'ann', password: 'password 1' });
  expect(await send(at(5), at(7), at(5, 'b'), at(50, 'b'), at(10))).toHaveLength(4);
  await expect(send(at(10))).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
  await expect(send({ ...at(10), events: [] })).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
});

it.each([0, 100_000])('keeps source positions through an erasure, with %d bytes of data', async (bytes) => {
  const sources = [
    { commit: 0, prepare: 0 },
    { commit: 2 ** 45, prepare: 7 },
  ];
  const events = sources.map((sourcePosition) => ({ type: 't', data: Buffer.alloc(bytes), sourcePosition }));
  await (await MoveRecord.open(client)).begin();
  await send({ streamId: 'a', events, firstRevision: 0 });
  await client.eraseEvents('a', [1], { reason: 'a test' });
  // An application that appends an event which it has read does not import it.
  await client.append('a', events.slice(1));
  await send({ streamId: 'a', events: events.slice(1) });
  const stored = await client.readStream('a').toArray();
  expect(stored.map(({ sourcePosition }) => sourcePosition)).toEqual([...sources, undefined, undefined]);
  await expect(send({ streamId: 'a', events: [...events, { type: 't' }], firstRevision: 4 })).rejects.toThrow(
    'events[2].sourcePosition',
  );
});
