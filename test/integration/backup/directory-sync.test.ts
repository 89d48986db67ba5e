// A directory target on a file system that cannot sync directories, as some SMB mounts cannot.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import type { FileAnswer } from '../../../src/backup/targets/file-process-main.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const MAIN = new URL('../../../src/backup/targets/file-process-main.ts', import.meta.url);

it.each([
  ['EINVAL', undefined],
  ['EIO', 'EIO'],
])('answers a directory sync that fails with %s with the error %s', async (code, reported) => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const refusal = `import fs from 'node:fs/promises';
    const { open } = fs;
    fs.open = async (path) => Object.assign(await open(path), { sync: () => Promise.reject({ code: '${code}' }) });`;
  const child = fork(MAIN, { execArgv: ['--import', `data:text/javascript,${encodeURIComponent(refusal)}`] });
  onTestFinished(() => void child.kill('SIGKILL'));
  child.send({ id: 1, name: 'write', args: [`${path}/records/file`, 'content'] });
  const [answer] = (await once(child, 'message')) as [FileAnswer];
  expect(answer.error?.code).toBe(reported);
});
