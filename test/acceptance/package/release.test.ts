// The folder that `npm run release` makes. The other files here install its two packages.
import { readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { BUILD } from '../../../src/lib/build-info.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { Helm } from '../../tooling/charts/helm.ts';
import { helmProgram } from '../../tooling/kubernetes/binaries.ts';
import { condaPrograms } from '../../tooling/kubernetes/conda-programs.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { copySources, releaseFiles, run, userShell } from './sources.ts';

const { version } = BUILD;
const scratch = await temporaryDirectory();
const shell = userShell(scratch.path);
let folder: string;

beforeAll(async () => {
  ({ folder } = await releaseFiles());
});
afterAll(scratch.remove);

it('has both packages, both charts, a manifest and a bill of materials, each with its checksum', async () => {
  const names = [
    `graveyar-client-${version}.tgz`,
    `graveyar-db-${version}.tgz`,
    `graveyar-db-operator-${version}.tgz`,
    `graveyar-db-operator-${version}.yaml`,
    `graveyar_db-${version}.cdx.json`,
    `graveyar_db-${version}.tgz`,
  ];
  expect(readdirSync(folder).sort()).toEqual(['SHA256SUMS', ...names]);
  expect(await run(folder, shell, 'sha256sum', '--check', 'SHA256SUMS')).toBe(
    names.map((name) => `${name}: OK\n`).join(''),
  );
});

it.each(['graveyar-db', 'graveyar-db-operator'])('has a chart %s that runs the image of its version', async (chart) => {
  const helm = await Helm.find();
  onTestFinished(() => helm.close());
  const objects = await helm.template(join(folder, `${chart}-${version}.tgz`));
  expect(JSON.stringify(objects)).toContain(`"graveyar_db:${version}"`);
});

it('lists installed and bundled libraries with their dependencies, and no tools', () => {
  const text = readFileSync(join(folder, `graveyar_db-${version}.cdx.json`), 'utf8');
  const names = (JSON.parse(text) as { components: { name: string }[] }).components.map(({ name }) => name);
  expect(names).toEqual(
    expect.arrayContaining(['rocksdb-native', 'protobufjs', '@kubernetes/client-node', 'js-yaml', 'preact']),
  );
  expect(names).not.toContain('vitest');
});

it('is refused before the build if a flag is wrong, Helm is missing, or the versions differ', async () => {
  const checkout = join(scratch.path, 'checkout');
  copySources(checkout);
  symlinkSync(join(ROOT, 'node_modules'), join(checkout, 'node_modules'));
  const release = (PATH: string, ...flags: string[]) =>
    run(checkout, { PATH }, process.execPath, 'src/build/release.ts', '--no-image', ...flags);
  await expect(release('', '--to', folder)).rejects.toThrow('is not empty');
  await expect(release('', '--registry', 'oci://images.example')).rejects.toThrow('no scheme');
  await expect(release('')).rejects.toThrow('needs helm');
  writeFileSync(join(checkout, 'package.json'), '{ "name": "graveyar_db", "version": "9.0.0", "type": "module" }');
  await expect(release(dirname(await helmProgram()))).rejects.toThrow('the version is not 9.0.0 in charts/');
});

it('publishes without a stored token, which npm accepts only with a second factor', () => {
  expect(readFileSync(join(ROOT, '.github/workflows/publish.yml'), 'utf8')).not.toContain('secrets.');
});

it('has workflows that actionlint accepts', async () => {
  const workflows = join(ROOT, '.github/workflows');
  const actionlint = join(await condaPrograms('actionlint'), 'actionlint');
  expect(await run(workflows, shell, actionlint, ...readdirSync(workflows))).toBe('');
});
