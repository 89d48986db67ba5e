// KurrentDB's indexes, and filters that list many names, through a published SDK.
import { once } from 'node:events';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  END,
  eventTypeFilter,
  KurrentDBClient,
  persistentSubscriptionToAllSettingsFromDefaults,
  START,
  streamNameFilter,
} from '@kurrent/kurrentdb-client';
import type { Filter } from '@kurrent/kurrentdb-client';
import { expect, it, onTestFinished } from 'vitest';
import { compileFilter } from '../../../../src/domain/query/compiled-filter.ts';
import { lookupsOf } from '../../../../src/domain/query/lookup.ts';
import { kurrentMethods } from '../../../../src/grpc/kurrent/methods.ts';
import { readIndex } from '../../../../src/grpc/kurrent/read/indexes.ts';
import { defined } from '../../../../src/lib/assert.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { fixedTls } from '../../../support/net/fixed-tls.ts';
import { clusterCertificates } from '../../../support/processes/cluster-certificates.ts';
import { startSecured } from '../../../support/security/secured-service.ts';
import { compatibleService } from '../../../support/kurrent/compatible-service.ts';

const index = (...prefixes: string[]): Filter => streamNameFilter({ prefixes });
const SETTINGS = persistentSubscriptionToAllSettingsFromDefaults({ startFrom: START });

async function scene() {
  const warnings: string[] = [];
  const service = await compatibleService({ logger: { ...silentLogger, warn: (text) => void warnings.push(text) } });
  const client = KurrentDBClient.connectionString(`kurrentdb://${service.address}?tls=false`);
  onTestFinished(() => client.dispose());
  return { client, own: service.client(), warnings };
}

async function take(
  events: AsyncIterable<{ event?: { streamId: string; type: string } }>,
  count = Infinity,
): Promise<string[]> {
  const taken: string[] = [];
  for await (const { event } of events) if (taken.push([event?.streamId, event?.type].join(' ')) === count) break;
  return taken;
}

it.each([
  ['$idx-ce-box', ['box-1 sent', 'box lost', 'box-2-b sent']],
  ['$idx-et-sent', ['box-1 sent', 'box-2-b sent']],
  ['$idx-all', ['boxes-1 sent-back', 'box-1 sent', 'box lost', 'box-2-b sent']],
])('%s can be read, followed and consumed', async (name, expected) => {
  const { client, own } = await scene();
  const filter = index(name);
  const live = [0, 1]
    .map(() => client.subscribeToAll({ filter }))
    .map((subscription) => ({
      isLive: new Promise((resolve) => subscription.once('caughtUp', resolve)),
      events: take(subscription, expected.length),
    }));
  for (const { isLive } of live) await isLive;
  for (const line of ['boxes-1 sent-back', 'box-1 sent', 'box-1 $>', '$own sent', 'box lost', 'box-2-b sent']) {
    const [streamId = '', type = ''] = line.split(' ');
    await own.append(streamId, [{ type }]);
  }
  await client.tombstoneStream('box-3');
  for (const { events } of live) expect(await events).toEqual(expected);
  expect(await take(client.subscribeToAll({ filter }), expected.length)).toEqual(expected);
  expect(await take(client.readAll({ filter }))).toEqual(expected);
  expect(await take(client.readAll({ filter, maxCount: 2 }))).toEqual(expected.slice(0, 2));
  expect(await take(client.readAll({ filter, direction: 'backwards', fromPosition: END }))).toEqual(
    expected.toReversed(),
  );
  await client.createPersistentSubscriptionToAll('g', SETTINGS, { filter });
  expect(await take(client.subscribeToPersistentSubscriptionToAll('g'), 1)).toEqual(expected.slice(0, 1));
});

it.each([
  [index('$idx-user-heavy'), "Index '$idx-user-heavy' not found."],
  [index('$idx-user-correlation:a'), "Index '$idx-user-correlation:a' not found."],
  [index('$idx-ce-'), 'not found'],
  [index('box', '$idx-all'), 'one index alone'],
  [eventTypeFilter({ regex: 'a+|'.repeat(500) }), 'only a list of plain names'],
])('a filter that cannot work is an error: %#', async (filter, message) => {
  const { client } = await scene();
  // For a read, the client replaces the message of the status NOT_FOUND.
  const ofRead = message.includes('not found') ? 'StreamNotFoundError' : message;
  await expect(take(client.readAll({ filter }))).rejects.toThrow(ofRead);
  await expect(take(client.subscribeToAll({ filter }))).rejects.toThrow(message);
  const ofGroup = message.includes('$idx-user-') ? 'names an index of a field' : message;
  await expect(client.createPersistentSubscriptionToAll('g', SETTINGS, { filter })).rejects.toThrow(ofGroup);
});

