// An export of a store whose metadata changes meanwhile, or whose revisions an import would change.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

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

it('applies erasures when it resumes with a filter, and says that deleted events stay', async () => {
  const source = await serviceOfTest();
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const [client, file] = [source.client(), join(path, 'file')];
  for (const name of ['kept', 'deleted', 'erased']) await client.append(name, [{ type: 't', data: `secret-${name}` }]);
  const resume = (): Promise<string> => graveyar(source, 'export', file, '--text', 'secret', '--resume');
  await resume();
  await client.deleteStream('deleted');
  await client.eraseStream('erased', { reason: 'asked' });
  const notes = await resume();
  expect(readFileSync(file, 'utf8').match(/secret-\w+/g)).toEqual(['secret-kept', 'secret-deleted']);
  expect(notes).toContain('events that were deleted since');
});

it('says that an import may misdirect links, if the file has any', async () => {
  const source = await serviceOfTest();
  const client = source.client();
  await client.append('s', [{ type: 't' }, { type: 't' }]);
  await client.setStreamMetadata('s', { truncateBefore: 1 });
  expect(await graveyar(source, 'export', '-')).not.toContain('links');
  await client.append('list', [{ type: '$>', data: Buffer.from('1@s') }]);
  expect(await graveyar(source, 'export', '-')).toContain('leads to another event');
});
