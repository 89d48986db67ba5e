// `graveyar clients`, and what a client learns at the limit of subscriptions.
import { expect, it } from 'vitest';
import { streamingMax } from '../../../src/grpc/calls/limits/call-slots.ts';
import { planMemory } from '../../../src/server/resources/memory-plan.ts';
import { limits } from '../../../src/domain/limits.ts';
import { startLocal, startPair } from '../../support/cluster/local-servers.ts';
import { expecting, loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';
import { runInProcess } from '../../support/processes/in-process.ts';

const PASSWORD = 'correct horse';
const PATIENT = { timeout: 60_000 };

it('lists the conflicts of all three APIs on both members, and names a member that is down', async () => {
  // The leader must stay the same, also on a busy machine.
  const pair = await startPair(() => ({ electionTimeout: '3s' }));
  const [leader, follower] = (await pair[0].client().cluster.status()).role === 'leader' ? pair : [pair[1], pair[0]];
  const client = leader.client();
  const conflict = () => client.append('native\u202e', [{ type: 't' }], { expectedVersion: 7 });
  await Promise.allSettled(Array.from({ length: 50 }, conflict));
  const sdk = await loadSdk('@kurrent/kurrentdb-client');
  const kurrent = sdkClient(sdk, leader.address);
  await expect(
    kurrent.appendToStream('kurrent', sdk.jsonEvent({ type: 't', data: {} }), expecting(7n)),
  ).rejects.toThrow();
  const { status } = await fetch(`http://127.0.0.1:${follower.flags['metricsPort']}/api/v1/streams/http/events`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'user-agent': 'script/1' },
    body: JSON.stringify({ events: [{ type: 't' }], expectedVersion: 7 }),
  });
  expect(status).toBe(409);

  const { clients } = await follower.client().cluster.clients();
  expect(clients[0]).toMatchObject({ member: leader.flags['name'], address: '127.0.0.1', conflicts: 50 });
  expect(clients[0]?.library).toMatch(/^graveyar-client /);
  expect(clients).toContainEqual(expect.objectContaining({ stream: 'kurrent', conflicts: 1 }));
  expect(clients).toContainEqual(
    expect.objectContaining({ stream: 'http', address: '127.0.0.1 via 127.0.0.1', library: 'script/1' }),
  );
  await follower.stop();
  const { stdout, stderr } = await runInProcess(['clients', '--address', leader.address]);
  expect(stdout).toMatch(/ 50 .* native\\u202e +WRONG_EXPECTED_VERSION/);
  expect(stderr).toContain(`the clients of member ${follower.flags['name']} are missing`);
});

it('names the user who leaks subscriptions, and tells that user and the log the limit', async () => {
  const flags = { memoryLimit: '256MiB', authentication: 'true' };
  const server = await startLocal(flags, (one) => ({ adminPasswordFile: one.file('password', PASSWORD) }));
  await server.ready();
  const admin = server.client({ credentials: { username: 'admin', password: PASSWORD } });
  await admin.access.setUser('leaky', { password: PASSWORD, roles: ['reader', 'monitor'] });
  const warnings: string[] = [];
  const onWarning = (warning: string) => void warnings.push(warning);
  const leaky = server.client({
    credentials: { username: 'leaky', password: PASSWORD },
    onWarning,
    firstBackoffMillis: 5,
  });
  await expect(leaky.cluster.clients()).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
  const { ofOne } = streamingMax(planMemory(256 * 1024 * 1024).calls);
  const leaks = Promise.allSettled(
    Array.from({ length: ofOne + 5 }, () => Array.fromAsync(leaky.subscribe({ stream: 's' }))),
  );

  await expect.poll(() => warnings, PATIENT).toEqual([expect.stringContaining(`one connection (${ofOne})`)]);
  expect(server.log).toContain(`one connection (${ofOne})`);
  const worst = async () => (await admin.cluster.clients()).clients[0];
  const calls = [{ method: 'EventStore/Subscribe', count: ofOne }];
  expect(await worst()).toMatchObject({ user: 'leaky', connections: 1, calls, stream: '', cause: 'OVERLOADED: calls' });

  await admin.access.setUser('victim', { password: PASSWORD, roles: ['reader'] });
  const victim = server.client({ credentials: { username: 'victim', password: PASSWORD }, onWarning });
  const refused = Promise.allSettled(
    Array.from({ length: 100 }, () => Array.fromAsync(victim.subscribe({ stream: 's' }))),
  );
  await expect.poll(() => warnings, PATIENT).toHaveLength(2);
  const { clients } = await admin.cluster.clients();
  expect(clients.filter(({ refusals }) => refusals > 0)).toMatchObject([{ user: 'leaky' }]);
  expect(server.log).toMatch(/refused a call.*leaky/);
  victim.close();
  leaky.close();
  await Promise.all([leaks, refused]);
  await expect.poll(worst, PATIENT).toMatchObject({ user: 'leaky', connections: 0, calls: [] });
});

