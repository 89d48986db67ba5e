// Runs the programs of docs/applications/python-and-go.md as the page shows them.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { startTestStore } from '../../src/testing/index.ts';
import { codeBlocks } from '../docs/markdown.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { ROOT } from '../tooling/source-tree.ts';
import { BUILD_MILLIS, installPython, PROGRAMS, run } from './sdk-programs.ts';

const blocks = codeBlocks(readFileSync(`${ROOT}/docs/applications/python-and-go.md`, 'utf8'));
const directory = await temporaryDirectory();
afterAll(directory.remove);

const python = async (path: string): Promise<string> =>
  run('.', ['env', `PYTHONPATH=${await installPython()}`, 'python3', path]);
const go = (path: string): Promise<string> => run(join(PROGRAMS, 'go'), ['go', 'run', path]);

it.each([
  { language: 'python', extension: 'py', start: python, conflict: 'WrongCurrentVersionError' },
  { language: 'go', extension: 'go', start: go, conflict: 'ErrorCodeWrongExpectedVersion' },
])(
  'the program in $language appends and loads, and then meets a conflict',
  async ({ language, extension, start, conflict }) => {
    await using store = await startTestStore();
    const text = blocks.find((block) => block.language === language)?.text ?? '';
    const path = join(directory.path, `orders.${extension}`);
    writeFileSync(path, text.replace('127.0.0.1:4000', store.address));
    expect(await start(path)).toBe(/prints: (.*\n)/.exec(text)?.[1]);
    await expect(start(path)).rejects.toThrow(conflict);
    const events = await store.client.readStream(`orders-${extension}`).toArray();
    expect(events.map(({ type }) => type)).toEqual(['order-placed', 'order-paid']);
  },
  BUILD_MILLIS,
);
