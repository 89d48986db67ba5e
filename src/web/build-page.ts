/**
 * Bundles the page. As a program, it writes the files into the directory that it is given. Runs
 * only in a checkout: it needs the sources and the development dependencies.
 */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { build, stop } from 'esbuild';

const SOURCES = join(import.meta.dirname, 'page');
/** The licenses of these libraries must be included in the bundle. */
export const PAGE_LIBRARIES = ['preact', 'uplot'];

/** Returns the files of the page, by name. */
export async function buildPage(): Promise<Map<string, Uint8Array>> {
  const licenses = await Promise.all(
    PAGE_LIBRARIES.map((name) => readFile(new URL('LICENSE', import.meta.resolve(`${name}/package.json`)), 'utf8')),
  );
  const { outputFiles } = await build({
    absWorkingDir: SOURCES,
    entryPoints: ['index.html', 'icon.svg', 'main.tsx', 'main.css'],
    loader: { '.html': 'copy', '.svg': 'copy' },
    footer: { js: `/*! Contains ${PAGE_LIBRARIES.join(' and ')}.\n\n${licenses.join('\n')}*/` },
    external: ['icon.svg'],
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2024',
    outdir: 'built',
    write: false,
    logLevel: 'silent',
  }).finally(stop);
  return new Map(outputFiles.map(({ path, contents }) => [basename(path), contents]));
}

if (import.meta.main) {
  const [directory = 'dist/src/web/page'] = process.argv.slice(2);
  await mkdir(directory, { recursive: true });
  for (const [name, content] of await buildPage()) await writeFile(join(directory, name), content);
}
