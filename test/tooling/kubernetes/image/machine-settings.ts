/**
 * The settings of this machine that a build in a container needs to reach registries: npm's
 * settings and cache, apt's settings, and trusted certificates. They are mounted during the build,
 * so neither an image nor the Dockerfile contains them.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The `--volume` flags of a build. `scratch` is a folder that must exist until the build ends. */
export function machineVolumes(scratch: string): readonly string[] {
  const apt = join(scratch, 'apt.conf');
  writeFileSync(apt, aptSettings());
  const mounts: readonly (readonly [string, string])[] = [
    [npmSetting('userconfig'), '/root/.npmrc:ro'],
    [npmSetting('globalconfig'), '/usr/local/etc/npmrc:ro'],
    [npmSetting('cache'), '/root/.npm:rw'],
    ['/etc/ssl/certs', '/etc/ssl/certs:ro'],
    [apt, '/etc/apt/apt.conf.d/99machine:ro'],
  ];
  return mounts.flatMap(([path, target]) => (existsSync(path) ? ['--volume', `${path}:${target}`] : []));
}

/** The folder of this machine's npm. */
export function machineNpm(): string {
  const folder = join(askNpm(['root', '--global']), 'npm');
  if (!existsSync(folder)) throw new Error(`building the image needs npm, which is not in ${folder}`);
  return folder;
}

function npmSetting(name: string): string {
  return askNpm(['config', 'get', name]);
}

function askNpm(args: readonly string[]): string {
  const { stdout, error } = spawnSync('npm', args, { encoding: 'utf8' });
  if (error !== undefined) throw new Error('building the image needs npm', { cause: error });
  return stdout.trim();
}

/**
 * The settings with which apt reaches its servers. Excludes hooks, whose programs are not in the
 * image.
 */
function aptSettings(): string {
  const { stdout } = spawnSync('apt-config', ['dump', '--format', '%F "%v";%n', 'Acquire'], { encoding: 'utf8' });
  return stdout
    .split('\n')
    .filter((line) => /^Acquire::(https?|ftp|Retries)/i.test(line))
    .map((line) => `${line}\n`)
    .join('');
}
