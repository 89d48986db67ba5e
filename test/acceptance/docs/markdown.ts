/**
 * Reads what the tests need from Markdown: code blocks, links and anchors.
 */

const FENCE = /^( *)```(\w*)\n([^]*?)^ *```$/gm;

export interface CodeBlock {
  readonly language: string;
  readonly text: string;
}

/** One command of a `console` block. */
export interface ConsoleCommand {
  readonly command: string;
  /** The lines that the page shows below it. */
  readonly shown: readonly string[];
}

export function codeBlocks(markdown: string): CodeBlock[] {
  return [...markdown.matchAll(FENCE)].map(([, indent = '', language = '', text = '']) => ({
    language,
    text: text.replace(new RegExp(`^${indent}`, 'gm'), ''),
  }));
}

export function commandsOf({ text }: CodeBlock): ConsoleCommand[] {
  return text
    .replaceAll('\\\n', '')
    .split(/^\$ /m)
    .slice(1)
    .map((part) => {
      const [command = '', ...shown] = part.trim().split('\n');
      return { command, shown };
    });
}

/** The targets of inline links and of link definitions, except those with a scheme. */
export function localLinks(markdown: string): string[] {
  const prose = markdown.replace(FENCE, '').replace(/`[^`\n]*`/g, '');
  return [...prose.matchAll(/\]\(([^)\s]+)\)|^\[[^\]]+\]: +(\S+)/gm)]
    .map(([, inline, defined]) => inline ?? defined ?? '')
    .filter((target) => !/^[a-z]+:/.test(target));
}

/** The anchors that GitHub gives the headings. */
export function anchors(markdown: string): Set<string> {
  const found = new Set<string>();
  for (const [, heading = ''] of markdown.replace(FENCE, '').matchAll(/^#+ (.+)$/gm)) {
    const slug = heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-');
    let unique = slug;
    for (let count = 1; found.has(unique); count += 1) unique = `${slug}-${count}`;
    found.add(unique);
  }
  return found;
}
