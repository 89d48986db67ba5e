// Names, places and lengths of files, and texts that no file may contain.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { files, isGenerated, ROOT, sources } from './sources.ts';

/** The committed files and folders at the root, besides those whose names begin with a dot. */
const TOP_LEVEL = new Set(
  'package.json package-lock.json tsconfig.json Dockerfile LICENSE README.md docs proto src operator charts test'.split(
    ' ',
  ),
);

describe('files', () => {
  it('have kebab-case names, none of them a catch-all', () => {
    const odd = sources
      .map(({ path }) => path)
      .filter((path) => !/^[a-z0-9]+(-[a-z0-9]+)*(\.[a-z]+(-[a-z]+)*){0,3}\.tsx?$/.test(path.split('/').at(-1) ?? ''));
    expect(odd).toEqual([]);
    const catchAll = /(^|[/-])(utils?|helpers?|misc|common)([/.-]|$)/;
    expect(files.filter((path) => catchAll.test(path) && !isGenerated(path))).toEqual([]);
  });

  it('have fewer than 500 lines, and half of the product at most 160', () => {
    const lengths = sources.map(({ path, text }) => ({ path, lines: text.split('\n').length - 1 }));
    expect(lengths.filter(({ lines }) => lines >= 500)).toEqual([]);
    const ofProduct = lengths.filter(({ path }) => !path.startsWith('test/')).map(({ lines }) => lines);
    expect(ofProduct.sort((a, b) => a - b)[Math.floor(ofProduct.length / 2)]).toBeLessThanOrEqual(160);
  });

  it('lie in the known top-level folders', () => {
    const top = new Set(files.map((path) => path.split('/')[0] ?? ''));
    expect([...top].filter((name) => !name.startsWith('.') && !TOP_LEVEL.has(name))).toEqual([]);
  });

  it('contain no absolute path of a machine and no package registry', () => {
    // The patterns are concatenated, so that this file does not match them.
    const paths = ['/wo' + 'rk/', '/ho' + 'me/', '/ro' + 'ot/', '/Use' + 'rs/'];
    const absolute = new RegExp(`(^|[\\s"'\`(=:])(${paths.join('|')})[a-z]`, 'm');
    const registry = new RegExp('registry\\.' + '(npmjs|yarnpkg)|"reso' + 'lved":');
    const texts = files
      .filter((path) => statSync(`${ROOT}/${path}`).size < 4_000_000)
      .map((path) => ({ path, text: readFileSync(`${ROOT}/${path}`, 'latin1') }));
    expect(texts.filter(({ text }) => absolute.test(text)).map(({ path }) => path)).toEqual([]);
    expect(texts.filter(({ text }) => registry.test(text)).map(({ path }) => path)).toEqual([]);
  });

  it('include every program of `npm run bench`, `chaos` and `simulate`', () => {
    const table = readFileSync(`${ROOT}/test/tooling/scripts/run-program.ts`, 'utf8');
    const programs = Array.from(table.matchAll(/: \[\s*'([^']+)'/g), ([, path = '']) => `test/${path}`);
    expect(programs).toContain('test/stress/chaos/run-chaos.ts');
    expect(programs.filter((path) => !files.includes(path))).toEqual([]);
  });

  it('include the license, and a README in every folder of src except lib', () => {
    expect(readFileSync(`${ROOT}/LICENSE`, 'utf8')).toContain('Apache License');
    const folders = readdirSync(`${ROOT}/src`, { withFileTypes: true }).filter((entry) => entry.isDirectory());
    const missing = [...folders.map(({ name }) => `src/${name}/README.md`), 'operator/README.md'].filter(
      (path) => !existsSync(`${ROOT}/${path}`),
    );
    expect(missing.filter((path) => path !== 'src/lib/README.md')).toEqual([]);
  });
});
