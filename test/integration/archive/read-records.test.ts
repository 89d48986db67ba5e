// ReadRecords over the network, and the source of `backup create` on top of it.
import { PassThrough } from 'node:stream';
import { describe, expect, it, onTestFinished } from 'vitest';
import { RemoteStore } from '../../../src/cli/backup/remote-store.ts';
import { READ_RECORDS } from '../../../src/client/cluster-client.ts';
import { notServing } from '../../../src/domain/errors.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { alwaysInTouch } from '../../../src/pipeline/contact.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { createRecordReads, RECORD_READS_MAX } from '../../../src/pipeline/read/read-records.ts';
import type { Backups } from '../../../src/storage/ports/backups.ts';
import type { ClusterAdmin } from '../../../src/storage/ports/cluster-admin.ts';
import type { Store } from '../../../src/storage/ports/store.ts';
import { recordsIn } from '../../../src/storage/record/removed-records.ts';
import type { PageItem } from '../../../src/storage/record/removed-records.ts';
import { MemoryCluster } from '../../support/cluster/memory-cluster.ts';
import { ANY, append, proposed } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { startSecured } from '../../support/security/secured-service.ts';
import { appendOfStep } from '../../support/store/life-steps.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';

const SIGNAL = new AbortController().signal;
const EVERYTHING = { from: 0, end: null };

function backupsOf(store: Store, time = 0): Backups {
  const records = createRecordReads({ store, clock: systemClock, contact: alwaysInTouch, waitMillis: 60_000 }, () =>
    Promise.resolve(time),
  );
  return { records, archive: () => null, erasure: () => Promise.resolve(null) };
}

async function all<T>(values: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const value of values) found.push(value);
  return found;
}

const dataOf = (items: readonly PageItem[]): string[] =>
  recordsIn(items).flatMap((record) => (record.isSystem ? [] : Buffer.from(record.event(0).data).toString()));

describe('the records of a store', () => {
  it('have deleted events, but no erased content', async () => {
    const store = await MemoryStore.open();
    const pipeline = createPipeline(store);
    await pipeline.append(append('deleted', [1]), SIGNAL);
    await pipeline.append(append('erased', [2]), SIGNAL);
    await pipeline.append(appendOfStep({ kind: 'soft', name: 'deleted', expected: 'any' }, [3]), SIGNAL);
    const erasure = { kind: 'erase', name: 'erased', from: 0, count: null, expected: 'any' } as const;
    await pipeline.append(appendOfStep(erasure, [4]), SIGNAL);
    const batches = await all(backupsOf(store).records(EVERYTHING, SIGNAL));
    expect(dataOf(batches.flatMap(({ items }) => items))).toEqual(['{"n":1}', '']);
    expect(batches.at(-1)).toMatchObject({ store: store.identity, end: 4, consistentFrom: 0 });
  });

  it('are refused beyond the end, for another store, and beyond the limit of reads', async () => {
    const store = await MemoryStore.open();
    const backups = backupsOf(store);
    const read = (more: object): Promise<unknown> => all(backups.records({ ...EVERYTHING, ...more }, SIGNAL));
    await expect(read({ from: 1 })).rejects.toMatchObject({ code: 'BEYOND_END' });
    await expect(read({ end: 1 })).rejects.toMatchObject({ code: 'BEYOND_END' });
    await expect(read({ store: { ...store.identity, lineage: 'x' } })).rejects.toMatchObject({ code: 'STORE_CHANGED' });
    const begin = (): Promise<unknown> => backups.records(EVERYTHING, SIGNAL)[Symbol.asyncIterator]().next();
    for (let reads = 0; reads < RECORD_READS_MAX; reads += 1) await begin();
    await expect(begin()).rejects.toMatchObject({ code: 'OVERLOADED' });
  });

  it('need the action full-backup, and are audited', async () => {
    const admin = { leader: () => ({ leaderId: 1, endpoint: null, self: true }) } as ClusterAdmin;
    const backups = backupsOf(await MemoryStore.open());
    const { as, audit } = await startSecured({ cluster: { admin, forwardTls: null, backups } });
    const readWith = async (action: string): Promise<unknown> => {
      await as().access.setRole(action, [{ actions: [action], streams: '*' }]);
      await as().access.setUser(action, { password: 'a password', roles: [action] });
      const { cluster } = as({ username: action, password: 'a password' });
      return all(cluster[READ_RECORDS]({ fromPosition: 0, store: undefined }, {}));
    };
    await expect(readWith('backup')).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
    await expect(readWith('full-backup')).resolves.toHaveLength(1);
    const line = { user: 'full-backup', target: 'records from position 0', outcome: 'ok' };
    await expect.poll(() => audit).toContainEqual(expect.objectContaining(line));
  });
});

describe('a remote store', () => {
  it('reads from a follower, continues on another member, and tells what was reclaimed', async () => {
    const names = ['a', 'b', 'c'];
    const cluster = new MemoryCluster({ electionTicks: 100, reclaim: { bytesPerSecond: 2 ** 40, checkMillis: 10 } });
    onTestFinished(() => cluster.stop());
    const ports = await freePorts(names.length);
    for (const [i, name] of names.entries()) cluster.clientAddresses.set(name, `127.0.0.1:${ports[i] ?? 0}`);
    await Promise.all(names.map((name) => cluster.open(name, cluster.initial(names))));
    const leader = await cluster.leader();
    const readers: string[] = [];
    for (const [i, name] of names.entries()) {
      const { store, admin } = cluster.member(name).node;
      const whole = backupsOf(store, name === leader.name ? 7 : 0);
      const records: Backups['records'] = async function* (read, signal) {
        if (read.from !== null) readers.push(name);
        for await (const batch of whole.records(read, signal)) {
          yield batch;
          if (readers.length === 1 && batch.items.length > 0) throw notServing('the server is stopping');
        }
      };
      const served = { admin, forwardTls: null, backups: { ...whole, records } };
      const service = await startService({ pipeline: createPipeline(store), port: ports[i] ?? 0, cluster: served });
      onTestFinished(service.stop);
    }
    for (let id = 0; id < 8; id += 1) {
      const events = [proposed(id, { data: new Uint8Array(600_000).fill(id) })];
      await leader.pipeline.append(
        { streams: [{ streamId: 's', events, expectedVersion: ANY }], condition: null },
        SIGNAL,
      );
    }
    const streams = { stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough() };
    const terminal = { ...streams, environment: {}, clock: systemClock, interrupted: SIGNAL };
    const remote = new RemoteStore({ address: cluster.clientAddresses.get(leader.name) ?? '' }, terminal);
    onTestFinished(() => remote.close());

    const source = await remote.source();
    const items = (await all(source.records(0))).flat();
    expect(recordsIn(items).map((record) => record.event(0).data[0])).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
    expect(source).toMatchObject({
      end: 8,
      currentAt: 7,
      consistentFrom: 0,
      identity: { ...leader.node.store.identity, ancestors: [] },
    });
    expect(readers.toSorted()).toEqual(names.filter((name) => name !== leader.name));
    const viaFollower = new RemoteStore({ address: cluster.clientAddresses.get(readers[0] ?? '') ?? '' }, terminal);
    onTestFinished(() => viaFollower.close());
    expect((await viaFollower.source()).currentAt).toBe(7);

    await leader.pipeline.append(appendOfStep({ kind: 'soft', name: 's', expected: 'any' }, [9]), SIGNAL);
    await eventually('reclaiming', async () => recordsIn((await all(source.records(0))).flat()).length === 0);
    expect(source.consistentFrom).toBe(9);
  });
});
