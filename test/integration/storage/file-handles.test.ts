// Node ends the process if it collects a file handle that is still open.
import { execFileSync } from 'node:child_process';
import { globSync, readlinkSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { invalidArgument } from '../../../src/domain/validate/validate-text.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

async function newFile(): Promise<string> {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  return join(realpathSync(path), 'file');
}

function isOpen(file: string): boolean {
  return globSync('/proc/self/fd/*').some((link) => {
    try {
      return readlinkSync(link) === file;
    } catch {
      // The descriptor was closed after the listing.
      return false;
    }
  });
}

it('a lock that nobody releases lasts until the process ends', async () => {
  const module = import.meta.resolve('../../../src/storage/files/directory/file-lock.ts');
  const script = `
    const { lockFile } = await import(${JSON.stringify(module)});
    await lockFile(process.argv[1]).then(() => undefined);
    await gc({ type: 'major', execution: 'async' });
    console.log(await lockFile(process.argv[1]).catch(({ code }) => code));`;
  const flags = ['--expose-gc', '--input-type=module', '--eval', script];
  expect(execFileSync(process.execPath, [...flags, await newFile()], { encoding: 'utf8' })).toBe('STORAGE_LOCKED\n');
});

it.runIf(process.platform === 'linux')('an export that fails closes its file', async () => {
  const [file, service] = [await newFile(), await serviceOfTest()];
  await service.client().append('s', [{ type: 't' }]);
  const readAll = service.pipeline.readAll.bind(service.pipeline);
  service.pipeline.readAll = async function* (...read) {
    if (isOpen(file)) throw invalidArgument('from', 'is refused while the file is open');
    yield* readAll(...read);
  };
  const { code, stderr } = await runInProcess(['export', file, '--address', service.address]);
  expect([code === 0, stderr]).toEqual([false, expect.stringContaining('is refused while the file is open')]);
  await expect.poll(() => isOpen(file), { timeout: 10_000 }).toBe(false);
});
