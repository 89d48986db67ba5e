/**
 * Builds the image of the server and the operator from the Dockerfile, into an archive for
 * `ctr images import`. Unchanged sources are not built again. As a program, it prints the path of
 * the archive.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { FileLock } from '../../../../src/storage/files/directory/file-lock.ts';
import { lockFile } from '../../../../src/storage/files/directory/file-lock.ts';
import { ROOT } from '../../source-tree.ts';
import { cacheDirectory } from '../go-programs.ts';
import { baseImages } from './base-images.ts';
import { Buildah, installBuilders } from './buildah.ts';
import { machineVolumes } from './machine-settings.ts';

/** An image in an archive. */
export interface BuiltImage {
  /** The path of a Docker archive, for `ctr -n k8s.io images import <archive>`. */
  readonly archive: string;
  /** The name of the image for pods. */
  readonly reference: string;
  /** The size of the uncompressed archive, which is that of the image on a node. */
  readonly bytes: number;
}

/**
 * The size limit of the image. It has 296 MB: Node 127, Debian 85, the rest ours. New versions of
 * Node and Debian may add a little.
 */
export const IMAGE_BYTES_MAX = 300e6;

const LOCK_MILLIS = 60 * 60_000;
const POLL_MILLIS = 200;

/**
 * Builds `graveyar-db:<tag>`. Each tag gives a different image with the same content, as tests of
 * upgrades need: only a label differs. A build takes minutes the first time, about ten seconds
 * after a change of the sources, and no time without one. Only one process builds at a time.
 */
export function buildImage(tag = 'test'): Promise<BuiltImage> {
  return buildOnce(tag, hashOfSources(), () => ROOT);
}

/** Builds `graveyar-db:<commit>` from the Dockerfile of a release, once. Returns its archive. */
export async function buildReleaseImage(commit: string): Promise<string> {
  const unpack = (scratch: string): string => {
    const [tar, sources] = [join(scratch, 'sources.tar'), join(scratch, 'sources')];
    mkdirSync(sources);
    execFileSync('git', ['archive', '--output', tar, commit], { cwd: ROOT });
    execFileSync('tar', ['-xf', tar, '-C', sources]);
    return sources;
  };
  return (await buildOnce(commit, 'release', unpack)).archive;
}

/** Returns the folder with the Dockerfile. It may use the folder `scratch`. */
type Sources = (scratch: string) => string;

async function buildOnce(tag: string, version: string, sources: Sources): Promise<BuiltImage> {
  const reference = `docker.io/library/graveyar-db:${tag}`;
  const directory = join(cacheDirectory(), 'image');
  const archive = join(directory, `graveyar-db-${tag}-${version}.tar`);
  const image = (): BuiltImage => ({ archive, reference, bytes: statSync(archive).size });
  if (existsSync(archive)) return image();
  installBuilders();
  mkdirSync(directory, { recursive: true });
  const lock = await waitForLock(join(directory, 'lock'));
  try {
    if (!existsSync(archive)) await build(directory, tag, archive, reference, sources);
  } finally {
    await lock.release();
  }
  return image();
}

async function build(
  directory: string,
  tag: string,
  archive: string,
  reference: string,
  sources: Sources,
): Promise<void> {
  console.log(`building the image ${reference}`);
  const started = performance.now();
  const scratch = mkdtempSync(join(tmpdir(), 'graveyar-build-'));
  const buildah = new Buildah(directory);
  try {
    const { base, build: builder } = await baseImages(buildah);
    await buildah.run([
      ...['build', '--isolation', 'chroot', '--pull-never', '--layers', '--format', 'docker'],
      ...['--build-arg', `BUILD_IMAGE=${builder}`, '--build-arg', `BASE_IMAGE=${base}`],
      ...['--label', `graveyar.dev/build=${tag}`],
      ...machineVolumes(scratch),
      ...['--tag', reference, sources(scratch)],
    ]);
    const partial = `${archive}.partial`;
    rmSync(partial, { force: true });
    await buildah.run(['push', '--quiet', reference, `docker-archive:${partial}:${reference}`]);
    for (const old of readdirSync(directory)) {
      if (old.startsWith(`graveyar-db-${tag}-`) && !old.endsWith('.partial')) rmSync(join(directory, old));
    }
    renameSync(partial, archive);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
  console.log(`built the image in ${((performance.now() - started) / 1000).toFixed(0)} s: ${archive}`);
}

/** A hash of everything that the image depends on, except the base images. */
function hashOfSources(): string {
  const files = globSync(
    [
      '{src,operator}/**/*.{ts,tsx,css,html,svg,json}',
      'package*.json',
      'tsconfig.json',
      'LICENSE',
      'Dockerfile',
      '.dockerignore',
    ],
    { cwd: ROOT },
  );
  const hash = createHash('sha256').update(process.version);
  for (const file of files.sort()) {
    hash
      .update(`${file}\0`)
      .update(readFileSync(join(ROOT, file)))
      .update('\0');
  }
  return hash.digest('hex').slice(0, 12);
}

async function waitForLock(path: string): Promise<FileLock> {
  const end = performance.now() + LOCK_MILLIS;
  for (let logged = false; ; logged = true) {
    try {
      return await lockFile(path);
    } catch (error) {
      if (performance.now() > end) throw error;
      if (!logged) console.log('waiting for another process that is building the image');
      await new Promise((resolve) => setTimeout(resolve, POLL_MILLIS));
    }
  }
}

if (import.meta.main) {
  const { archive, reference, bytes } = await buildImage(process.argv[2]);
  console.log(`${reference}\n${archive}\n${(bytes / 1e6).toFixed(0)} MB`);
}
