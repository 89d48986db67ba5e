/**
 * The configuration of VitePress, for `build.ts`. The site loads nothing from another host.
 */
import { defineConfig } from 'vitepress';
import { manifestIn } from '../../src/build/checkout.ts';
import { OUTPUT, PAGES, SDK_FOLDER } from './folders.ts';
import { githubMarkdown } from './github-markdown.ts';
import { manualSidebar } from './navigation.ts';
import { termsOfQuery, termsOfSection } from './search-terms.ts';

const tree = process.env['SITE_TREE_URL'];
if (tree === undefined) throw new Error('build the site with `npm run site`');
const { name, version } = manifestIn('.');
const client = { text: 'GraveyarClient', link: `/${SDK_FOLDER}/graveyar-client/classes/GraveyarClient` };
const sdk = [
  client,
  { text: 'TypedClient', link: `/${SDK_FOLDER}/graveyar-client/interfaces/TypedClient` },
  { text: 'All exports', link: `/${SDK_FOLDER}/` },
];

export default defineConfig({
  title: `${name} ${version}`,
  description: `The manual of ${name}, an event-store database`,
  // Without an icon, browsers ask for one outside the base path.
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  srcDir: PAGES,
  outDir: OUTPUT,
  metaChunk: true,
  // The browser loads each page whole, and would not use what the router has fetched ahead.
  router: { prefetchLinks: false },
  // `dead-links.ts` checks them.
  ignoreDeadLinks: true,
  markdown: githubMarkdown(tree),
  // After a page that is not in the sidebar, VitePress would offer the first page of the manual.
  transformPageData({ relativePath, frontmatter }) {
    if (relativePath.startsWith(`${SDK_FOLDER}/`)) Object.assign(frontmatter, { prev: false, next: false });
  },
  // The search index is one large file, which loads only when the search opens.
  vite: { build: { chunkSizeWarningLimit: 2000 } },
  themeConfig: {
    nav: [
      { text: 'Manual', link: '/' },
      { text: 'SDK reference', link: client.link },
      { text: 'Source', link: `${tree}README.md` },
    ],
    sidebar: [...manualSidebar(), { text: 'SDK reference', items: sdk }],
    outline: [2, 3],
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        miniSearch: {
          options: { tokenize: termsOfSection },
          searchOptions: {
            tokenize: termsOfQuery,
            // A flag or name that differs in two letters is another one.
            fuzzy: (term: string) => (/[-_]/.test(term) ? false : 0.2),
            combineWith: 'AND',
            // The SDK's many short sections, the long list of metrics and old changes would push the guides out of sight.
            // VitePress sends this function as text, so it cannot use a constant of this file.
            boostDocument: (id: string) => (/\/(reference\/(sdk\/|metrics)|changes\.html)/.test(id) ? 0.3 : 1),
          },
        },
      },
    },
  },
});
