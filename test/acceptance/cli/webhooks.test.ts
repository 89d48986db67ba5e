// A webhook on a real server: a restart, the KurrentDB API, a backup and a restored copy.
import { KurrentDBClient, persistentSubscriptionToStreamSettingsFromDefaults } from '@kurrent/kurrentdb-client';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';
import { filesWith } from '../../support/files-with.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { SECRET } from '../../support/webhooks/verify.ts';
import { webhookFlags } from '../../support/webhooks/webhook-life.ts';
import { startReceiver } from '../../support/webhooks/webhook-scene.ts';

it('pushes after a restart without any call, but from a restored copy only when told to', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const start = async (name: string) => {
    const server = await startServerProcess({ dataDirectory: `${path}/${name}`, flags: webhookFlags(path) });
    const client = new GraveyarClient(server.address);
    onTestFinished(() => server.stop().then(() => client.close()));
    return { ...server, client };
  };
  const run = async (line: string): Promise<void> => {
    const { code, stderr } = await runInProcess(line.split(' '));
    expect(code, stderr).toBe(0);
  };
  const receiver = await startReceiver();
  receiver.answer = (_, response) => response.writeHead(503, { 'retry-after': '3600' }).end();

  const first = await start('data');
  await first.client.append('s', [{ type: 'before the start' }]);
  const kurrent = KurrentDBClient.connectionString(`kurrentdb://${first.address}?tls=false`);
  const settings = persistentSubscriptionToStreamSettingsFromDefaults();
  await kurrent.createPersistentSubscriptionToStream('s', 'hook', settings);
  const name = (await Array.fromAsync(first.client.groups.list()))[0]?.name ?? '';
  await first.client.groups.setWebhook(name, {
    url: `${receiver.url}?key=private-1`,
    secret: SECRET,
    headers: { key: 'private-2' },
  });
  await kurrent.updatePersistentSubscriptionToStream('s', 'hook', {
    ...settings,
    startFrom: 'start',
    maxRetryCount: 3,
  });
  await kurrent.dispose();
  await first.client.append('s', [{ type: 'new' }]);
  await receiver.got(1);
  await run(`backup create --to ${path}/backup --address ${first.address}`);
  expect(await first.stop()).toMatchObject({ code: 0 });
  expect(await filesWith(path, ['private-', SECRET.slice(6)])).toEqual([]);
  expect(JSON.stringify(first.log)).toContain('HTTP 503');
  expect(JSON.stringify(first.log)).not.toContain('private-');

  receiver.answer = () => 200;
  const second = await start('data');
  await receiver.got(2);
  const metrics = async (): Promise<string> => (await fetch(`${second.metricsUrl}/metrics`)).text();
  await eventually('the metric', async () => /webhook_requests_total.*outcome="accepted"} 1/.test(await metrics()));

  await run(`backup restore --from ${path}/backup --into ${path}/copy`);
  const { groups } = (await start('copy')).client;
  await eventually('a stall', async () => (await groups.get(name)).stall?.message.includes('restored') === true);
  expect(receiver.types()).toEqual(['new', 'new']);
  await groups.setWebhook(name);
  await receiver.got(3);
  expect(new Set(receiver.requests.map(({ headers }) => headers['webhook-id'])).size).toBe(1);
});
