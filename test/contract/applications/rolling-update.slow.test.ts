// The three versions of a service from the page "Change an event", side by side.
import { DatabaseSync } from 'node:sqlite';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { sqliteDatabase } from '../../../src/client/index.ts';
import type { FormerNames, GraveyarClient } from '../../../src/client/index.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';

interface Version {
  readonly version: number;
  readonly type: string;
  readonly key: string;
  readonly former?: FormerNames;
}

const FIRST = { version: 1, type: 'Registered', key: 'email' };
const PREPARED = { ...FIRST, version: 2, former: { types: ['signed-up'], fields: { email: 'address' } } };
const RENAMED = {
  version: 3,
  type: 'signed-up',
  key: 'address',
  former: { types: ['Registered'], fields: { address: 'email' } },
};

async function startInstance(client: GraveyarClient, db: DatabaseSync, mailed: Set<unknown>, own: Version) {
  const { version, type, key, former } = own;
  const view = client.typedBy(
    { [type]: z.strictObject({ [key]: z.string().toLowerCase() }) },
    { formerly: { [type]: former ?? {} } },
  );
  const filter = { kind: 'search', streamPrefix: 'customer-', types: [type] } as const;
  const handlers = [type, ...(former?.types ?? [])].map((name) => `'${name}'(state) { state.n += 1 }`);
  await client.serverProjections.ensure(
    'count',
    `fromCategory('customer').when({ $init: () => ({ n: 0 }), ${handlers.join()} })`,
    { version },
  );
  await view.groups.ensure('welcome', { filter });
  const model = view.readModel({
    name: 'addresses',
    version,
    database: sqliteDatabase(db),
    filter,
    takeOverMillis: 250,
    reset: (tx) => tx.exec('drop table if exists addresses; create table addresses (address text unique)'),
    handle: ({ data }, tx) => tx.prepare('insert into addresses values (?)').run(data?.[key] ?? null),
  });
  const stopping = new AbortController();
  const { signal } = stopping;
  const work = Promise.all([
    model.run({ signal }),
    view.consume('welcome', ({ data }) => mailed.add(data?.[key]), { signal }).finished,
  ]);
  const customers = view.commandHandler({
    initialState: () => false,
    evolve: () => true,
    decide: (address: string, isTaken) => (isTaken ? [] : { type, data: { [key]: address } }),
  });
  return {
    model,
    signUp(address: string) {
      const query = { items: [{ types: [type], data: { key, value: address.toLowerCase() } }] };
      return customers.handle({ streamId: `customer-${crypto.randomUUID()}`, query }, address);
    },
    async stop() {
      stopping.abort();
      await work;
    },
  };
}

it('keeps the rule, the read model, the consumer group and the projection through updates and restarts', async () => {
  const service = await serviceOfTest();
  using db = new DatabaseSync(':memory:');
  const mailed = new Set<unknown>();
  const start = (version: Version) => startInstance(service.client(), db, mailed, version);
  const instances = [await start(FIRST), await start(FIRST)];
  const addresses: string[] = [];
  // Each step replaces the oldest instance. An old version also starts after a new one.
  for (const version of [PREPARED, FIRST, PREPARED, PREPARED, RENAMED, PREPARED, RENAMED, RENAMED]) {
    await instances.shift()?.stop();
    instances.push(await start(version));
    for (const [at, instance] of instances.entries()) {
      addresses.push(`own${addresses.length}-${at}`);
      await instance.signUp(addresses.at(-1) ?? '');
    }
    addresses.push(`raced${addresses.length}`);
    await Promise.all(instances.flatMap((one) => addresses.map((address) => one.signUp(address.toUpperCase()))));
  }

  const client = service.client();
  const events = await client.readAll({ filter: { kind: 'stream-prefix', prefix: 'customer-' } }).toArray();
  expect(events.flatMap((event) => Object.values(event.json() as object) as string[])).toEqual(addresses);
  expect(new Set(events.map(({ type }) => type)).size).toBe(2);
  await instances[0]?.model.until(events.at(-1)?.position ?? null);
  expect(
    db
      .prepare('select address from addresses order by rowid')
      .all()
      .map(({ address }) => address),
  ).toEqual(addresses);
  await expect.poll(() => mailed, { timeout: 20_000 }).toEqual(new Set(addresses));
  expect((await client.serverProjections.state('count', { atLeast: 'end' })).state).toEqual({ n: addresses.length });
  for (const instance of instances) await instance.stop();
});
