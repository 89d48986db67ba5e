// Server projections on both engines, through changes of the leader, a reset and removals.
import { expect, it, onTestFinished } from 'vitest';
import { openCqlStore } from '../../../src/storage/cql/server/open-cql-store.ts';
import type { GroupsSubject } from '../../contract/consumer-groups.contract.ts';
import { clusterOfThree, singleServer } from '../../support/consumer-groups/groups-subjects.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { add, collected, collecting, texts } from '../../support/projections/scripts.ts';

async function cqlServer(): Promise<GroupsSubject> {
  const options = { node: { id: 1, name: 'node-1', endpoint: '' }, followMillis: 1, removal: { checkMillis: 20 } };
  return singleServer((await openCqlStore(memoryTables(), options)).store);
}

it.each([
  ['three members', clusterOfThree],
  ['CQL', cqlServer],
])('handles each event once with %s', async (_, start) => {
  const subject = await start();
  onTestFinished(() => subject.close());
  const client = subject.client();
  const projections = client.serverProjections;
  const script = collecting(
    'fromStream("in").partitionBy((e) => `p${e.data.v % 300}`)',
    'linkTo(`out-${e.data.v % 7}`, e)',
  );
  await projections.create('wide', script, { emit: true });
  await projections.create('each', collecting('fromStream("in").foreachStream()'));
  const values = Array.from({ length: 600 }, (_unused, n) => n);
  await add(client, 'in', ...values.slice(0, 400));
  await subject.changeLeader();
  await add(client, 'in', ...values.slice(400));
  expect(await collected(client, 'wide', 'p0')).toEqual([0, 300]);
  expect(await collected(client, 'each', 'in')).toEqual(values);
  expect(await texts(client, 'out-')).toEqual(values.map((n) => `${n}@in`));

  await client.eraseEvents('in', [0], { reason: 'request' });
  await Promise.all([projections.reset('wide'), subject.changeLeader()]);
  expect(await collected(client, 'wide', 'p0')).toEqual([300]);
  expect(await collected(client, 'each', 'in')).toEqual(values.slice(1));
  expect(await texts(client, 'out-')).toEqual(values.slice(1).map((n) => `${n}@in`));
  const states = { filter: { kind: 'type-prefix', prefix: '$projection-state' }, includeSystem: true } as const;
  await expect.poll(async () => (await client.readAll(states).toArray()).length).toBe(300 + 1);

  await projections.stop('each');
  await add(client, 'in', 600);
  await client.deleteStream('in', { tombstone: true });
  await projections.start('each');
  expect(await collected(client, 'wide', 'p0')).toEqual([300, 600]);
  await collected(client, 'each');
  expect((await projections.get('each')).warnings.join()).toContain('may have missed');
});
