/**
 * Bundles the client commands of `cli/start/load-program.ts` with their libraries. The other
 * commands are left out, because the program never loads them from the bundle.
 */
import { writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { build } from 'esbuild';
import type { Plugin } from 'esbuild';
import { BUNDLE_FOLDER, BUNDLED_COMMANDS } from '../cli/start/load-program.ts';
import { ROOT } from './checkout.ts';
import { notices } from './notices.ts';

const PROGRAM = join(ROOT, 'src/cli/program.ts');

/**
 * An `import` of one of Node's modules reads all its exports, and so loads all its lazy parts. In
 * the returned module, the bundler drops the exports that nothing uses.
 */
function usedExportsOf(name: string): string {
  const module = `process.getBuiltinModule('${name}')`;
  const exported = (value: string, as: string, index: number): string =>
    `const e${index} = /* @__PURE__ */ (() => ${value})(); export { e${index} as ${as} };`;
  const keys = Object.keys(process.getBuiltinModule(name) ?? {});
  return [exported(module, 'default', 0), ...keys.map((key, i) => exported(`${module}.${key}`, key, i + 1))].join('\n');
}

const onlyWhatIsUsed: Plugin = {
  name: 'only-what-is-used',
  setup(plugin) {
    plugin.onResolve({ filter: /-command\.ts$/ }, ({ importer, path }) =>
      importer !== PROGRAM || BUNDLED_COMMANDS.includes(basename(path, '-command.ts')) ? null : { external: true },
    );
    plugin.onResolve({ filter: /^node:/ }, ({ path, kind }) =>
      kind === 'import-statement' ? { path, namespace: 'node' } : null,
    );
    plugin.onLoad({ filter: /./, namespace: 'node' }, ({ path }) => ({ contents: usedExportsOf(path) }));
  },
};

const outdir = join(ROOT, 'dist', BUNDLE_FOLDER);
const { metafile } = await build({
  absWorkingDir: ROOT,
  entryPoints: [PROGRAM],
  outdir,
  bundle: true,
  splitting: true,
  platform: 'node',
  format: 'esm',
  minifyWhitespace: true,
  minifySyntax: true,
  lineLimit: 120,
  legalComments: 'none',
  preserveSymlinks: true,
  metafile: true,
  // grpc-js loads it only to serve channelz and load reports, which nothing here does.
  external: ['@grpc/proto-loader'],
  plugins: [onlyWhatIsUsed],
  // Some of the bundled libraries are CommonJS, and require modules of Node.
  banner: { js: "const require = process.getBuiltinModule('module').createRequire(import.meta.url);" },
});
writeFileSync(join(outdir, 'NOTICE'), notices(Object.keys(metafile.inputs)));
