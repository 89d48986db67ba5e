/**
 * Checks the links of a built site. It reads the HTML, so it also sees the navigation and the
 * generated pages. VitePress's own check knows neither headings nor the repository.
 */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { ROOT } from '../../src/build/checkout.ts';

const LINK = /<a [^>]*?\bhref="([^"]*)"/g;
const ID = /<\w[^>]*? id="([^"]*)"/g;

const found = (html: string, pattern: RegExp): Set<string> =>
  new Set(Array.from(html.matchAll(pattern), ([, value = '']) => decodeURI(value.replaceAll('&amp;', '&'))));

/**
 * Returns `page: link` for each link to a page or heading that the site in `folder` lacks, and for
 * each link below the URL `tree` to a file that the checkout lacks. Other hosts are not asked.
 */
export function findDeadLinks(folder: string, base: string, tree: string): string[] {
  const pages = new Map(
    globSync('**/*.html', { cwd: folder }).map((path) => {
      const html = readFileSync(join(folder, path), 'utf8');
      return [base + path, { links: found(html, LINK), ids: found(html, ID) }];
    }),
  );
  const isAlive = (page: string, link: string): boolean => {
    const [path = '', anchor] = link.split('#');
    if (path.startsWith(tree)) return existsSync(join(ROOT, path.slice(tree.length)));
    if (URL.canParse(link)) return true;
    const file = path === '' ? page : posix.resolve(posix.dirname(page), path.replace(/\/$/, '/index.html'));
    const target = pages.get(file);
    return target !== undefined && (anchor === undefined || target.ids.has(anchor));
  };
  return [...pages].flatMap(([page, { links }]) =>
    [...links].filter((link) => !isAlive(page, link)).map((link) => `${page}: ${link}`),
  );
}