it.each([
  ['searches', () => ({ kind: 'search', text: ['x'] }) as const],
  ['regular expressions', (n: number) => ({ kind: 'type-regex', pattern: `${n}[a-z]{100}` }) as const],
])('blames the holder of the %s, and not a user with more open calls', async (queue, filterOf) => {
  const flags = { authentication: 'true' };
  const server = await startLocal(flags, (one) => ({ adminPasswordFile: one.file('password', PASSWORD) }));
  await server.ready();
  const as = (username: string) => server.client({ credentials: { username, password: PASSWORD }, onWarning() {} });
  const admin = as('admin');
  for (const user of ['holder', 'victim']) await admin.access.setUser(user, { password: PASSWORD, roles: ['reader'] });
  const [holder, victim] = [as('holder'), as('victim')];
  const blamed = async () => (await admin.cluster.clients()).clients.filter(({ refusals }) => refusals > 0);
  const open = (subscription: ReturnType<typeof holder.subscribe>) =>
    subscription.messages()[Symbol.asyncIterator]().next();
  await Promise.all(Array.from({ length: 2 * limits.searches }, () => open(victim.subscribe({ stream: 's' }))));
  await Promise.all(Array.from({ length: 80 }, (_, n) => open(holder.subscribe({ filter: filterOf(n) }))));
  const more = Array.from({ length: 90 }, (_, n) => open(victim.subscribe({ filter: filterOf(100 + n) })));
  void Promise.allSettled(more);
  await expect.poll(blamed, PATIENT).toMatchObject([{ user: 'holder', cause: `OVERLOADED: ${queue}` }]);
});

it('names the stream of appends whose condition fails', async () => {
  const server = await startLocal({});
  await server.ready();
  const client = server.client();
  await client.append('first', [{ type: 'taken' }]);
  const condition = { query: { items: [{ types: ['taken'], tags: [] }] }, afterPosition: null };
  const part = { streamId: 'second', events: [{ type: 't' }] };
  await expect(client.transaction([part], { condition })).rejects.toThrow('condition failed');
  const { clients } = await client.cluster.clients();
  expect(clients).toMatchObject([{ conflicts: 1, stream: 'second', cause: 'APPEND_CONDITION_FAILED' }]);
});

it('names the stream for which a client lacks a grant, as it is written', async () => {
  const flags = { authentication: 'true' };
  const server = await startLocal(flags, (one) => ({ adminPasswordFile: one.file('password', PASSWORD) }));
  await server.ready();
  const admin = server.client({ credentials: { username: 'admin', password: PASSWORD } });
  await admin.access.setUser('ann', { password: PASSWORD, roles: ['reader'] });
  const appending = server
    .client({ credentials: { username: 'ann', password: PASSWORD } })
    .append('a"b', [{ type: 't' }]);
  await expect(appending).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
  const { clients } = await admin.cluster.clients();
  expect(clients.find(({ user }) => user === 'ann')).toMatchObject({ refusals: 1, stream: 'a"b' });
});
