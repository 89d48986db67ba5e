// Server projections, webhooks and Parquet folders go on after an upgrade, and after going back
// to the last release.
import { writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { exported, newFolder, rowsIn, rowsOf, WHY } from '../cli/import-export/parquet/exports.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { checkOutRelease, LAST_RELEASE, RELEASES } from '../../support/releases/checkout.ts';
import { whileServing } from '../../support/releases/run-release.ts';
import { SECRET } from '../../support/webhooks/verify.ts';
import { startReceiver } from '../../support/webhooks/webhook-scene.ts';

const SCRIPT = `
fromCategory('wallet').foreachStream().when({
  $init: () => ({ balance: 0 }),
  paid(state, event) {
    state.balance += event.data.amount;
    emit('ledger', 'booked', state);
  },
})`;

it.each(RELEASES.slice(3))('a projection and a webhook of %s go on where they stopped', async (release) => {
  const path = await newFolder();
  writeFileSync(`${path}/key`, 'k'.repeat(32));
  const receiver = await startReceiver();
  const flags = ['--webhook-allow', `127.0.0.1:${receiver.port}`, '--webhook-key-file', `${path}/key`];
  const booked: unknown[] = [];
  for (const [turn, server] of ([release, null, LAST_RELEASE] as const).entries()) {
    await whileServing(server, { dataDirectory: `${path}/data`, flags }, async ({ address }) => {
      using client = new GraveyarClient(address);
      if (turn === 0) {
        await client.serverProjections.create('balances', SCRIPT, { emit: true });
        const webhook = { url: receiver.url, secret: SECRET, headers: { authorization: 'Bearer crm' } };
        await client.groups.create('crm', { stream: 'ledger', webhook });
      }
      const { lastPosition: atLeast } = await client.append('wallet-7', [{ type: 'paid', data: { amount: 5 } }]);
      booked.push({ balance: 5 * (turn + 1) });
      const { state } = await client.serverProjections.state('balances', { partition: 'wallet-7', atLeast });
      expect(state).toEqual(booked.at(-1));
      expect(await Array.fromAsync(client.readStream('ledger'), (event) => event.json())).toEqual(booked);
      await receiver.got(turn + 1);
      await expect.poll(() => client.groups.get('crm')).toMatchObject({ lagEvents: 0 });
    });
  }
  // The receiver has verified each signature.
  expect(receiver.requests).toMatchObject(
    booked.map((data) => ({ headers: { authorization: 'Bearer crm' }, events: [{ data }] })),
  );
});

it.each(RELEASES.slice(3))('a Parquet folder of %s gets later events and erasures', async (release) => {
  const [dataDirectory, folder] = [await newFolder(), await newFolder()];
  const event = { type: 'named', data: { name: 'Zoë' }, metadata: { by: 'web' }, tags: ['user:7'] };
  await whileServing(release, { dataDirectory }, async ({ address }) => {
    using client = new GraveyarClient(address);
    await client.append('user-7', [event, event, { type: 'pictured', data: Buffer.from([0, 255]) }]);
    const args = ['export', folder, '--format', 'parquet', '--address', address];
    expect(await runGraveyar(args, checkOutRelease(release))).toMatchObject({ code: 0 });
  });
  await whileServing(null, { dataDirectory }, async ({ address }) => {
    using client = new GraveyarClient(address);
    await client.append('user-7', [event]);
    await client.eraseEvents('user-7', [1], WHY);
    expect(await exported(folder, ['--address', address])).toMatch(/1 event erased.*exported 1 event\b/s);
    expect(await rowsIn(folder)).toEqual(await rowsOf(client));
  });
});
