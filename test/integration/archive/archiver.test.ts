// Continuous archiving into a directory, on members in memory. The rules whose planted faults must
// be caught are scenarios of test/stress/mutations.
import { expect, it } from 'vitest';
import { reclaimableBelow } from '../../../src/domain/removal/archive-checkpoint.ts';
import { APPEND_MILLIS } from '../../../src/jobs/archive/archive-feed.ts';
import { ArchiveWatch } from '../../../src/jobs/archive/archive-watch.ts';
import { delay, systemClock } from '../../../src/lib/clock.ts';
import { storeTime } from '../../../src/pipeline/store-time.ts';
import { openCqlNode } from '../../../src/storage/cql/server/open-cql-node.ts';
import { readArchiveCheckpoint } from '../../../src/storage/reclaim/read-archive-checkpoint.ts';
import { appendRecords } from '../../../src/backup/append-records.ts';
import { gapsOf, resolveRestorePoint } from '../../../src/backup/restore-points.ts';
import { verifyArchive } from '../../../src/backup/maintenance/verify-archive.ts';
import { ArchivedCluster, fastClock } from '../../support/backup/archived-cluster.ts';
import { untilNotRefused } from '../../support/cluster/memory-cluster.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { append } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';

const SIGNAL = new AbortController().signal;
const ONE = ['{"n":1}'];

const saying =
  (text: string) =>
  ({ error }: { readonly error: string | null }): boolean =>
    error?.includes(text) === true;

/** Lets the jobs' clock pass several intervals between appends. */
const severalIntervals = (): Promise<void> => delay(fastClock, 4 * APPEND_MILLIS);

it('adds no events or files while the store is idle, also while the target fails', () =>
  ArchivedCluster.run(['a'], async (scene) => {
    scene.notesQuietTime = true;
    const { store } = scene.cluster.member('a').node;
    const position = await scene.append(1, 's');
    expect(await scene.archived('a', position)).toMatchObject({ oldestUnarchivedMillis: 0, lost: [] });
    await severalIntervals();
    const idle = [store.appliedEnd, (await scene.archive()).files];
    await severalIntervals();
    expect([store.appliedEnd, (await scene.archive()).files]).toEqual(idle);

    scene.fault = 'refuses';
    await scene.append(2, 's');
    expect((await scene.status('a', 'an error', saying('was refused'))).oldestUnarchivedMillis).toBeGreaterThan(0);
    const [end, attempts] = [store.appliedEnd, scene.writes];
    await eventually('more attempts', () => scene.writes > attempts + 3);
    expect(store.appliedEnd).toBe(end);
  }));

it('keeps a quiet store restorable up to now, by the time of its leader', () =>
  ArchivedCluster.run(['a', 'b'], async (scene) => {
    scene.notesQuietTime = true;
    const last = await scene.append(1, 's');
    await scene.archived('a', last);
    const { name } = await scene.cluster.leader();
    const time = systemClock.nowMicros();
    await scene.status(name, 'a window up to now', ({ restorable }) => (restorable?.to ?? 0) >= time);
    expect((await resolveRestorePoint(await scene.archive(), { time })).position).toBeGreaterThan(last);
    await expect(resolveRestorePoint(await scene.archive(), { time: time + 3600e6 })).rejects.toThrow(
      'ends before that point',
    );

    const follower = name === 'a' ? 'b' : 'a';
    const { store, admin: leadership } = scene.cluster.member(follower).node;
    const { pipeline } = scene.member(follower);
    expect(await storeTime({ store, leadership, pipeline, clock: systemClock }, SIGNAL)).toBe(0);
  }));

it('blames no settings while the archiver of this leader has not reported yet', () =>
  ArchivedCluster.run([], async (scene) => {
    await scene.open('a', null, scene.cluster.initial(['a']));
    await scene.append(1, 's');
    const { store, admin: leadership } = scene.cluster.member('a').node;
    const watch = new ArchiveWatch({
      ...{ store, leadership, pipeline: scene.member('a').pipeline, clock: fastClock, logger: scene.logger },
      ...{ own: { target: scene.target, keepMillis: null }, overrun: () => null },
    });
    try {
      await severalIntervals();
      expect(watch.status()).toMatchObject({ archivedEvents: 0, error: null });
      expect(scene.complaints).toEqual([]);
    } finally {
      watch.stop();
    }
  }));

