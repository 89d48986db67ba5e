/**
 * Bundles the code of the client package.
 *
 * - The libraries are bundled too, so no version or override in an application can replace them.
 * - There is one copy of the code, in CommonJS, and the ES modules re-export it. So `import` and
 *   `require` see the same classes.
 */
import { builtinModules } from 'node:module';
import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, transform } from 'esbuild';
import type { Metafile, Plugin } from 'esbuild';
import * as sandbox from '../../jobs/projections/sandbox/thread-files.ts';
import { defined } from '../../lib/assert.ts';
import * as buildInfo from '../../lib/build-info.ts';
import { ROOT } from '../checkout.ts';
import { CLIENT_PACKAGE, ENTRY_POINTS, OPTIONAL_PEERS } from './entry-points.ts';

const TARGET = { platform: 'node', target: 'node26' } as const;
/** npm only warns of an old Node, on which the SDK would fail in the middle of some call. */
const NODE_CHECK = `if (parseInt(process.versions.node) < 26) {
  throw new Error('${CLIENT_PACKAGE} needs Node 26 or later, but this is Node ' + process.versions.node);
}\n`;
/** Matches Node's built-in modules, except those that exist only with their prefix. */
const BUILT_IN = new RegExp(`^(node:)?(${builtinModules.filter((name) => !name.startsWith('node:')).join('|')})$`);

/** Replaces the modules that are not needed, or would not work in an application's own bundle. */
const selfContained = (sandboxFiles: string): Plugin => ({
  name: 'self-contained',
  setup(plugin) {
    const replace = (namespace: string, filter: RegExp, contentsOf: (path: string) => string): void => {
      plugin.onResolve({ filter }, ({ path }) => ({ path: path.replace(/^node:|^\..*\//, ''), namespace }));
      plugin.onLoad({ filter: /./, namespace }, ({ path }) => ({ contents: contentsOf(path) }));
    };
    // A bundle in the format of ES modules has no `require`.
    replace('node', BUILT_IN, (name) => `module.exports = process.getBuiltinModule('${name}');`);
    // The real module reads files beside the sources.
    replace('constants', /\/build-info\.ts$/, () =>
      Object.entries(buildInfo)
        .map(([name, value]) => (typeof value === 'function' ? '' : `export const ${name} = ${JSON.stringify(value)};`))
        .join('\n'),
    );
    replace('inline', /\/thread-files\.ts$/, () => sandboxFiles);
    // grpc-js loads it only to serve channelz and load reports, which nothing here does.
    replace('absent', /^@grpc\/proto-loader$/, () => `throw new Error('@grpc/proto-loader is not bundled');`);
    // The translations of zod would be a seventh of the test store.
    replace('empty', /^\.\.\/locales\/index\.js$/, () => '');
  },
});

/** Returns a module that contains the files of the sandbox's thread, and their sources' paths. */
async function inlineSandbox(): Promise<{ text: string; inputs: string[] }> {
  const { outputFiles, metafile } = await build({
    ...TARGET,
    bundle: true,
    format: 'cjs',
    write: false,
    metafile: true,
    absWorkingDir: ROOT,
    preserveSymlinks: true,
    entryPoints: [fileURLToPath(sandbox.entry)],
  });
  const text = `export const entry = ${JSON.stringify(defined(outputFiles[0], 'a bundle').text)};
    export const wasm = Buffer.from('${Buffer.from(sandbox.wasm).toString('base64')}', 'base64');`;
  return { text, inputs: Object.keys(metafile.inputs) };
}

/** Returns the files by their paths in the package, and the paths of the bundled sources. */
export async function bundle(): Promise<{ files: Map<string, string>; inputs: string[] }> {
  const inlined = await inlineSandbox();
  const { outputFiles, metafile } = await build({
    ...TARGET,
    bundle: true,
    format: 'esm',
    splitting: true,
    write: false,
    metafile: true,
    absWorkingDir: ROOT,
    outdir: ROOT,
    chunkNames: 'chunks/[name]-[hash]',
    preserveSymlinks: true,
    entryPoints: ENTRY_POINTS,
    external: Object.keys(OPTIONAL_PEERS),
    plugins: [selfContained(inlined.text)],
  });
  const files = new Map<string, string>();
  for (const { path, text } of outputFiles) {
    const name = relative(ROOT, path);
    const output = defined(metafile.outputs[name], 'a description of each output');
    const isChunk = name.startsWith('chunks/');
    const { code } = await transform(text, {
      ...TARGET,
      format: 'cjs',
      supported: { 'dynamic-import': false },
      // Parsing is most of the test store's start. The client stays readable in a debugger.
      ...(isChunk && output.entryPoint !== undefined ? { minifyWhitespace: true, lineLimit: 120 } : {}),
      legalComments: 'none',
    });
    files.set(name, `'use strict';\n${isChunk ? '' : NODE_CHECK}${code}`);
    if (isChunk) continue;
    files.set(name.replace(/js$/, 'mjs'), importsPeer(output) ? text : reExport(name, output.exports));
  }
  return { files, inputs: [...Object.keys(metafile.inputs), ...inlined.inputs] };
}

/** A peer may have a copy for each format, and an adapter must use the application's. */
function importsPeer({ imports }: Metafile['outputs'][string]): boolean {
  return imports.some(({ path }) => path in OPTIONAL_PEERS);
}

function reExport(name: string, names: readonly string[]): string {
  return `export { ${names.join(', ')} } from './${name.replace(/^.*\//, '')}';\n`;
}
