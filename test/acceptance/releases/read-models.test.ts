// Read models of today's SDK on the checkpoints of 0.2.0, and beside instances of the last release.
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished } from 'vitest';
import * as today from '../../../src/client/index.ts';
import * as testing from '../../../src/testing/index.ts';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import { sdkOf } from '../../support/releases/run-release.ts';

const FIRST_WITH_READ_MODELS = '8288002e';
const first = await sdkOf(FIRST_WITH_READ_MODELS);
const last = await sdkOf(LAST_RELEASE);

async function scene(released: typeof today, { startTestStore } = testing) {
  const store = await startTestStore();
  onTestFinished(store.stop);
  const db = new DatabaseSync(':memory:');
  // The released adapter also stands for those that applications have written.
  const database = released.sqliteDatabase(db);
  const warnings: string[] = [];
  const start = (sdk: typeof today, letter: string, options: object = {}) => {
    const client = new sdk.GraveyarClient(store.address, {
      deadlineMillis: 60_000,
      onWarning: (message) => warnings.push(message),
    });
    const typed = client.typed();
    // Release 0.2.0 calls a read model a projection.
    const { projection: ofRelease } = typed as { projection?: typeof typed.readModel };
    const readModel: typeof typed.readModel = (ofRelease ?? typed.readModel).bind(typed);
    const projection = readModel({
      name: 'n',
      database,
      reset: (tx) => tx.exec('drop table if exists list; create table list (letter text)'),
      handle: (_, tx) => tx.prepare('insert into list values (?)').run(letter),
      takeOverMillis: 3_600_000,
      ...options,
    });
    const abort = new AbortController();
    const running = projection.run({ signal: abort.signal });
    const stop = (): Promise<void> => (abort.abort(), running.finally(() => client.close()));
    onTestFinished(stop);
    const append = async () => projection.until((await client.append('in', [{ type: 't' }])).lastPosition);
    return { append, stop };
  };
  return {
    start,
    warnings,
    list: () => db.prepare("select group_concat(letter, '') as text from list").get()?.['text'],
  };
}

it.each([
  ['0.2.0', [first, today], 'on'],
  ['0.8.0', [last, today, last, today], 'onon'],
] as const)('without a version, it continues where %s has stopped', async (_, sdks, letters) => {
  const { start, warnings, list } = await scene(sdks[0]);
  for (const sdk of sdks) {
    const instance = start(sdk, sdk === today ? 'n' : 'o');
    await instance.append();
    await instance.stop();
  }
  expect([list(), warnings]).toEqual([letters, []]);
});

it.each([
  ['0.2.0', first, {}],
  ['0.8.0', last, { version: 1 }],
])('a higher version takes over the claim of %s, and rebuilds', async (_, released, options) => {
  const { start, list } = await scene(released);
  await start(released, 'o', options).append();
  await start(today, 'n', { version: 2 }).append();
  expect(list()).toBe('nn');
});

it('does not go on without removals when the server is too old to report them', async () => {
  const kit = join(checkOutRelease(FIRST_WITH_READ_MODELS).root, 'src/testing/index.ts');
  const { start, warnings } = await scene(today, (await import(kit)) as typeof testing);
  start(today, 'n', { handleRemoval: () => 0 });
  await expect.poll(() => warnings[0]).toContain('needs servers of 0.8.0');
});
