// The script `prepare`: builds `dist` whenever npm makes a package of this folder, which it also
// does to install from a git URL. It is written in JavaScript, because Node strips no types
// below `node_modules`.
import '../cli/start/required-node.js';
import { execFileSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs';
import { join, sep } from 'node:path';

const { npm_package_resolved: packedFrom, ...env } = process.env;

function npm(...args) {
  // Standard output belongs to `npm pack`.
  execFileSync('npm', [...args, '--global=false'], {
    env,
    stdio: ['ignore', 2, 2],
    shell: process.platform === 'win32',
  });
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
