// An export of a store that changes meanwhile, or before the export is resumed.
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { StreamMetadata } from '../../../../src/client/index.ts';
import { systemClock } from '../../../../src/lib/clock.ts';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import { ASKED_MAX } from '../../../../src/tools/import-export/expired-events.ts';
import type { GrpcService } from '../../../support/grpc/grpc-service.ts';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';
import { startSecured } from '../../../support/security/secured-service.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';
import { forkedService } from '../../../support/store/forked-service.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

async function graveyar({ address }: GrpcService, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runInProcess([...args, '--address', address]);
  expect(code, stderr).toBe(0);
  return stdout + stderr;
}

it.each([
  ['replaced', 1],
  ['replaced again while the change is read', 2],
  ['tombstoned', 1],
])('carries the ACL of a stream that is %s, and can be resumed', async (change, times) => {
  const store = await MemoryStore.open();
  const pipeline = createPipeline(store);
  onTestFinished(() => pipeline.stop().then(() => store.close()));
  const [source, target] = [await serviceOfTest({ pipeline }), await serviceOfTest()];
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const [client, file, whole] = [source.client(), join(path, 'file'), join(path, 'whole')];
  const metadata = { acl: { read: ['ann'] } };
  await client.append('other', [{ type: 't' }]);
  await client.setStreamMetadata('s', change === 'tombstoned' ? metadata : { acl: { read: ['bob'] } });

  const readAll = pipeline.readAll.bind(pipeline);
  let changes = 0;
  pipeline.loadAll = () => Promise.resolve(null);
  pipeline.readAll = async function* (read, ...rest) {
    if (read.direction === 'forwards' && changes++ < times) {
      await client.append('later', [{ type: 't' }]);
      if (change === 'tombstoned') await client.deleteStream('s', { tombstone: true });
      else await client.setStreamMetadata('s', metadata);
    }
    yield* readAll(read, ...rest);
  };
  expect(await graveyar(source, 'export', file)).toMatch(/^exported 1 event in .*\n.*changed during the export.*"s"/);
  expect(await graveyar(target, 'import', file)).toMatch(/^imported 1 event in /);
  expect((await target.client().streamMetadata('s')).metadata).toEqual(metadata);

  await graveyar(source, 'export', file, '--resume');
  await graveyar(source, 'export', whole);
  expect(readFileSync(file, 'utf8')).toBe(readFileSync(whole, 'utf8'));
});

it.each([{}, { maxCount: 9 }])('drops erased custom metadata beside %j when it is resumed', async (rules) => {
  const source = await serviceOfTest();
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const [client, file, whole] = [source.client(), join(path, 'file'), join(path, 'whole')];
  await client.setStreamMetadata('s', { ...rules, custom: { name: 'Annabel' } });
  await client.append('s', [{ type: 't' }]);
  await graveyar(source, 'export', file);
  await client.eraseEvents('s', 'all', { reason: 'asked' });
  await graveyar(source, 'export', file, '--resume');
  await graveyar(source, 'export', whole);
  expect(readFileSync(file, 'utf8')).toBe(readFileSync(whole, 'utf8'));
});

/** A store with secrets in four streams, and the export of a user with this role. */
async function exporter(role: string) {
  const source = await startSecured();
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const [admin, file] = [source.as(), join(path, 'file')];
  await admin.access.setRole('nightly', [{ actions: ['backup'], streams: '*' }]);
  await admin.access.setUser('ann', { password: 'password1', roles: [role] });
  for (const name of ['kept', 'deleted', 'tombstoned', 'erased']) {
    await admin.append(name, [{ type: 't', data: `secret-${name}` }]);
  }
  const attempt = (...flags: string[]) => {
    const args = ['export', file, '--resume', '--address', source.address, '--username', 'ann', ...flags];
    return runInProcess(args, [], { GRAVEYAR_PASSWORD: 'password1' });
  };
  const resume = async (...flags: string[]): Promise<string> => {
    const { code, stderr } = await attempt(...flags);
    expect(code, stderr).toBe(0);
    return stderr;
  };
  const removeAll = async (): Promise<void> => {
    await admin.deleteStream('deleted');
    await admin.deleteStream('tombstoned', { tombstone: true });
    await admin.eraseEvents('erased', 'all', { reason: 'asked' });
  };
  return {
    admin,
    path,
    file,
    attempt,
    resume,
    removeAll,
    secrets: () => readFileSync(file, 'utf8').match(/(?<=secret-)\w+/g),
  };
}

