// Undos in a store that was forked after the mistake, while its parent went on.
import { expect, it } from 'vitest';
import { freePorts } from '../../support/processes/free-ports.ts';
import { undoScene } from '../../support/restore/undo-scene.ts';

const ASKED = { reason: 'asked' };

/** Before the fork, `deleted` has lost `abcd`, and `s` and `t` have lost `ab`. */
async function forked() {
  const [peerPort, forkPort] = (await freePorts(2)).map(String);
  const old = await undoScene({ flags: { peerPort, name: 'old', initialMembers: `old=127.0.0.1:${peerPort}` } });
  for (const stream of ['deleted', 's', 't']) await old.append(stream, 'abcd');
  const since = await old.mark();
  await old.client.deleteStream('deleted');
  for (const stream of 'st') await old.client.setStreamMetadata(stream, { truncateBefore: 2 });
  const lineage = /"lineage":"([^"]+)/.exec((await old.extract()).stdout)?.[1] ?? '';
  await old.server.stop();
  const dataDirectory = `${old.server.directory}/fork`;
  const words = ['cluster', 'fork', old.server.flags['dataDirectory'] ?? '', '--into', dataDirectory];
  expect(await old.run([...words, '--name', 'new', '--drop-snapshot'])).toMatchObject({ code: 0 });
  await old.server.start();
  await old.server.ready();
  const fork = await undoScene({ flags: { dataDirectory, peerPort: forkPort, name: 'new' }, target: old.archive });
  // The parent is so far ahead that the fork's next events have positions that the parent has used.
  await old.append('visits', 'x'.repeat(20));
  const letters = () => Promise.all(['deleted', 's', 't'].map(fork.lettersOf));
  return { old, fork, since, lineage, letters, extractOld: () => old.extract('--lineage', lineage) };
}

it("takes the parent's file, and keeps the erasures of both lineages", async () => {
  const { old, fork, letters, extractOld } = await forked();
  await old.client.eraseEvents('deleted', [0], ASKED);
  await old.client.eraseEvents('s', [3], ASKED);
  await fork.client.eraseEvents('deleted', [2], { reason: 'in the fork' });
  await fork.client.setStreamMetadata('t', { maxCount: 1 });
  const { stdout: file } = await extractOld();
  const { code, stderr } = await fork.rebuild(file);
  expect([code, stderr]).toEqual([0, expect.stringContaining('"in the fork"')]);
  expect(await letters()).toEqual(['-b-d', 'abc-', 'abcd']);
  expect((await fork.rebuild(file)).stdout).toContain('3 streams are already complete');
});

it('names a way out for a stream that got events in only one lineage', async () => {
  const { old, fork, letters, extractOld } = await forked();
  await old.append('s', 'e');
  for (const stream of 'st') await fork.append(stream, 'f');
  const { code, stderr } = await fork.rebuild((await extractOld()).stdout);
  expect(code).toBe(9);
  expect(stderr.match(/(?<=stream ").(?=" has changed since the restore or fork.*--as)/g)).toEqual(['s', 't']);
  expect(await letters()).toEqual(['abcd', 'cdf', 'cdf']);
});

it("keeps the parent's later erasures in an extract of the fork's own archive", async () => {
  const { old, fork, since, letters, extractOld } = await forked();
  await old.append('t', 'e');
  await old.client.eraseEvents('t', [0, 4], { reason: 'in the parent' });
  await extractOld();
  await fork.append('t', 'f');
  const read = fork.client.readStream('t');
  await read.toArray();
  const { stdout, stderr } = await fork.extractSince(since, '--lineage', read.store?.lineage ?? '');
  expect(stderr).toContain('"in the parent"');
  expect(stderr).toContain("before this store's fork, extract them with --lineage");
  await fork.rebuild(stdout);
  expect(await letters()).toEqual(['abcd', 'abcd', '-bcdf']);
});

it("keeps the fork's erasures in a stream of the parent that gets another name", async () => {
  const { old, fork, lineage, extractOld } = await forked();
  await fork.append('s', 'e');
  await fork.client.eraseEvents('s', [1, 4], { reason: 'in the fork' });
  await old.append('s', 'f');
  await extractOld();
  const { stdout, stderr } = await fork.extractSince(0, 's', '--as', 'other', '--lineage', lineage);
  expect(stderr).toContain('"in the fork"');
  await fork.run(['import', '-'], stdout);
  expect(await fork.lettersOf('other')).toBe('a-cdf');
});
