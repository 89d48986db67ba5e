/**
 * Gives a packed package what its page on npm needs: a README, and the repository that built it.
 * npm accepts a provenance only from that repository. The checkout stays as it is.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { readText } from './checkout.ts';
import type { Manifest } from './checkout.ts';

const STEP_MILLIS = 10 * 60_000;

/** Replaces the tarball. `repository` is like `https://github.com/OWNER/REPOSITORY`. */
export function describePackage(tarball: string, repository: string): void {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'graveyar-package-'));
  const scratch = folder.path;
  const options = { cwd: scratch, timeout: STEP_MILLIS };
  execFileSync('tar', ['-xzf', tarball, '--strip-components=1'], options);
  const manifest = JSON.parse(readFileSync(join(scratch, 'package.json'), 'utf8')) as Manifest;
  // The scripts need a checkout, and packing would run one of them.
  const described = { ...manifest, scripts: undefined, repository: { type: 'git', url: `git+${repository}.git` } };
  writeFileSync(join(scratch, 'package.json'), `${JSON.stringify(described, null, 2)}\n`);
  const readme = readText('src/build/readmes', `${manifest.name.replace('_', '-')}.md`);
  writeFileSync(join(scratch, 'README.md'), readme.replaceAll('../../..', `${repository}/blob/v${manifest.version}`));
  execFileSync('npm', ['pack', '--loglevel=warn', '--pack-destination', dirname(tarball)], options);
}
