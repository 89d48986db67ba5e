/**
 * Derives the site's sidebar from `docs/README.md`, which is the only list of the manual's pages.
 */
import { slug } from 'github-slugger';
import type { DefaultTheme } from 'vitepress';
import { readText } from '../../src/build/checkout.ts';

type Item = DefaultTheme.SidebarItem;

const LIST_ITEM = /^( *)- .*(?:\n +[^\s-].*)*/gm;
const LINK_TO_PAGE = /\]\((\w[\w/-]*\.md)[#)]/g;

/**
 * Returns a group for each section of the index, with the pages of its list. A section without a
 * list becomes a link to that section.
 */
export function manualSidebar(): Item[] {
  const [, ...sections] = readText('docs/README.md').split(/^## /m);
  return sections.map((section) => {
    const [text = ''] = section.split('\n');
    const items = pagesOf(section);
    return items.length === 0 ? { text, items, link: `/#${slug(text)}` } : { text, items, collapsed: false };
  });
}

function pagesOf(section: string): Item[] {
  const items: Item[] = [];
  const seen = new Set<string>();
  for (const [entry, indent] of section.matchAll(LIST_ITEM)) {
    for (const [, path = ''] of entry.matchAll(LINK_TO_PAGE)) {
      if (seen.has(path)) continue;
      seen.add(path);
      const parent = indent === '' ? undefined : items.at(-1);
      const siblings = parent === undefined ? items : (parent.items ??= []);
      siblings.push({ text: titleOf(path), link: `/${path}` });
    }
  }
  return items;
}

/** The text of a link is often a part of a sentence, so the sidebar shows the page's own title. */
function titleOf(path: string): string {
  return /^# (.+)$/m.exec(readText('docs', path))?.[1]?.replaceAll('`', '') ?? path;
}
