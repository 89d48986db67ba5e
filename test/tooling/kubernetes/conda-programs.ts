/**
 * Downloads prebuilt programs from conda-forge with micromamba, once per version, into the cache.
 * A download is complete only when its folder has its final name.
 */
import { execFile } from 'node:child_process';
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { cacheDirectory, createOnce } from './go-programs.ts';
import { CONDA_VERSIONS } from './versions.ts';

const DOWNLOAD_MILLIS = 20 * 60_000;

/** The folder with the programs of a package. Downloads it if necessary. */
export async function condaPrograms(name: keyof typeof CONDA_VERSIONS): Promise<string> {
  const version = CONDA_VERSIONS[name];
  const target = join(cacheDirectory(), `conda-${name}-${version}`);
  await createOnce(target, async () => {
    const partial = `${target}.partial`;
    rmSync(partial, { recursive: true, force: true });
    console.log(`downloading ${name} ${version} into ${target}, once`);
    const args = ['create', '--yes', '--quiet', '--prefix', partial, '--channel', 'conda-forge', `${name}==${version}`];
    await promisify(execFile)('micromamba', args, { timeout: DOWNLOAD_MILLIS });
    renameSync(partial, target);
  });
  return join(target, 'bin');
}
