// The script `prepare`: builds `dist` whenever npm makes a package of this folder, which it also
// does to install from a git URL. It also gives a checkout a Node if npm could not. It is written
// in JavaScript, because it runs on the user's Node, before any dependency is installed.
import { execFileSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, realpathSync, rmSync, symlinkSync, unlinkSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';

const { npm_package_resolved: packedFrom, ...env } = process.env;

function npm(...args) {
  // Standard output belongs to `npm pack`.
  execFileSync('npm', [...args, '--global=false'], {
    env,
    stdio: ['ignore', 2, 2],
    shell: process.platform === 'win32',
  });
}

// npm lacks some versions of Node for macOS, and then leaves the optional package out silently.
const CHECKOUT_NODE = 'node_modules/.bin/node';
if (existsSync('node_modules/pinned-node') && !existsSync(CHECKOUT_NODE)) {
  const problem = `npm could not install the pinned Node for ${process.platform}-${process.arch}`;
  // This is the limit of src/cli/start/required-node.ts, which an older Node cannot import.
  if (process.versions.node.localeCompare('24.12', 'en', { numeric: true }) < 0) {
    console.error(`${problem}, and Node ${process.versions.node} is too old. Install Node 24.12 or later.`);
    process.exit(1);
  }
  console.error(`${problem}, so this checkout runs on your Node ${process.versions.node}.`);
  mkdirSync(dirname(CHECKOUT_NODE), { recursive: true });
  rmSync(CHECKOUT_NODE, { force: true });
  symlinkSync(process.execPath, CHECKOUT_NODE);
}

// To install from a git URL, npm runs `npm install` in a temporary clone in its cache, and passes
// --global on by mistake. That installs no dependencies, and replaces the package's global folder
// by a link to the clone. npm unpacks a package with `bundleDependencies` before its dependencies,
// so the folder was still empty: that is why package.json bundles one.
const globalFolder = join(env.npm_config_global_prefix ?? '', 'lib', 'node_modules', 'graveyar_db');
const isLinkedClone =
  env.npm_config_global === 'true' &&
  lstatSync(globalFolder, { throwIfNoEntry: false })?.isSymbolicLink() &&
  existsSync(env.npm_config_cache) &&
  realpathSync(globalFolder).startsWith(realpathSync(env.npm_config_cache) + sep);

// `npm ci` and `npm install` in a checkout run this script too. A checkout runs from its sources.
const isCheckoutInstall = ['ci', 'install'].includes(env.npm_command) && packedFrom === undefined;

if (isLinkedClone) {
  unlinkSync(globalFolder);
  mkdirSync(globalFolder);
} else if (!isCheckoutInstall) {
  if (!existsSync('node_modules')) npm('install', '--no-save', '--include=dev', '--no-audit', '--no-dry-run');
  npm('run', 'build');
}