it('lets every member see a leader whose target hangs, and takes appends meanwhile', () =>
  ArchivedCluster.run(['a', 'b'], async (scene) => {
    const first = await scene.append(0, 's');
    await scene.archived('a', first);
    scene.fault = 'hangs';
    for (let id = 1; id < 20; id += 1) await scene.append(id, 's');
    for (const name of ['a', 'b']) {
      const { oldestUnarchivedMillis: age } = await scene.status(
        name,
        'an age',
        (one) => one.oldestUnarchivedMillis > 0,
      );
      await scene.status(name, 'a greater age', ({ oldestUnarchivedMillis }) => oldestUnarchivedMillis > age);
    }
    scene.fault = null;
    await scene.archived('b', await scene.append(20, 's'));
    expect(await scene.inArchive('s')).toHaveLength(21);
  }));

it('keeps deleted events over a restart, a snapshot to a new member, and a change of the leader', () =>
  ArchivedCluster.run(['a'], async (scene) => {
    await scene.archived('a', await scene.append(0, 'kept'));
    scene.fault = 'refuses';
    await scene.append(1, 'deleted');
    const deletion = await scene.remove('soft', 'deleted');
    await scene.close('a');
    await scene.open('a');
    await scene.reclaimed('a', deletion);
    const { admin } = (await scene.cluster.leader()).node;
    // Even a member without the setting waits.
    await scene.open('b', null);
    const { id } = await admin.addLearner('b', SIGNAL);
    await scene.reclaimed('b', deletion);
    await scene.status('b', 'a complaint', saying('was refused'));
    expect(await scene.stored('b', 'deleted')).toEqual(ONE);
    await scene.close('b');
    await scene.open('b');
    await untilNotRefused(() => admin.promote(id, SIGNAL));
    await untilNotRefused(() => admin.transferLeadership(id, SIGNAL));
    scene.fault = null;
    expect((await scene.archived('a', deletion)).lost).toEqual([]);
    expect(await scene.inArchive('deleted')).toEqual(ONE);
    expect(gapsOf(await scene.archive())).toEqual([]);
    expect((await verifyArchive(await scene.archive())).problems).toEqual([]);
  }));

it('notices that an idle store is archived, although no checkpoint says so', () =>
  ArchivedCluster.run(['a'], async (scene) => {
    await scene.archived('a', await scene.append(0, 's'));
    await severalIntervals();
    scene.fault = 'hangs';
    const position = await scene.append(1, 's');
    const { store } = scene.cluster.member('a').node;
    const records = (from: number): ReturnType<typeof store.records> => store.records(from);
    await appendRecords(await scene.archive(), { end: store.appliedEnd, records });
    await scene.close('a');
    scene.fault = null;
    await scene.open('a');
    expect((await scene.archived('a', position)).oldestUnarchivedMillis).toBe(0);
  }));

it('begins with a store that has reclaimed events, and calls none of them lost', () =>
  ArchivedCluster.run([], async (scene) => {
    await scene.open('a', null, { kind: 'alone' });
    await scene.append(1, 'deleted');
    const deletion = await scene.remove('soft', 'deleted');
    await scene.reclaimed('a', deletion);
    expect(scene.member('a').watch.status()).toBeNull();
    expect(await scene.member('a').watch.erasure(deletion)).toBeNull();
    await scene.close('a');
    await scene.open('a');
    expect((await scene.archived('a', deletion)).lost).toEqual([]);
    expect(gapsOf(await scene.archive())).toHaveLength(1);
  }));

it('says that an erasure has not reached an archive that is switched off, and catches up', () =>
  ArchivedCluster.run(['a'], async (scene) => {
    await scene.archived('a', await scene.append(1, 'secret'));
    await scene.close('a');
    await scene.open('a', null);
    await eventually('a warning', () => scene.complaints.some((text) => text.includes('archiving is switched off')));
    const position = await scene.remove('erase', 'secret');
    const caveat = expect.stringContaining('switched off') as string;
    expect(await scene.member('a').watch.erasure(position)).toMatchObject({ done: true, caveat });
    await eventually('no status', () => scene.member('a').watch.status() === null);
    await scene.close('a');
    await scene.open('a');
    await scene.archived('a', position);
    await eventually('the erasure', async () => (await scene.member('a').watch.erasure(position))?.done === true);
    expect(await scene.inArchive('secret')).toEqual(['']);
  }));

