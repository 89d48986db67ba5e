/**
 * Debian's Prometheus and promtool, unpacked into the cache once. Installs nothing.
 */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { cacheDirectory, createOnce } from './kubernetes/go-programs.ts';

const DOWNLOAD_MILLIS = 10 * 60_000;

/** The folder with the programs `prometheus` and `promtool`. */
export async function prometheusPrograms(): Promise<string> {
  const target = join(cacheDirectory(), 'debian-prometheus');
  await createOnce(target, async () => {
    const cwd = `${target}.partial`;
    const run = (program: string, ...args: string[]): Promise<unknown> =>
      promisify(execFile)(program, args, { cwd, timeout: DOWNLOAD_MILLIS });
    const download = (): Promise<unknown> => run('apt-get', 'download', 'prometheus');
    rmSync(cwd, { recursive: true, force: true });
    mkdirSync(cwd);
    // A new machine has no lists of packages yet.
    await download().catch(() => run('apt-get', 'update').then(download));
    await run('dpkg-deb', '--extract', ...readdirSync(cwd), 'prometheus');
    // After Debian 12, it has a package of its own.
    if (!existsSync(join(cwd, 'prometheus/usr/bin/promtool'))) {
      await run('apt-get', 'download', 'promtool');
      await run(
        'dpkg-deb',
        '--extract',
        ...readdirSync(cwd).filter((name) => name.startsWith('promtool')),
        'prometheus',
      );
    }
    renameSync(cwd, target);
  });
  return join(target, 'prometheus/usr/bin');
}
