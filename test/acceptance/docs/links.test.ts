// Every link of every Markdown file leads to a file and a heading that exist.
import { existsSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { expect, it } from 'vitest';
import { listFiles, ROOT } from '../../tooling/source-tree.ts';
import { anchors, localLinks } from './markdown.ts';

const read = (path: string): string => readFileSync(`${ROOT}/${path}`, 'utf8');
const pages = listFiles().filter((path) => path.endsWith('.md'));

interface Link {
  /** The file that contains the link. */
  readonly page: string;
  readonly path: string;
  readonly anchor: string | undefined;
}

function isBroken({ path, anchor }: Link): boolean {
  return !existsSync(`${ROOT}/${path}`) || (anchor !== undefined && !anchors(read(path)).has(anchor));
}

function linksOf(page: string): Link[] {
  return localLinks(read(page)).map((link) => {
    const [file = '', anchor] = link.split('#');
    return { page, path: file === '' ? page : posix.join(posix.dirname(page), file), anchor };
  });
}

it('finds links and anchors outside of code only', () => {
  const text =
    '# A `b`, c\n# A b c\n[x](y.md#z) `[x](no)` [w](https://example.org)\n[d]: e.md\n```sh\n# no\n[x](no)\n```\n';
  expect(localLinks(text)).toEqual(['y.md#z', 'e.md']);
  expect([...anchors(text)]).toEqual(['a-b-c', 'a-b-c-1']);
});

it('every link leads to a file and a heading', () => {
  expect(pages.flatMap(linksOf).filter(isBroken)).toEqual([]);
});

it('every page that the source or a chart names exists, with its heading', () => {
  const links = listFiles()
    .filter((file) => /^(src|operator|charts|proto)\//.test(file))
    .flatMap((page) => {
      const named = read(page).matchAll(/(?<![\w/])(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g);
      return Array.from(named, ([, path = '', anchor]) => ({ page, path, anchor }));
    });
  expect(links).not.toEqual([]);
  expect(links.filter(isBroken)).toEqual([]);
});

it('the index links to each page of the manual', () => {
  const listed = ['docs/README.md', ...linksOf('docs/README.md').map(({ path }) => path)];
  expect(pages.filter((page) => page.startsWith('docs/') && !listed.includes(page))).toEqual([]);
});