it('reports a wrong key and the target of another store, and keeps serving', () =>
  ArchivedCluster.run(['a'], async (scene) => {
    await scene.archived('a', await scene.append(1, 's'));
    await scene.close('a');
    await scene.open('a', { key: new Uint8Array(32) });
    await scene.status('a', 'the wrong key', saying('is not encrypted, but a key file was given'));
    expect(scene.complaints.join()).toContain('is not encrypted');
    await scene.append(2, 's');
    await scene.open('other', {}, { kind: 'alone' });
    const status = await scene.status('other', 'the other store', saying('has the archive of another store'));
    expect(status).toMatchObject({ archivedEvents: 0, restorable: null });
    await scene.member('other').pipeline.append(append('s', [3]), SIGNAL);
    expect(await scene.inArchive('s')).toEqual(ONE);
  }));

it.for([
  { own: null, text: 'this member has no --archive-to' },
  { own: { target: '/elsewhere' }, text: 'has --archive-to /elsewhere, but the leader archives to' },
  { own: { keepMillis: 86_400_000 }, text: 'keeps the archive for 1 day, but the leader keeps it forever' },
])('reports on a member that $text', ({ own, text }) =>
  ArchivedCluster.run(['a'], async (scene) => {
    await scene.archived('a', await scene.append(1, 's'));
    await scene.open('b', own);
    await scene.cluster.member('a').node.admin.addLearner('b', SIGNAL);
    await scene.status('b', 'the difference', saying(text));
    await eventually('a warning', () => scene.complaints.join().includes(text));
  }),
);

it('holds nothing back for the archive of a parent, and everything for a target of its own', () =>
  ArchivedCluster.run(['a'], async (scene) => {
    await scene.archived('a', await scene.append(1, 's'));
    const { store } = scene.cluster.member('a').node;
    const { checkpoint } = await readArchiveCheckpoint(store, store.identity?.lineage ?? null);
    expect(reclaimableBelow(checkpoint, null)).toBe(checkpoint?.archived);
    expect(reclaimableBelow(checkpoint, '/elsewhere')).toBe(0);
    const inherited = await readArchiveCheckpoint(store, 'restored');
    expect(reclaimableBelow(inherited.checkpoint, null)).toBe(Infinity);
    expect(reclaimableBelow(inherited.checkpoint, scene.target)).toBe(0);
  }));

it('merges its files, and prunes what was deleted before the window', () =>
  ArchivedCluster.run([], async (scene) => {
    await scene.open('a', { keepMillis: 500 }, { kind: 'alone' });
    await scene.append(1, 'deleted');
    const { restorable } = await scene.archived('a', await scene.remove('soft', 'deleted'));
    for (let id = 2; id < 38; id += 1) await scene.archived('a', await scene.append(id, 'kept'));
    await eventually('pruning', async () => (await scene.inArchive('deleted')).length === 0);
    const status = await scene.status(
      'a',
      'a later window',
      (one) => (one.restorable?.from ?? 0) > (restorable?.to ?? 0),
    );
    expect(status).toMatchObject({ lost: [], error: null });
    expect(await scene.inArchive('kept')).toHaveLength(36);
    await eventually('merging', async () => (await scene.archive()).files.length < 32);
  }));

it('archives a store on a CQL database, over a change of the leader', () =>
  ArchivedCluster.run([], async (scene) => {
    scene.notesQuietTime = true;
    const tables = memoryTables();
    for (const [id, name] of ['a', 'b'].entries()) {
      const node = await openCqlNode(tables, { name, clientAddress: '', leaseMillis: 200_000, followMillis: 10 });
      const { pipeline, stop } = scene.attach(name, node);
      try {
        const [result] = await pipeline.append(append('s', [id]), SIGNAL);
        await scene.archived(name, result?.firstPosition ?? Infinity);
        const time = systemClock.nowMicros();
        await scene.status(name, 'a window up to now', ({ restorable }) => (restorable?.to ?? 0) >= time);
      } finally {
        await stop();
        await node.close();
      }
    }
    expect(await scene.inArchive('s')).toEqual(['{"n":0}', '{"n":1}']);
  }));
