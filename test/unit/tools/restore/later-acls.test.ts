// What a restore does with the ACLs that were changed after its point in time.
import { expect, it } from 'vitest';
import { checkState } from '../../../../src/storage/check/check-state.ts';
import { ArchiveDamage } from '../../../../src/backup/backup-error.ts';
import { restoreStore } from '../../../../src/tools/restore/restore-store.ts';
import { ArchivedStore, restoreInMemory } from '../../../support/restore/archived-store.ts';
import type { Restored } from '../../../support/restore/archived-store.ts';

const USERS = { ann: ['reader', 'staff'], bob: ['reader'], eve: [] };

/** The stream `s` has the first metadata at the moment, and the second at the end. */
async function history(then: object | null, now: object) {
  const store = await ArchivedStore.open();
  for (const [name, roles] of Object.entries(USERS)) {
    await store.change({ kind: 'user', value: { name, roles, password: null } });
  }
  await store.append(['s', 2]);
  if (then !== null) await store.setMetadata('s', then);
  await store.append(['s', 2]);
  await store.setMetadata('other', {});
  const moment = { position: store.state.appliedEnd };
  await store.backUp();
  await store.setMetadata('s', { $acl: { $d: [] } });
  await store.setMetadata('s', now);
  await store.stop();
  await store.backUp();
  return { archive: store.archive, moment };
}

async function documentOf({ state }: Restored): Promise<unknown> {
  return JSON.parse(Buffer.from((await state.reads.metadata('s'))?.data ?? Buffer.from('{}')).toString());
}

it.each([
  ['was closed', undefined, { $r: [] }, { $r: [] }],
  ['was reserved for a role', undefined, { $r: ['staff'] }, { $r: ['staff'] }],
  ['was opened to a user without a grant', undefined, { $r: ['ann', 'eve'] }, { $r: ['ann'] }],
  ['was opened to everybody', undefined, { $r: ['$all'] }, undefined],
  ['changed its writers', { $w: ['ann', 'bob'] }, { $w: ['bob', 'eve'] }, { $w: ['bob'] }],
  ['went from a role to users', { $r: ['staff'] }, { $r: ['ann', 'bob'] }, { $r: ['ann'] }],
  ['was open to everybody', { $r: ['$all'] }, { $r: ['eve'] }, { $r: ['eve'] }],
  ['lost its ACL', { $r: ['ann', 'eve'] }, undefined, { $r: ['ann'] }],
  ['hid its metadata', { $r: [], $mr: ['bob'] }, { $r: [] }, { $r: [], $mr: [] }],
  ['gained a reader', { $r: ['staff'] }, { $r: ['ann', 'bob', 'staff'] }, { $r: ['staff'] }],
])('gives a stream that %s only the access of both times', async (_, then, now, $acl) => {
  const { archive, moment } = await history(then === undefined ? null : { $acl: then }, { $acl: now });
  const restored = await restoreInMemory(archive, moment);
  expect(await documentOf(restored)).toEqual({ $acl });
  const listed = JSON.stringify($acl) === JSON.stringify(then) ? [] : [{ kind: 'acl-restricted', name: 's' }];
  expect(restored.report.restrictions).toMatchObject(listed);
  expect((await checkState(restored.keyValue)).problems).toEqual([]);
});

it.each([100, 2 ** 63])('removes no further event of a stream with the $tb %d', async ($tb) => {
  const { archive, moment } = await history({ $tb, team: 'a' }, { $maxCount: 1, $acl: { $r: [] } });
  const restored = await restoreInMemory(archive, moment);
  expect(await documentOf(restored)).toEqual({ $tb: 2, team: 'a', $acl: { $r: [] } });
  const appends = (await Array.fromAsync(restored.state.reads.readStream('s', 0, 'forwards'))).flat();
  expect(appends.map(({ firstRevision, count }) => [firstRevision, count])).toEqual([[2, 2]]);
});

it('can be repeated, also to bring the old ACLs back', async () => {
  const { archive, moment } = await history(null, { $acl: { $r: [] } });
  const { keyValue, state } = await restoreInMemory(archive, moment);
  const again = await restoreInMemory(archive, moment, restoreStore, keyValue);
  expect([again.state.appliedEnd, again.report.restrictions.length]).toEqual([state.appliedEnd, 1]);
  const withFlag: typeof restoreStore = (from, open, options) =>
    restoreStore(from, open, { ...options, oldAcls: true });
  const old = await restoreInMemory(archive, moment, withFlag, keyValue);
  expect(await documentOf(old)).toEqual({});
  expect(old.report).toMatchObject({ restrictions: [], warnings: [expect.stringContaining('stream "s"')] });
});

it('warns of a later file that is damaged, and restores', async () => {
  const { archive, moment } = await history(null, { $acl: { $r: [] } });
  const chunks = archive.io.chunks.bind(archive.io);
  archive.io.chunks = (file, bytes) =>
    file.from < moment.position ? chunks(file, bytes) : Promise.reject(new ArchiveDamage('damaged', file.name));
  expect((await restoreInMemory(archive, moment)).report.warnings).toEqual([expect.stringContaining('ACLs')]);
});
