/**
 * `npm run release`: builds all files of a release into a folder, and publishes nothing. The
 * checksums are written last, so a folder without them is no release.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { hash, randomUUID } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Command } from 'commander';
import { BUILD, BUILD_VERSION, UNKNOWN } from '../lib/build-info.ts';
import { billOfMaterials } from './bill-of-materials.ts';
import { readText, ROOT } from './checkout.ts';
import { CLIENT_PACKAGE } from './client-package/entry-points.ts';
import { describePackage } from './describe-package.ts';
import { versionedFiles } from './versioned-files.ts';

const STEP_MILLIS = 60 * 60_000;
const PROBE_MILLIS = 30_000;
const OPERATOR = 'graveyar-db-operator';
const OPERATOR_NAMESPACE = 'graveyar-system';
/** A host with an optional port and path, as the name of an image begins. */
const REGISTRY = /^[a-z\d][-a-z\d.]*(:\d+)?(\/[a-z\d][-a-z\d._]*)*$/;
const REPOSITORY = /^https:\/\/[\w.:-]+(\/[\w.-]+){2,}(?<!\.git)$/;

const command: Command = new Command('npm run release --')
  .description('Build the packages, the charts, a manifest, the image, a bill of materials and their checksums.')
  .option('--to <folder>', 'an empty or new folder for the files', `release/${BUILD.version}`)
  .option('--registry <host/path>', 'where the release will be pushed; the charts then name the image there')
  .option('--repository <url>', 'where the sources are; the npm packages then name it, and link to its manual')
  .option('--platform <list>', 'the platforms of the OCI archive', 'linux/amd64,linux/arm64')
  .option('--no-image', 'do not build the image, even if Docker or Buildah is present')
  .argument('[flags...]', 'after a second "--": flags for the builder of the image, such as --build-arg')
  .parse();

function works(program: string, ...args: string[]): boolean {
  return spawnSync(program, args, { stdio: 'ignore', timeout: PROBE_MILLIS }).status === 0;
}

function run(program: string, ...args: string[]): void {
  console.log(`\n== ${program} ${args.join(' ')}`);
  const { status, error } = spawnSync(program, args, { cwd: ROOT, stdio: 'inherit', timeout: STEP_MILLIS });
  if (status !== 0)
    command.error(`the release is incomplete, because ${program} failed: ${error?.message ?? 'see above'}`);
}

function checkPreconditions(folder: string, registry: string | undefined, repository: string | undefined): void {
  if (repository !== undefined && !REPOSITORY.test(repository)) {
    command.error('--repository must be like https://github.com/OWNER/REPOSITORY, without ".git"');
  }
  if (registry !== undefined && !REGISTRY.test(registry)) {
    command.error(`--registry is "${registry}"; expected lower case and no scheme, as in registry.example.com/team`);
  }
  if (existsSync(folder) && readdirSync(folder).length > 0) {
    command.error(`${folder} is not empty; remove it, or name another folder with --to`);
  }
  if (!works('helm', 'version')) command.error('packaging the charts needs helm in the PATH');
  const outdated = versionedFiles().flatMap(([path, text]) => (readText(path) === text ? [] : [path]));
  if (outdated.length > 0) {
    command.error(`the version is not ${BUILD.version} in ${outdated.join(', ')}; run "npm run generate"`);
  }
}

/** Packages a copy of the chart, because `helm package` cannot set values. */
function packageChart(chart: string, folder: string, registry: string | undefined): void {
  const copy = join(folder, chart);
  cpSync(join(ROOT, 'charts', chart), copy, { recursive: true });
  const replace = (file: string, from: string, to: string): void =>
    writeFileSync(join(copy, file), readText('charts', chart, file).replace(from, to));
  if (registry !== undefined) {
    replace('values.yaml', 'repository: graveyar_db', `repository: ${registry}/graveyar_db`);
    const published = `oci://${registry}/charts/graveyar-db --version ${BUILD.version}`;
    replace('templates/NOTES.txt', 'charts/graveyar-db', published);
  }
  run('helm', 'package', copy, '--destination', folder);
  rmSync(copy, { recursive: true });
}

/** Renders the packaged chart of the operator, with its namespace, for `kubectl apply`. */
function writeManifest(folder: string): void {
  const stem = join(folder, `${OPERATOR}-${BUILD.version}`);
  const args = ['template', OPERATOR, `${stem}.tgz`, '--namespace', OPERATOR_NAMESPACE];
  const objects = execFileSync('helm', args, { encoding: 'utf8', timeout: STEP_MILLIS });
  const namespace = `apiVersion: v1\nkind: Namespace\nmetadata:\n  name: ${OPERATOR_NAMESPACE}\n`;
  writeFileSync(`${stem}.yaml`, namespace + objects);
}

/**
 * Writes the image to two files whose paths begin with `stem`. Docker's classic image store cannot
 * load an OCI archive, and its own format has room only for this machine's platform.
 */
function buildImage(stem: string, platforms: string): void {
  const name = `graveyar_db:${BUILD.version}`;
  const flags = ['--build-arg', `COMMIT=${BUILD.commit === UNKNOWN ? '' : BUILD.commit}`, ...command.args];
  if (works('docker', 'info')) {
    const build = ['buildx', 'build', '--tag', name, ...flags];
    run('docker', ...build, '--platform', platforms, '--output', `type=oci,dest=${stem}.oci.tar`, '.');
    run('docker', ...build, '--output', `type=docker,dest=${stem}.docker.tar`, '.');
  } else if (works('buildah', '--version')) {
    const output = (format: string): string => `${format}-archive:${stem}.${format}.tar:docker.io/library/${name}`;
    // Buildah would add to the list of an earlier build with the same name.
    const list = `localhost/graveyar_db:${randomUUID()}`;
    run('buildah', 'build', '--platform', platforms, '--manifest', list, ...flags, '.');
    run('buildah', 'manifest', 'push', '--all', '--rm', list, output('oci'));
    run('buildah', 'build', '--format', 'docker', '--tag', output('docker'), ...flags, '.');
  } else {
    console.log('\nThe release has no image, because neither a running Docker nor Buildah is present.');
  }
}

const { to, image, platform, registry, repository } = command.opts<{
  to: string;
  image: boolean;
  platform: string;
  repository?: string;
  registry?: string;
}>();
const folder = resolve(to);
checkPreconditions(folder, registry, repository);
mkdirSync(folder, { recursive: true });
// Packing the server runs the build, which also makes the client.
for (const source of ['.', './dist/client'])
  run('npm', 'pack', source, '--loglevel=warn', '--ignore-scripts=false', '--pack-destination', folder);
if (repository !== undefined) {
  for (const name of ['graveyar_db', CLIENT_PACKAGE])
    describePackage(join(folder, `${name}-${BUILD.version}.tgz`), repository);
}
for (const chart of ['graveyar-db', OPERATOR]) packageChart(chart, folder, registry);
writeManifest(folder);
if (image) buildImage(join(folder, `graveyar_db-${BUILD.version}`), platform);
writeFileSync(join(folder, `graveyar_db-${BUILD.version}.cdx.json`), billOfMaterials());
const checksums = readdirSync(folder)
  .sort()
  .map((name) => `${hash('sha256', readFileSync(join(folder, name)))}  ${name}\n`)
  .join('');
writeFileSync(join(folder, 'SHA256SUMS'), checksums);
console.log(`\nRelease ${BUILD_VERSION} is in ${folder}:\n${checksums}`);