it.each([
  ['$idx-user-to:a:1', ['s-0 sent', 's-4 sent']],
  ['$idx-user-to', ['s-0 sent', 's-3 sent', 's-4 sent']],
])('%s has the events of its types, with the rights of the reader', async (name, expected) => {
  // The SDK sends credentials only over TLS.
  const { 'ca.crt': ca, 'tls.crt': cert, 'tls.key': key } = clusterCertificates.server;
  using directory = mkdtempDisposableSync(join(tmpdir(), 'graveyar-'));
  const authority = join(directory.path, 'ca.crt');
  writeFileSync(authority, ca);
  const tls = fixedTls({ cert: Buffer.from(cert), key: Buffer.from(key), ca: null });
  const service = await startSecured({ more: kurrentMethods, tls, tlsOptional: true });
  const own = service.as();
  await own.indexes.create('to', { data: 'to.id', types: ['sent'] });
  await own.access.setUser('ann', { password: 'password-of-ann', roles: ['reader'] });
  await own.setStreamMetadata('hidden', { acl: { read: [] } });
  await own.append('hidden', [{ type: 'sent', data: { to: { id: 'a:1' } } }]);
  const client = KurrentDBClient.connectionString(
    `kurrentdb://ann:password-of-ann@localhost:${service.port}?tlsCaFile=${authority}`,
  );
  onTestFinished(() => client.dispose());
  const filter = index(name);
  const followed = take(client.subscribeToAll({ filter }), expected.length);
  for (const [at, id] of ['a:1', 'a:1', undefined, 'A:1', [7, 'a:1']].entries()) {
    await own.append(`s-${at}`, [{ type: at === 1 ? 'lost' : 'sent', data: { to: { id } } }]);
  }
  expect(await followed).toEqual(expected);
  expect(await take(client.readAll({ filter }))).toEqual(expected);
  expect(await take(client.readAll({ filter, direction: 'backwards', fromPosition: END, maxCount: 1 }))).toEqual([
    's-4 sent',
  ]);
});

it('asks the category index for $idx-ce-, and shares that filter with no other reader of the prefix', () => {
  const index = readIndex({ $case: 'streamIdentifier', streamIdentifier: { regex: '', prefix: ['$idx-ce-box'] } });
  const filter = defined(index?.candidates, 'a filter');
  expect(lookupsOf(filter)).toMatchObject([{ source: 'category', values: ['box'] }]);
  expect(compileFilter(filter).key).not.toBe(compileFilter({ kind: 'stream-prefix', prefix: 'box' }).key);
});

const TYPES = Array.from(
  { length: 500 },
  (_, at) => `shop.part${(at * 7919) % 500}.domainmodel:${'Thing'.repeat(15)}.Done`,
);

it.each([eventTypeFilter({ prefixes: TYPES }), eventTypeFilter({ regex: `^${TYPES.join('|')}$` })])(
  'a filter lists 500 types: %#',
  async (filter) => {
    const { client, own } = await scene();
    await own.append(
      's',
      TYPES.flatMap((type) => [{ type: type.slice(0, -1) }, { type }]),
    );
    const expected = TYPES.map((type) => `s ${type}`);
    expect(await take(client.readAll({ filter }))).toEqual(expected);
    expect(await take(client.subscribeToAll({ filter }), 500)).toEqual(expected);
    await client.createPersistentSubscriptionToAll('g', SETTINGS, { filter });
    expect(await take(client.subscribeToPersistentSubscriptionToAll('g', { bufferSize: 500 }), 500)).toEqual(expected);
  },
);

it('takes a value after the name of its field, and any other text as a value', async () => {
  const { client, own, warnings } = await scene();
  await own.indexes.create('to', { data: 'to.id' });
  for (const [at, id] of ['a', 'b;"\\', 'key=a', 7].entries())
    await own.append(`s-${at}`, [{ type: 't', data: { to: { id } } }]);
  const filter = (value: string): Filter => index(`$idx-user-to:${value}`);
  const read = async (value: string) => (await take(client.readAll({ filter: filter(value) }))).join();
  const values = ['id="a"', 'to.id=a;', 'Id="a";', String.raw`id="b;\"\\"`, 'key=a', 'id=7'];
  expect(await Promise.all(values.map(read))).toEqual([0, 0, 0, 1, 2, 3].map((at) => `s-${at} t`));
  expect(warnings).toEqual([]);
  await own.append('both', [{ type: 't', data: { to: { id: 'id=7' } } }]);
  expect(await read('id=7')).toBe('s-3 t,both t');
  for (const value of ['key="a"', 'id="a";n=1', 'n=1;id="a"', 'id="a', 'id=', String.raw`id="\n"`]) {
    await own.append('literal', [{ type: 't', data: { to: { id: value } } }]);
    expect(await read(value)).toBe('literal t');
    expect(await take(client.subscribeToAll({ filter: filter(value) }), 1)).toEqual(['literal t']);
  }
  expect(warnings[0]).toContain('a filter seems to name a field');
});

it('ends a subscription when its index is dropped, and no other', async () => {
  const { client, own } = await scene();
  for (const name of ['dropped', 'kept']) await own.indexes.create(name, { data: 'to' });
  const subscriptions = ['dropped', 'kept'].map((name) =>
    client.subscribeToAll({ filter: index(`$idx-user-${name}:a`) }),
  );
  const confirmed = subscriptions.map((one) => once(one, 'confirmation'));
  const outcomes = Promise.all(subscriptions.map((one) => take(one, 1).catch(String)));
  await Promise.all(confirmed);
  await own.indexes.drop('dropped');
  await own.append('s', [{ type: 't', data: { to: 'a' } }]);
  expect(await outcomes).toEqual([expect.stringContaining("Index '$idx-user-dropped:a' not found."), ['s t']]);
});