it.each([
  ['admin', ['--text', 'secret']],
  ['nightly', []],
  ['reader', ['--partial']],
  ['reader', ['--type', 't']],
])('applies erasures and deletions when a user with the role %s resumes with %j', async (role, flags) => {
  const { resume, removeAll, secrets } = await exporter(role);
  await resume(...flags);
  await removeAll();
  expect(await resume(...flags)).not.toContain('warning');
  expect(secrets()).toEqual(['kept']);
});

it.each([true, false])('keeps deleted events on request (%s), or in the file of an earlier release', async (asks) => {
  const { resume, removeAll, secrets, path } = await exporter('reader');
  await resume('--type', 't');
  if (!asks) rmSync(join(path, '.file.export'), { force: true });
  await removeAll();
  for (let run = 0; run < 2; run++) {
    const said = await resume('--type', 't', ...(asks ? ['--keep-deleted'] : []));
    expect(said.includes('keeps 2 deleted events')).toBe(!asks);
    expect(secrets()).toEqual(['kept', 'deleted', 'tombstoned']);
  }
});

it('names a stream that the user may no longer read, and applies its erasure when the right is back', async () => {
  const { admin, resume, removeAll, secrets } = await exporter('reader');
  await resume('--partial');
  await admin.setStreamMetadata('erased', { acl: { read: [] } });
  await removeAll();
  await admin.append('kept', [{ type: 't' }]);
  expect(await resume('--partial')).toMatch(/may no longer read.*"erased"/);
  await admin.setStreamMetadata('erased', { acl: {} });
  await resume('--partial');
  expect(secrets()).toEqual(['kept']);
});

it.each([
  ['--type t --type u', '--type u --type t', false],
  ['--type t', '--type u', true],
  ['--type t', '--from 0', true],
  ['--from 0', '--type t', true],
])('resumes %s with %s only if the filters are the same', async (first, second, differ) => {
  const { attempt, resume, file } = await exporter('admin');
  await resume(...first.split(' '));
  const before = readFileSync(file, 'utf8');
  const { code, stderr } = await attempt(...second.split(' '));
  expect([code, stderr.includes('other filters')]).toEqual([differ ? 2 : 0, differ]);
  expect(readFileSync(file, 'utf8')).toBe(before);
});

const EVENT = { type: 't' };

/** For each event of the file: the readers that the lines before it give its stream. */
function readersIn(file: string): string[] {
  const readers = new Map<string, unknown>();
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n');
  return lines.flatMap((line) => {
    const { stream, streamMetadata } = JSON.parse(line) as { stream: string; streamMetadata?: StreamMetadata };
    if (streamMetadata !== undefined) readers.set(stream, streamMetadata.acl?.read);
    return streamMetadata === undefined && stream.startsWith('x-')
      ? `${stream} ${JSON.stringify(readers.get(stream))}`
      : [];
  });
}

