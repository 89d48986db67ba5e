// The manual's example application, with default settings, on three members that are 100 ms apart.
import { chmodSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { defined } from '../../../src/lib/assert.ts';
import { poolOf, startPostgres } from '../../support/processes/postgres.ts';
import { importFromManual } from '../../support/read-models/manual.ts';
import type { Example } from '../../support/read-models/manual.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { networkWithin } from './network/enter.ts';
import { StoreUnderTest } from './store-under-test.ts';

const ROUND_TRIP_MILLIS = 100;
const START_MILLIS = 120_000;

async function startFarMembers(directory: string): Promise<StoreUnderTest> {
  const { network, close } = await networkWithin('proxy', 3);
  onTestFinished(close);
  // A round trip passes the cables of two hosts twice.
  for (const { number } of network.hosts) await network.delay(number, { millis: ROUND_TRIP_MILLIS / 4 });
  const store = new StoreUnderTest({ directory, network, nodes: 3, smallDiskBytes: 0, flags: [], diskCanHang: true });
  for (const member of store.members) onTestFinished(() => member.kill());
  await store.start(START_MILLIS);
  return store;
}

/** The number of accounts that the member itself has stored. */
async function accountsAt(address: string): Promise<number> {
  using client = new GraveyarClient(address, { discover: false });
  const events = await client.readAll({ consistency: 'local' }).toArray();
  return events.filter(({ type }) => type === 'opened').length;
}

it('handles commands, projects and welcomes while each disk in turn hangs', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  chmodSync(path, 0o755);
  const postgres = await startPostgres(path);
  onTestFinished(() => postgres.end());
  const pool = poolOf(postgres.address, 10);
  onTestFinished(() => pool.end());
  const store = await startFarMembers(path);
  const example = (await importFromManual('example.md', 'service.ts', {})) as Example;
  const opened = new Set<string>();
  const welcomed = new Set<string>();
  using client = new GraveyarClient(store.addresses);
  await using service = await example.startService(client, pool, (email) => welcomed.add(email));

  const openAccount = async (id: string): Promise<void> => {
    const email = `${id}@example.org`;
    await service.handle({ action: 'open', id, email });
    opened.add(email);
    expect(await service.emailOf(id)).toBe(email);
    await expect(service.handle({ action: 'open', id: 'other', email })).rejects.toThrow('the address is taken');
    await expect.poll(() => welcomed).toEqual(opened);
  };

  await openAccount('first');
  // Any member may feed the read model. The leader comes last, so that both roles are hit.
  const leader = defined(store.leader(), 'a leader');
  for (const member of [...store.members.filter((other) => other !== leader), leader]) {
    await store.waitUntilAllServe(START_MILLIS);
    member.hangDisk('writes');
    for (const id of ['ann', 'ben']) await openAccount(`${id}-${member.name}`);
    expect(await accountsAt(member.clientAddress)).toBeLessThan(opened.size);
    member.releaseDisk();
    await expect.poll(() => accountsAt(member.clientAddress)).toBe(opened.size);
  }
  expect(store.members.flatMap(({ unexpectedEnds }) => unexpectedEnds)).toEqual([]);
});
