// What 0.3.0 does not know is refused beside it, and a disabled user stays out after going back.
import { expect, it, onTestFinished } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { nth } from '../support/nth.ts';
import { startCluster } from '../support/processes/cluster-processes.ts';
import type { ClusterNode } from '../support/processes/cluster-processes.ts';
import { MAIN } from '../support/processes/server-process.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { ADMIN } from '../support/security/secured-service.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const ANN = { username: 'ann', password: 'password 1' };
const NAMES = Array.from({ length: 100 }, (_, at) => `${at}-of-the-names`);

async function restart(node: ClusterNode, main: string): Promise<void> {
  await node.stop();
  node.main = main;
  await node.start();
}

it('0.3.0 ignores no condition on every event, no long filter and no disabled user', async () => {
  const directory = await temporaryDirectory();
  const { main } = checkOutRelease('057f8db3');
  const cluster = await startCluster(directory.path, 3, {
    main,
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
  const others = cluster.nodes.filter((node) => node !== old);
  const upgraded = nth(others, 0);
  await restart(upgraded, MAIN);
  const atOld = cluster.client({ discover: false }, [old]);
  const atNew = cluster.client({ discover: false }, [upgraded]);
  await atNew.access.setUser('ann', { password: ANN.password, roles: ['admin'] });
  const { secret: token } = await atNew.access.createToken('ann');
  const { lastPosition } = await atNew.append('s', [{ type: 't' }]);
  const parts = [{ streamId: 's', events: [{ type: 't' }] }];
  const condition = { all: true } as const;
  await expect(atNew.transaction(parts, { condition })).rejects.toThrow('condition.query: must be set');
  await expect(atNew.access.disableUser('ann')).rejects.toMatchObject({ code: 'UNIMPLEMENTED' });
  const read = atOld.readAll({ reportPosition: true });
  expect([(await read.toArray()).length, read.examinedPosition]).toEqual([1, lastPosition]);

  await atOld.cluster.transferLeadership((await atNew.cluster.status()).memberId);
  await eventually('the new leader', async () => (await cluster.leader()) === upgraded);
  await expect(atOld.transaction(parts, { condition })).rejects.toMatchObject({ code: 'APPEND_CONDITION_FAILED' });
  await expect(atNew.access.disableUser('ann')).rejects.toMatchObject({ code: 'MEMBER_OUTDATED' });
  const { groups } = cluster.client({ discover: false }, [upgraded]);
  const create = (count: number) =>
    groups.create('g', { filter: { kind: 'type-regex', pattern: NAMES.slice(0, count).join('|') } });
  // For 0.3.0, these have too many bytes, and too many instructions.
  for (const count of [100, 50]) await expect(create(count)).rejects.toMatchObject({ code: 'MEMBER_OUTDATED' });
  await create(20);

  for (const node of [old, nth(others, 1)]) await restart(node, MAIN);
  await eventually('the level of the last member', async () =>
    (await atNew.cluster.status()).members.every(({ cannotRun }) => cannotRun?.length === 0),
  );
  await atNew.access.disableUser('ann');
  await restart(old, main);
  await atOld.readStream('s').toArray();
  for (const credentials of [ANN, { token }]) {
    const ann = cluster.client({ discover: false, credentials }, [old]);
    await expect(ann.readStream('s').toArray()).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
  }
});