it.each([
  ['admin', []],
  ['admin', ['--from', '1']],
  ['nightly', ['--stream-prefix', 'x-']],
  ['reader', ['--partial']],
  ['reader', ['--type', 't']],
])('writes the current ACL before the events, for the role %s with %j', async (role, flags) => {
  const { admin, file, resume } = await exporter(role);
  const restrict = (stream: string, ...read: string[]) => admin.setStreamMetadata(stream, { acl: { read } });
  await restrict('x-early', 'ann');
  for (const stream of ['x-early', 'x-late', 'x-open']) await admin.append(stream, [EVENT]);
  await restrict('x-late', 'ann', 'bob');
  await resume(...flags);
  expect(readersIn(file)).toEqual(['x-early ["ann"]', 'x-late ["ann","bob"]', 'x-open undefined']);
  const changes = [
    () => admin.append('x-late', [EVENT]),
    () => Promise.all([restrict('x-late', 'ann'), restrict('x-open', 'ann')]),
    () => admin.setStreamMetadata('x-early', { acl: {}, truncateBefore: 1 }),
  ];
  for (const change of changes) {
    await change();
    await resume(...flags);
    const resumed = readFileSync(file, 'utf8');
    rmSync(file);
    await resume(...flags);
    expect(resumed).toBe(readFileSync(file, 'utf8'));
  }
  expect(readersIn(file)).toEqual(['x-late ["ann"]', 'x-open ["ann"]', 'x-late ["ann"]']);
});

it('closes a stream whose ACL the user may not read', async () => {
  const { admin, file, resume } = await exporter('reader');
  await admin.setStreamMetadata('x-1', { acl: { read: ['ann'], metadataRead: [] } });
  await admin.append('x-1', [EVENT]);
  expect(await resume('--partial')).toMatch(/only administrators can access.*"x-1"/);
  expect(readersIn(file)).toEqual(['x-1 []']);
});

it.each([ASKED_MAX, ASKED_MAX + 1])('carries the ACLs of a filtered export of %i streams', async (count) => {
  const [source, target, file] = [await forkedService(), await serviceOfTest(), await newFile()];
  const [client, acl, last] = [source.client(), { read: ['ann'], write: [] }, `x-${count - 1}`];
  await Promise.all(Array.from({ length: count }, (_, n) => client.append(`x-${n}`, [EVENT])));
  for (const stream of ['x-0', last, 'other']) await client.setStreamMetadata(stream, { maxCount: 1, acl });
  await graveyar(source, 'export', file, '--stream-prefix', 'x-');
  expect(readFileSync(file, 'utf8').match(/streamMetadata/g)).toHaveLength(2);
  await graveyar(target, 'import', file);
  expect((await target.client().streamMetadata(last)).metadata).toEqual({ acl });
});

async function newFile(): Promise<string> {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  return join(path, 'file');
}

it('starts over after a restore that has kept the exported events, and has undone a deletion', async () => {
  const [source, file] = [await forkedService(), await newFile()];
  for (const stream of ['early', 'deleted', 'kept']) await source.client().append(stream, [EVENT]);
  await source.client().deleteStream('deleted');
  await graveyar(source, 'export', file, '--from', '1');
  const restored = await forkedService(source, 3);
  await restored.client().append('new', [EVENT]);
  const fresh = await graveyar(restored, 'export', `${file}.fresh`, '--from', '1');
  expect(fresh).toContain('exported 3 events');
  expect(await graveyar(restored, 'export', file, '--resume')).toContain('exported 3 events');
  expect(await graveyar(restored, 'export', file, '--resume')).toContain('exported 0 events');
  expect(readFileSync(file, 'utf8')).toBe(readFileSync(`${file}.fresh`, 'utf8'));
  expect(await runInProcess(['export', file, '--resume', '--address', source.address])).toMatchObject({ code: 9 });
});

it.each([
  ['has', 0],
  ['has', 5],
  ['has lost', 0],
  ['has lost', 5],
])('refuses a restore that has lost the last line, if the file %s its identity: %i new events', async (has, count) => {
  const [source, file] = [await forkedService(), await newFile()];
  for (let i = 0; i < 3; i++) await source.client().append('s', [EVENT]);
  await graveyar(source, 'export', file, '--stream', 's');
  if (has !== 'has') rmSync(file.replace(/file$/, '.file.export'));
  const before = readFileSync(file, 'utf8');
  const restored = await forkedService(source, 1);
  // No readable event has the position of the last line.
  await restored.client().append('gone', [EVENT]);
  await restored.client().deleteStream('gone');
  for (let i = 0; i < count; i++) await restored.client().append('s', [EVENT]);
  const { code, stderr } = await runInProcess([
    'export',
    file,
    '--resume',
    '--stream',
    's',
    '--address',
    restored.address,
  ]);
  expect([code, stderr]).toEqual([9, expect.stringContaining('restore')]);
  expect(readFileSync(file, 'utf8')).toBe(before);
});

