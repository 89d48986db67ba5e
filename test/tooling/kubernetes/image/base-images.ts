/**
 * Builds the two images that the Dockerfile starts from: a minimal Debian, and the same with Node
 * and npm. Debian comes from the mirror of this machine's apt, through debootstrap; Node and
 * npm from this machine. They are built once, and their names contain the versions.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defined } from '../../../../src/lib/assert.ts';
import type { Buildah } from './buildah.ts';
import { runCommand } from './buildah.ts';
import { machineNpm } from './machine-settings.ts';

export interface BaseImages {
  /** Debian with glibc, libstdc++ and a shell, in place of the official slim image. */
  readonly base: string;
  /** The same with Node, npm and apt, in place of the official slim image of Node. */
  readonly build: string;
}

const SUITE = 'bookworm';
/** Increase it with every change of this file that affects the images. */
const VERSION = 2;
/** Folders that an image does not need. */
const LEFT_OUT = [
  'usr/share/doc',
  'usr/share/man',
  'usr/share/info',
  'usr/share/locale',
  'var/cache/apt',
  'var/lib/apt/lists',
];

/** The names of the images. Builds them if necessary, which takes minutes and is logged. */
export async function baseImages(buildah: Buildah): Promise<BaseImages> {
  const npm = machineNpm();
  const base = `localhost/graveyar-base:${SUITE}-${VERSION}`;
  const build = `localhost/graveyar-build:${SUITE}-${VERSION}-node-${process.versions.node}-npm-${versionOf(npm)}`;
  if (!(await buildah.has(base))) await inScratch((folder) => makeDebian(buildah, base, folder));
  if (!(await buildah.has(build))) await inScratch((folder) => addNode(buildah, { base, build }, npm, folder));
  return { base, build };
}

async function makeDebian(buildah: Buildah, image: string, scratch: string): Promise<void> {
  console.log('building the base image with debootstrap; this takes minutes, but only the first time');
  const folder = join(scratch, 'debian');
  const options = ['--variant=minbase', '--include=ca-certificates'];
  // The files need not survive a crash, so dpkg does not sync them.
  const hurried = { DPKG_FORCE: 'unsafe-io,downgrade,security-mac' };
  await runCommand('/usr/sbin/debootstrap', [...options, SUITE, folder, mirror()], hurried);
  for (const left of LEFT_OUT) {
    for (const entry of readdirSync(join(folder, left))) rmSync(join(folder, left, entry), { recursive: true });
  }
  await buildah.layer(image, null, folder);
}

async function addNode(buildah: Buildah, { base, build }: BaseImages, npm: string, scratch: string): Promise<void> {
  const local = join(scratch, 'usr', 'local');
  mkdirSync(join(local, 'bin'), { recursive: true });
  cpSync(process.execPath, join(local, 'bin', 'node'));
  // Node needs this library. The base must lack it, as the official one does.
  const libatomic = execFileSync('dpkg', ['--listfiles', 'libatomic1'], { encoding: 'utf8' }).match(/.*\.so\.1$/m)?.[0];
  cpSync(defined(libatomic, 'libatomic'), join(scratch, 'usr', 'lib', 'libatomic.so.1'), { dereference: true });
  cpSync(npm, join(local, 'lib', 'node_modules', 'npm'), { recursive: true });
  symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', join(local, 'bin', 'npm'));
  await buildah.layer(build, base, scratch);
}

/** The mirror from which this machine's apt gets the suite. */
function mirror(): string {
  const { stdout } = spawnSync('apt-get', ['indextargets', '--format', '$(REPO_URI) $(RELEASE) $(COMPONENT)'], {
    encoding: 'utf8',
  });
  const found = stdout.split('\n').find((line) => line.endsWith(` ${SUITE} main`));
  const address = found?.split(' ', 1)[0];
  if (address === undefined) throw new Error(`building the image needs an apt that knows a mirror of Debian ${SUITE}`);
  return address;
}

function versionOf(folder: string): string {
  return (JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as { version: string }).version;
}

async function inScratch(make: (folder: string) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'graveyar-image-'));
  try {
    await make(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
