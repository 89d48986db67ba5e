// Follows the README, and the pages for beginners and for applications, from top to bottom.
//
// A `console` block is typed into a shell. A command must print the lines shown below it, if any,
// and must fail exactly if they begin with "graveyar:". A `ts` block is a program that must end by
// itself, and print what its comments `// prints: TEXT` say. Other blocks are not run.
import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, it } from 'vitest';
import { listFiles, ROOT } from '../../tooling/source-tree.ts';
import { codeBlocks, commandsOf } from './markdown.ts';
import type { CodeBlock } from './markdown.ts';
import { Reader } from './reader.ts';

/** What the page about the SDK says that examples leave out. */
const PRELUDE = `import { GraveyarClient } from 'graveyar-client';
using client = new GraveyarClient('127.0.0.1:4000');
`;

/**
 * test/acceptance/package/client.test.ts follows the first, and
 * test/acceptance/kurrent/manual.test.ts the second.
 */
const FOLLOWED_ELSEWHERE = ['docs/applications/example.md', 'docs/applications/python-and-go.md'];

/**
 * This page needs a server with other flags. test/acceptance/cli/webhooks.test.ts takes the same
 * steps.
 */
const WEBHOOKS = 'docs/applications/consumer-groups/webhooks.md';

/**
 * This page needs a KurrentDB. test/acceptance/cluster/move.test.ts takes its steps with a
 * stand-in.
 */
const MOVE = 'docs/applications/kurrentdb/move.md';

/** A program that a page links to. The other files of its folder have tests of their own. */
const PROGRAM = 'docs/applications/examples/skip-bad-events.ts';

const applicationPages = listFiles().filter(
  (path) => /^docs\/applications\/.*\.md$/.test(path) && ![...FOLLOWED_ELSEWHERE, WEBHOOKS, MOVE].includes(path),
);

/** Times, ids and positions depend on the run, and on the pages that were followed before. */
const comparable = (text: string): string =>
  text
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z|[\da-f]{8}-[\da-f-]{27}/g, '…')
    .replace(/(position |osition":|^ +)\d+/gm, '$1…')
    .replace(/\s+/g, ' ')
    .trim();

async function typeCommands(reader: Reader, block: CodeBlock): Promise<void> {
  for (const { command, shown } of commandsOf(block)) {
    const { code, output } = await reader.type(command);
    expect(code !== 0, `${command}\n${output}`).toBe(shown[0]?.startsWith('graveyar:') === true);
    if (shown.length > 0) expect(comparable(output), command).toBe(comparable(shown.join('\n')));
  }
}

async function runProgram(reader: Reader, { text }: CodeBlock): Promise<void> {
  const { code, output } = await reader.execute(/\bclient = /.test(text) ? text : PRELUDE + text);
  const shown = [...text.matchAll(/\/\/ prints: (.*)/g)].map(([, line]) => line);
  expect({ code, output }, text).toEqual({ code: 0, output: shown.join('\n') });
}

describe.each([
  { name: 'the README', pages: ['README.md', 'docs/README.md'] },
  { name: 'the manual', pages: ['docs/start.md', ...applicationPages, PROGRAM] },
])('a reader of $name', ({ pages }) => {
  let reader: Reader;
  beforeAll(async () => {
    reader = await Reader.start();
    return () => reader.stop();
  });

  it.each(pages)('follows %s', async (page) => {
    const text = readFileSync(`${ROOT}/${page}`, 'utf8');
    const blocks = page === PROGRAM ? [{ language: 'ts', text }] : codeBlocks(text);
    expect(blocks.some(({ language }) => language === 'console' || language === 'ts')).toBe(true);
    for (const block of blocks) {
      if (block.language === 'console') await typeCommands(reader, block);
      if (block.language === 'ts') await runProgram(reader, block);
    }
  });

  it('has created only files that git ignores', async () => {
    expect(await reader.type('git ls-files --others --exclude-standard')).toEqual({ code: 0, output: '' });
  });
});
