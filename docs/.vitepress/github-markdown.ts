/**
 * Makes VitePress read Markdown that is written for GitHub, so that no page has to know the site.
 */
import { posix } from 'node:path';
import { slug } from 'github-slugger';
import type { MarkdownEnv, MarkdownOptions, MarkdownRenderer } from 'vitepress';

/** Comments, and the tags that pages may use. Other text in angle brackets is a placeholder. */
const HTML = /^(<!--[^]*?-->|<br ?\/?>|<a id="[^"]*"><\/a>|<\/?(kbd|sub|sup)>)/;
/** Another name of the language `console`, under which the copy button removes prompts. */
const SESSION = 'shellsession';

/** `tree` is the URL of the repository's root folder, with a slash at its end. */
export function githubMarkdown(tree: string): MarkdownOptions {
  return {
    html: false,
    attrs: { disable: true },
    anchor: { slugify: (heading) => slug(heading) },
    config(markdown) {
      allowSomeHtml(markdown);
      escapeBraces(markdown);
      breakLongWords(markdown);
      labelHeadings(markdown);
      redirectLinks(markdown, tree);
      renameConsoleBlocks(markdown);
    },
    codeTransformers: [
      {
        // The copy button leaves out what a command prints.
        line(node, number) {
          if (this.options.lang !== SESSION) return;
          const lines = this.source.split('\n');
          const typed = lines[number - 1]?.startsWith('$ ') === true || lines[number - 2]?.endsWith('\\') === true;
          if (!typed) this.addClassToHast(node, 'vp-copy-ignore');
        },
      },
    ],
  };
}

function allowSomeHtml(markdown: MarkdownRenderer): void {
  markdown.inline.ruler.before('html_inline', 'allowed_html', (state, silent) => {
    const [html] = HTML.exec(state.src.slice(state.pos)) ?? [];
    if (html === undefined) return false;
    if (!silent) state.push('html_inline', '', 0).content = html;
    state.pos += html.length;
    return true;
  });
}

/** Vue would evaluate `{{ … }}`. VitePress protects only blocks of code from that. */
function escapeBraces({ renderer: { rules } }: MarkdownRenderer): void {
  for (const name of ['text', 'code_inline', 'code_block']) {
    const render = rules[name];
    if (render !== undefined) rules[name] = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
  }
}

/** A table is as wide as its longest words, so one long path could push a column out of sight. */
function breakLongWords({ renderer: { rules } }: MarkdownRenderer): void {
  const addBreaks = (part: string): string => (part.startsWith('<') ? part : part.replace(/[/,.]+(?=\w)/g, '$&<wbr>'));
  for (const name of ['text', 'code_inline']) {
    const render = rules[name];
    if (render !== undefined) rules[name] = (...args) => render(...args).replace(/<[^>]*>|[^\s<]{24,}/g, addBreaks);
  }
}

/** VitePress labels the link of a heading with its Markdown, which a screen reader spells out. */
function labelHeadings(markdown: MarkdownRenderer): void {
  markdown.core.ruler.before('anchor', 'label_headings', ({ tokens }) => {
    for (const [index, token] of tokens.entries()) {
      if (tokens[index - 1]?.type !== 'heading_open') continue;
      const words = token.children?.filter(({ type }) => type !== 'html_inline') ?? [];
      token.content = words.map(({ content }) => content).join('');
    }
  });
}

function renameConsoleBlocks(markdown: MarkdownRenderer): void {
  markdown.core.ruler.push('rename_console_blocks', ({ tokens }) => {
    for (const token of tokens) if (token.type === 'fence' && token.info === 'console') token.info = SESSION;
  });
}

/** Links to pages of the manual stay in the site. Links to all other files go to the repository. */
function redirectLinks(markdown: MarkdownRenderer, tree: string): void {
  markdown.core.ruler.push('redirect_links', ({ tokens, env }) => {
    const links = tokens.flatMap(({ children }) => children ?? []).filter(({ type }) => type === 'link_open');
    for (const link of links) {
      const href = link.attrGet('href') ?? '';
      if (href.startsWith('#') || URL.canParse(href)) continue;
      const target = posix.resolve('/docs', posix.dirname((env as MarkdownEnv).relativePath), href);
      const [, page] = /^\/docs(\/[^#]+\.md(#.*)?)$/.exec(target) ?? [];
      link.attrSet('href', page?.replace(/^\/README\.md/, '/index.md') ?? tree + target.slice(1));
    }
  });
}
