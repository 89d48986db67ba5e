// Sign-in tokens and fates in a cluster in which only one member is upgraded.
import { expect, it, onTestFinished } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { nth } from '../support/nth.ts';
import { startCluster } from '../support/processes/cluster-processes.ts';
import { MAIN } from '../support/processes/server-process.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { ADMIN } from '../support/security/secured-service.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { ApiClient, basic } from '../support/web/api-client.ts';

it('an old leader refuses the new calls, and old members accept and end a sign-in token', async () => {
  const directory = await temporaryDirectory();
  const cluster = await startCluster(directory.path, 3, {
    main: checkOutRelease('8288002e').main,
    environment: {
      // Only the test may change the leader, also on a busy machine.
      GRAVEYAR_ELECTION_TIMEOUT: '3s',
      GRAVEYAR_AUTHENTICATION: 'true',
      GRAVEYAR_ADMIN_PASSWORD: ADMIN.password,
    },
    client: { credentials: ADMIN },
  });
  onTestFinished(() => cluster.stop().then(directory.remove));
  const old = await cluster.leader();
  const upgraded = nth(
    cluster.nodes.filter((node) => node !== old),
    0,
  );
  await upgraded.stop();
  upgraded.main = MAIN;
  await upgraded.start();
  const api = new ApiClient(String((await upgraded.process?.serving)?.['page'])).with(basic(ADMIN));
  await eventually('the upgraded member', async () => (await api.send('GET /users')).status === 200);
  for (const line of ['POST /sign-in', 'GET /streams/s/events/0/fates']) {
    expect(await api.failure(line)).toMatch(/^501 UNIMPLEMENTED/);
  }

  const { state } = await api.ok<{ state: { memberId: number } }>('GET /cluster');
  await cluster.client().cluster.transferLeadership(state.memberId);
  await eventually('the new leader', async () => (await cluster.leader()) === upgraded);
  const { secret: token } = await api.ok<{ secret: string }>('POST /sign-in');
  const atOld = cluster.client({ discover: false, credentials: { token } }, [old]);
  const read = (): Promise<string> => Array.fromAsync(atOld.readAll()).then(() => 'accepted', String);
  expect(await read()).toBe('accepted');
  await api.ok('POST /password', { currentPassword: ADMIN.password, newPassword: 'another password' });
  await expect.poll(read).toMatch(/revoked/);
});
