/**
 * `npm run site`: builds the manual and the reference of the SDK as a static site, into `dist`
 * beside this file. It changes no page, and leaves no site behind if a link is dead.
 */
import { cpSync, globSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { build } from 'vitepress';
import { findDeadLinks } from './dead-links.ts';
import { MANUAL, OUTPUT, PAGES, SDK_FOLDER } from './folders.ts';
import { writeSdkReference } from './sdk-reference.ts';

const command = new Command('npm run site --')
  .requiredOption('--repository <url>', 'where links to other files lead, like https://github.com/OWNER/REPOSITORY')
  .option('--ref <name>', 'the branch, tag or commit that those links show', 'HEAD')
  .option('--base <path>', 'the path under which the site is served, like /REPOSITORY/', '/')
  .showHelpAfterError()
  .parse();
const options = command.opts<{ repository: string; ref: string; base: string }>();
if (!/^https?:\/\/[^\s"?#]+$/.test(options.repository)) {
  command.error('--repository must be like https://github.com/OWNER/REPOSITORY');
}
if (!/^(\/[\w.-]+)*\/?$/.test(options.base)) command.error('--base must be a path like /REPOSITORY/');
const base = options.base.replace(/\/?$/, '/');
const tree = `${options.repository.replace(/(\.git)?\/?$/, '')}/blob/${options.ref}/`;

for (const folder of [PAGES, OUTPUT]) rmSync(folder, { recursive: true, force: true });
try {
  // VitePress reads one folder, and generated pages must not lie among those of the manual.
  for (const path of globSync('**/*.*', { cwd: MANUAL })) cpSync(join(MANUAL, path), join(PAGES, path));
  renameSync(join(PAGES, 'README.md'), join(PAGES, 'index.md'));
  await writeSdkReference(join(PAGES, SDK_FOLDER));
  // VitePress loads `config.ts` itself, and passes it no arguments.
  process.env['SITE_TREE_URL'] = tree;
  await build(MANUAL, { base });
} finally {
  rmSync(PAGES, { recursive: true, force: true });
}

const dead = findDeadLinks(OUTPUT, base, tree);
if (dead.length > 0) {
  rmSync(OUTPUT, { recursive: true });
  console.error(`These links lead to no page, heading or file:\n${dead.join('\n')}`);
  process.exitCode = 1;
} else {
  console.log(`The site is in ${OUTPUT}. Serve it under the path ${base}.`);
}
