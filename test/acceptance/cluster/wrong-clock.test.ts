// After a power loss, one of three members returns with a wrong clock, and another one stays away.
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { nth } from '../../support/nth.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import type { ClusterNode } from '../../support/processes/cluster-processes.ts';
import { setClock, withOwnClock } from '../../support/processes/shifted-clock.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const ADMIN = { username: 'admin', password: 'a-made-up-password' };

/** All events of this cluster are a day old. */
async function startedYesterday() {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  for (const number of [1, 2, 3]) setClock({ dataDirectory: join(path, `node-${number}`) }, -DAY);
  const cluster = await startCluster(path, 3, {
    flags: ['--authentication'],
    environment: { ...withOwnClock(), GRAVEYAR_ADMIN_PASSWORD: ADMIN.password },
    client: { credentials: ADMIN, onWarning: () => undefined },
  });
  onTestFinished(() => cluster.stop());
  const client = cluster.client();
  const lead = ({ name }: ClusterNode): Promise<void> =>
    eventually(`${name} to lead`, async () => {
      const member = (await client.cluster.members()).find((one) => one.name === name);
      if (member?.role !== 'leader' && member?.healthy === true) await client.cluster.transferLeadership(member.id);
      return member?.role === 'leader';
    });
  return { cluster, client, lead };
}

it.each([
  ['leader', 10],
  ['leader', -3650],
  ['follower', -3650],
] as const)('a %s whose clock is %d days off destroys nothing', { timeout: 180_000 }, async (role, days) => {
  const { cluster, client, lead } = await startedYesterday();
  const [wrong, right, away] = [nth(cluster.nodes, 0), nth(cluster.nodes, 1), nth(cluster.nodes, 2)];
  await client.setStreamMetadata('readings', { maxAgeSeconds: (7 * DAY) / 1000 });
  await client.append('readings', [{ type: 'measured' }, { type: 'measured' }]);
  await client.groups.create('unpaid', { stream: 'orders', settings: { delayMillis: HOUR } });
  await client.append('orders', [{ type: 'placed-yesterday' }]);
  const { secret: token } = await client.access.createToken('admin', { validMillis: HOUR });
  for (const node of cluster.nodes) await node.kill();

  for (const node of cluster.nodes) setClock(node, node === wrong ? days * DAY : 0);
  await Promise.all([wrong.start(), right.start()]);
  await lead(role === 'leader' ? wrong : right);
  const appendedAt = Date.now();
  await client.append('orders', [{ type: 'placed-in-doubt' }]);
  const soon = { deadlineMillis: 1500 };
  await expect(client.append('readings', [{ type: 'measured' }], soon)).rejects.toThrow('no majority confirms a time');
  await expect(client.access.createToken('admin', soon)).rejects.toThrow('no majority confirms a time');
  for (const node of [wrong, right]) {
    const own = cluster.client({ discover: false }, [node]);
    expect(await own.readStream('readings', { consistency: 'local' }).toArray()).toHaveLength(2);
    const expired = cluster.client({ discover: false, credentials: { token } }, [node]);
    await expect(expired.readStream('readings').toArray()).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
  }
  const problems = (await client.cluster.members()).flatMap(({ clockProblem }) => clockProblem ?? []);
  expect(problems).toEqual(Array(2).fill(expect.stringContaining('no majority confirms a time')));

  await away.start();
  await eventually('a confirmed time', async () => {
    const members = await client.cluster.members();
    return members.filter(({ clockProblem }) => clockProblem?.includes('the majority') ?? false).length === 1;
  });
  // Another leader knows of the doubt only from the store.
  await lead(away);
  const stop = new AbortController();
  const delivered: string[] = [];
  const { finished } = client.consume('unpaid', ({ type }) => void delivered.push(type), { signal: stop.signal });
  onTestFinished(() => (stop.abort(), finished));
  const dueAt = async (): Promise<number> => Number((await client.groups.get('unpaid')).nextDueTime);
  await eventually('the deadlines', async () => delivered.length > 0 && (await dueAt()) >= appendedAt + HOUR);
  expect(delivered).toEqual(['placed-yesterday']);
  expect(await dueAt()).toBeLessThan(Date.now() + HOUR + 60_000);
  await client.append('readings', [{ type: 'measured' }]);
  const readings = await client.readStream('readings').toArray();
  expect(readings.map(({ created }) => Math.round((Date.now() - Number(created)) / DAY))).toEqual([1, 1, 0]);
});

it('the lag of a projection goes by the time of the majority', { timeout: 180_000 }, async () => {
  const { cluster, client, lead } = await startedYesterday();
  await lead(nth(cluster.nodes, 0));
  await client.serverProjections.create('p', `fromStream('orders').when({ $any: () => 1 })`);
  await client.serverProjections.stop('p');
  setClock(nth(cluster.nodes, 0), 10 * DAY);
  await eventually('the jump', async () => (await client.cluster.members()).some(({ clockProblem }) => clockProblem));
  await client.append('orders', [{ type: 'placed' }]);
  const { lagPositions, lagMillis } = await client.serverProjections.get('p');
  expect([lagPositions > 0, lagMillis < 60_000]).toEqual([true, true]);
});
