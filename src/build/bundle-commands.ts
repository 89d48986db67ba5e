/**
 * Builds the bundles of `cli/start/load-program.ts`, with their libraries. Each leaves out the
 * other commands, because the program never loads them from that bundle.
 *
 * Invariant: no name is shortened, so stack traces name the functions of the source.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { build } from 'esbuild';
import type { Plugin } from 'esbuild';
import { BUNDLES } from '../cli/start/load-program.ts';
import { ROOT } from './checkout.ts';
import { notices } from './notices.ts';

const PROGRAM = join(ROOT, 'src/cli/program.ts');

/** These stay in `node_modules`, and the server loads them only when it needs them. */
const INSTALLED = ['@aws-sdk/client-s3', 'cassandra-driver', 'fs-native-extensions'];
/** These stay in `dist`: the first is a bundle already, and only a checkout runs the second. */
const BUILT = /\/(?:azure-library|build-page)\.ts$/;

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

function onlyWhatIsUsed(commands: readonly string[]): Plugin {
  return {
    name: 'only-what-is-used',
    setup(plugin) {
      plugin.onResolve({ filter: /-command\.ts$/ }, ({ importer, path }) =>
        importer !== PROGRAM || commands.includes(basename(path, '-command.ts')) ? null : { external: true },
      );
      plugin.onResolve({ filter: /^node:/ }, ({ path, kind }) =>
        kind === 'import-statement' ? { path, namespace: 'node' } : null,
      );
      plugin.onLoad({ filter: /./, namespace: 'node' }, ({ path }) => ({ contents: usedExportsOf(path) }));
    },
  };
}

/** Lets a bundled module find the files beside its unbundled copy, such as a thread's entry. */
function placesIn(outdir: string): Plugin {
  const copyOf = (source: string): string =>
    relative(outdir, join(ROOT, 'dist', relative(ROOT, source))).replace(/\.ts$/, '.js');
  return {
    name: 'places',
    setup(plugin) {
      plugin.onResolve({ filter: BUILT }, ({ path, resolveDir }) => ({
        path: copyOf(join(resolveDir, path)),
        external: true,
      }));
      plugin.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const copy = JSON.stringify(copyOf(path));
        const filename = `require('node:path').join(import.meta.dirname, ${copy})`;
        const places: Readonly<Record<string, string>> = {
          url: `new URL(${copy}, import.meta.url).href`,
          dirname: `require('node:path').dirname(${filename})`,
          filename,
        };
        const text = readFileSync(path, 'utf8');
        return {
          contents: text.replaceAll(/import\.meta\.(\w+)/g, (all, key: string) => places[key] ?? all),
          loader: 'ts',
        };
      });
    },
  };
}

for (const [folder, commands] of Object.entries(BUNDLES)) {
  const outdir = join(ROOT, 'dist', folder);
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
    sourcemap: true,
    sourcesContent: false,
    preserveSymlinks: true,
    metafile: true,
    // grpc-js loads the first only to serve channelz and load reports, which nothing here does.
    external: ['@grpc/proto-loader', ...INSTALLED],
    plugins: [onlyWhatIsUsed(commands), placesIn(outdir)],
    // Some of the bundled libraries are CommonJS, and require modules of Node.
    banner: { js: "const require = process.getBuiltinModule('module').createRequire(import.meta.url);" },
  });
  writeFileSync(join(outdir, 'NOTICE'), notices(Object.keys(metafile.inputs)));
}
