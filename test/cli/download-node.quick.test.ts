// A downloaded Node is used only if it runs.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { downloadNode } from '../../src/cli/start/download-node.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

it('explains a binary whose loader or library is missing, and does not download it again', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  let binary = '';
  const get = (): string =>
    downloadNode('24.12.0', path, (target) => {
      binary = target;
      throw new Error('a download');
    });
  expect(get).toThrow('a download');
  mkdirSync(dirname(binary));
  writeFileSync(binary, `#!${join(path, 'missing-loader')}\n`, { mode: 0o755 });
  expect(get).toThrow(/does not run here.*glibc/);
  writeFileSync(binary, '#!/bin/sh\necho no libatomic >&2; exit 127\n');
  expect(get).toThrow('(no libatomic)');
  writeFileSync(binary, '#!/bin/sh\n');
  expect(get()).toBe(binary);
});
