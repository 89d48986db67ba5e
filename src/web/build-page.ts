/**
 * Bundles the page. As a program, it writes the files into the directory that it is given. Runs
 * only in a checkout: it needs the sources and the development dependencies.
 */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { build, stop } from 'esbuild';

const SOURCES = join(import.meta.dirname, 'page');
/** The page may contain these libraries, and those that they depend on. */
export const PAGE_LIBRARIES = ['preact', 'uplot', '@codemirror/commands', '@codemirror/lang-javascript'];
const LIBRARY_FOLDER = /^.*node_modules\/(@[^/]+\/)?[^/]+/;

/** Returns the files of the page, by name. */
export async function buildPage(): Promise<Map<string, Uint8Array>> {
  const { outputFiles, metafile } = await build({
    absWorkingDir: SOURCES,
    entryPoints: [
      'index.html',
      'icon.svg',
      'main.tsx',
      'main.css',
      { in: 'projections/code-mirror.ts', out: 'editor' },
    ],
    loader: { '.html': 'copy', '.svg': 'copy' },
    external: ['icon.svg'],
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2024',
    outdir: 'built',
    write: false,
    metafile: true,
    logLevel: 'silent',
  }).finally(stop);
  const files = new Map<string, Uint8Array>();
  for (const { path, contents } of outputFiles) {
    const name = basename(path);
    const inputs = Object.keys(metafile.outputs[`built/${name}`]?.inputs ?? {});
    files.set(name, Buffer.concat([contents, Buffer.from(await licensesOf(inputs))]));
  }
  return files;
}

/** Returns a comment with the license of each library that one of these files belongs to. */
async function licensesOf(paths: readonly string[]): Promise<string> {
  let comments = '';
  for (const folder of new Set(paths.flatMap((path) => LIBRARY_FOLDER.exec(path)?.[0] ?? []))) {
    const license = await readFile(join(SOURCES, folder, 'LICENSE'), 'utf8');
    comments += `/*! Contains ${folder.replace(/.*node_modules\//, '')}.\n\n${license}*/\n`;
  }
  return comments;
}

if (import.meta.main) {
  const [directory = 'dist/src/web/page'] = process.argv.slice(2);
  await mkdir(directory, { recursive: true });
  for (const [name, content] of await buildPage()) await writeFile(join(directory, name), content);
}