it.each([
  ['admin', []],
  ['nightly', ['--stream-prefix', 'x-']],
  ['reader', ['--partial']],
  ['reader', ['--stream', 'x-links']],
])('drops expired events when a user with the role %s resumes with %j', async (role, flags) => {
  const { admin, file, resume } = await exporter(role);
  const limits = { count: { maxCount: 2 }, age: { maxAgeSeconds: 100 }, lifted: { maxAgeSeconds: 100 } };
  for (const [name, limit] of Object.entries({ ...limits, young: { maxAgeSeconds: 1000 }, full: { maxCount: 2 } })) {
    await admin.setStreamMetadata(`x-${name}`, limit);
    await admin.append(`x-${name}`, [EVENT, EVENT]);
    await admin.append('x-links', [{ type: '$>', data: `0@x-${name}` }]);
  }
  await resume(...flags);
  const now = systemClock.nowMicros.bind(systemClock);
  const later = vi.spyOn(systemClock, 'nowMicros').mockImplementation(() => now() + 200e6);
  onTestFinished(() => later.mockRestore());
  await admin.append('x-count', [EVENT]);
  await admin.setStreamMetadata('x-lifted', {});
  const lines = (): number => readFileSync(file, 'utf8').split('\n').length;
  const before = lines();
  await resume(...flags, '--keep-deleted');
  expect(lines()).toBeGreaterThanOrEqual(before);
  await resume(...flags);
  const resumed = readFileSync(file, 'utf8');
  rmSync(file);
  await resume(...flags);
  expect(resumed).toBe(readFileSync(file, 'utf8'));
  expect(resumed.match(/"linkTarget":null/g)).toHaveLength(3);
});

it.each([
  ['--tag', 'ann'],
  ['--text', 'secret'],
])('drops an erased event that only its content had selected: %s', async (...flags) => {
  const { admin, file, resume } = await exporter('admin');
  await admin.append('s', [{ type: 't', data: 'secret', tags: ['ann'] }]);
  await resume(...flags);
  await admin.eraseEvents('s', 'all', { reason: 'asked' });
  await resume(...flags);
  expect(readFileSync(file, 'utf8')).not.toContain('"stream":"s"');
});

it('resumes after a last line of metadata that a restore has written, and that is replaced', async () => {
  const [source, file] = [await forkedService(), await newFile()];
  await source.client().append('s', [EVENT]);
  const restored = await forkedService(source, 1);
  // A restore gives the ACLs that it keeps the time of the last restored event.
  await restored.client().setStreamMetadata('s', { acl: { read: ['ann'] } }, { backdated: true });
  await graveyar(restored, 'export', file);
  await restored.client().setStreamMetadata('s', { acl: { read: ['ben'] } });
  await graveyar(restored, 'export', file, '--resume');
  expect(readFileSync(file, 'utf8')).toContain('"ben"');
});

it.each([ASKED_MAX, ASKED_MAX + 1])('drops expired events from an export of %i streams', async (count) => {
  const [source, file] = [await forkedService(), await newFile()];
  const client = source.client();
  await client.setStreamMetadata('s-0', { maxCount: 1 });
  await Promise.all(Array.from({ length: count }, (_, n) => client.append(`s-${n}`, [EVENT])));
  await graveyar(source, 'export', file);
  await client.append('s-0', [EVENT]);
  await graveyar(source, 'export', file, '--resume');
  await graveyar(source, 'export', `${file}.fresh`);
  expect(readFileSync(file, 'utf8')).toBe(readFileSync(`${file}.fresh`, 'utf8'));
});
