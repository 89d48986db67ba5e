/**
 * Builds the client package in `dist/client`, after the compiler has filled `dist`. The exports of
 * `graveyar_db` lead there too.
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { manifestIn, readText, ROOT } from '../checkout.ts';
import { notices } from '../notices.ts';
import { bundle } from './bundle.ts';
import { declarations } from './declarations.ts';
import { CLIENT_PACKAGE, ENTRY_POINTS, OPTIONAL_PEERS } from './entry-points.ts';

const DESCRIPTION = 'The client of graveyar_db, an event store, with a store in memory for tests';
const README = `# ${CLIENT_PACKAGE}

${DESCRIPTION}. The manual is in \`docs/applications\` of its repository.
`;

function manifest(): object {
  const { version, license, engines } = manifestIn('.');
  const exports = Object.keys(ENTRY_POINTS).map((name): [string, object] => [
    name === 'index' ? '.' : `./${name}`,
    { import: `./${name}.mjs`, default: `./${name}.js` },
  ]);
  return {
    name: CLIENT_PACKAGE,
    version,
    description: DESCRIPTION,
    license,
    engines,
    type: 'commonjs',
    main: './index.js',
    types: './index.d.ts',
    exports: Object.fromEntries(exports),
    peerDependencies: OPTIONAL_PEERS,
    peerDependenciesMeta: Object.fromEntries(Object.keys(OPTIONAL_PEERS).map((name) => [name, { optional: true }])),
  };
}

const target = join(ROOT, 'dist/client');
const { files, inputs } = await bundle();
rmSync(target, { recursive: true, force: true });
for (const [path, text] of new Map([
  ...files,
  ...declarations(join(ROOT, 'dist')),
  ['package.json', `${JSON.stringify(manifest(), null, 2)}\n`],
  ['README.md', README],
  ['LICENSE', readText('LICENSE')],
  ['NOTICE', notices(inputs)],
])) {
  mkdirSync(dirname(join(target, path)), { recursive: true });
  writeFileSync(join(target, path), text);
}
