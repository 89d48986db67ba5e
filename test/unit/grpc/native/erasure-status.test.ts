// What the status of an erasure tells a user who may see neither projections nor the archive.
import { expect, it } from 'vitest';
import { getErasure } from '../../../../src/grpc/native/erasure-status.ts';

const HIDDEN = ['*hidden*'];

function statusOf(reach: object, archive: object | null = null) {
  const { run } = getErasure(
    { admin: { erasure: () => ({ done: true, members: [] }) }, backups: { erasure: () => archive } } as never,
    { readAll: () => [] } as never,
    { reachOf: () => reach } as never,
  );
  const admitted = { may: (action: string) => action === 'erase', projections: { may: () => false } };
  return run(0, new AbortController().signal, { admitted } as never);
}

it.each([
  [{}, { done: true, projectionsToReset: [], pendingProjections: [], deletedProjections: [] }],
  [
    { removedOutput: ['a', 'b'].map((projection) => ({ projection, streamId: 'card-ann', lastRevision: 7 })) },
    { removedOutput: [{ projection: '*hidden*', streamId: '', lastRevision: 0 }] },
  ],
  [{ pending: ['a', 'b'] }, { done: false, pendingProjections: HIDDEN }],
  [
    { holding: ['a', 'b'], sweeping: ['b'] },
    { projectionsToReset: HIDDEN, sweepingProjections: [] },
  ],
  [
    { holding: ['b'], sweeping: ['b'] },
    { projectionsToReset: HIDDEN, sweepingProjections: HIDDEN },
  ],
])('replaces the names in %j', async (reach, status) => {
  expect(await statusOf(reach)).toMatchObject(status);
});

it('names no projection, stream or lineage in the remainders', async () => {
  const removedOutput = [{ projection: 'secret', streamId: 'secret', lastRevision: 7 }];
  const archive = { target: '/secret', done: true, error: null, caveat: 'secret', unretired: ['secret', 'secret-2'] };
  const status = await statusOf({ holding: ['secret'], abandoned: ['secret'], removedOutput }, archive);
  const kinds = ['projection', 'output', 'output', 'lineage'];
  expect(status.remainders.map(({ name }) => name)).toEqual(kinds.map((kind) => `${kind}:*hidden*`));
  expect(JSON.stringify(status)).not.toContain('secret');
});

it.each(['error', 'caveat'])("keeps the archive's %s without its text", async (field) => {
  const found = { target: '/secret', done: true, error: null, caveat: null, [field]: 'in /secret' };
  const reason = 'a user with the action "cluster-read" can see why';
  const { archive } = await statusOf({}, found);
  expect(archive).toEqual({ target: '*hidden*', done: true, error: '', caveat: '', [field]: reason });
});
