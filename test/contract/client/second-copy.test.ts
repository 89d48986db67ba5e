// The errors of one copy of the SDK, as a second, minified copy sees them.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { expect, it, onTestFinished } from 'vitest';
import * as sdk from '../../../src/client/index.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

it('every error is an instance of the same classes in both copies', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const outfile = join(path, 'copy.cjs');
  const contents = "export * from './errors.ts'; export * from './typed/unreadable-event.ts';";
  const stdin = { contents, resolveDir: join(import.meta.dirname, '../../../src/client') };
  buildSync({ stdin, outfile, bundle: true, minify: true, platform: 'node' });
  const copy = createRequire(import.meta.url)(outfile) as typeof sdk;
  const names = Object.keys(sdk).filter((name) => name.endsWith('Error')) as 'GraveyarError'[];
  expect(names).toContain('NotLeaderError');
  for (const name of names) {
    const error = Object.create(sdk[name].prototype) as object;
    const expected = names.filter((other) => Object.prototype.isPrototypeOf.call(sdk[other].prototype, error));
    expect(names.filter((other) => error instanceof copy[other])).toEqual(expected);
  }
});

it("an application's subclass accepts only its own instances", () => {
  class Own extends sdk.GraveyarError {}
  const [own, base] = [new Own('A', '', false), new sdk.GraveyarError('A', '', false)];
  const values: unknown[] = [own, base, new Error('other'), { name: 'GraveyarError' }, 'text', null];
  expect(values.filter((value) => value instanceof Own)).toEqual([own]);
  expect(values.filter((value) => value instanceof sdk.GraveyarError)).toEqual([own, base]);
});
