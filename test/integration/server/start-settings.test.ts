// A server has the settings that only a new process can get, however it was started.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { availableMemory, planMemory } from '../../../src/server/resources/memory-plan.ts';
import { ALLOCATOR_SETTINGS } from '../../../src/server/resources/start-settings.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../../tooling/source-tree.ts';

const MiB = 1024 * 1024;
const SETTINGS = Object.entries(ALLOCATOR_SETTINGS).map(([name, value]) => `${name}=${value}`);

/** Runs a server, and returns how its process was started last. `nodeFlags`: of the first start. */
async function lastStart(
  flags: readonly string[],
  nodeFlags = '',
  variables = '',
): Promise<{ memory: string[]; environment: string[] }> {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const wrapper = ['sh', '-c', `node=$1; shift; exec env ${variables} "$node" ${nodeFlags} "$@"`, 'sh'];
  const server = await startServerProcess({ dataDirectory: path, flags, wrapper });
  const [memory = [], environment = []] = ['cmdline', 'environ'].map((file) =>
    readFileSync(`/proc/${server.pid}/${file}`, 'utf8')
      .split('\0')
      .filter((one) => /semi|^MALLOC_|^UV_THREAD/.test(one)),
  );
  expect(await server.stop()).toEqual({ code: 0, signal: null });
  return { memory, environment: environment.sort() };
}

describe.runIf(process.platform === 'linux')('a server', () => {
  it('has a young generation that fits the memory', async () => {
    const semiSpace = planMemory(availableMemory()).semiSpace / MiB;
    expect((await lastStart([])).memory).toEqual([`--min-semi-space-size=${semiSpace}`]);
  });

  it('with a memory limit has the settings of the allocator, and a smaller young generation', async () => {
    const expected = {
      memory: ['--min-semi-space-size=8'],
      environment: [...SETTINGS.sort(), 'UV_THREADPOOL_SIZE=24'],
    };
    expect(await lastStart(['--memory-limit', '512MiB'])).toEqual(expected);
  });

  it('keeps the young generation and the threads that its user has chosen', async () => {
    const { memory, environment } = await lastStart(
      ['--memory-limit', '512MiB'],
      '--max-semi-space-size=3',
      'UV_THREADPOOL_SIZE=2',
    );
    expect([memory, environment.at(-1)]).toEqual([['--max-semi-space-size=3'], 'UV_THREADPOOL_SIZE=2']);
  });
});

it('the image has the same settings of the allocator', () => {
  const dockerfile = readFileSync(join(ROOT, 'Dockerfile'), 'utf8');
  expect(dockerfile.match(/MALLOC_\w+=\w+/gu)?.sort()).toEqual(SETTINGS.sort());
});
