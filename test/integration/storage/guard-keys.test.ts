// Reads of small events do not load a large record. It is damaged, so loading it would fail.
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { checkState } from '../../../src/storage/check/check-state.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { encodeGroup } from '../../../src/storage/record/group.ts';
import type { KeyValue } from '../../../src/storage/key-value/key-value.ts';
import { kindRange, largeRecordKey } from '../../../src/storage/state/keys.ts';
import { GUARDED_BYTES_MIN } from '../../../src/storage/rocks/guard-keys.ts';
import { openState } from '../../../src/storage/rocks/open-state.ts';
import { BLOB_BYTES_MIN, RocksKeyValue } from '../../../src/storage/rocks/rocks-key-value.ts';
import { proposed } from '../../support/events.ts';
import { Decider } from '../../support/store/decided.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const MARKER = 'a large event ';
type Open = (path: string) => Promise<KeyValue>;

/** A state whose second event is large, in a stream of its own, before small ones. */
async function written(open: Open, bytes: number): Promise<string> {
  const directory = await temporaryDirectory();
  onTestFinished(directory.remove);
  const path = join(directory.path, 'state');
  const state = await EventState.open(await open(path));
  const decider = new Decider();
  for (let n = 0; n < 5; n += 1) {
    const events = [proposed(0, n === 1 ? { data: Buffer.alloc(bytes, MARKER) } : {})];
    const group = encodeGroup([decider.decide({ streamId: n === 1 ? 'large' : 'small', createdAt: n, events })]);
    await state.apply([{ index: n + 1, term: 1, group }]);
  }
  await state.close();
  return path;
}

async function damageLargeRecord(path: string): Promise<void> {
  for (const name of (await readdir(path)).filter((one) => /\.(sst|blob)$/.test(one))) {
    const bytes = await readFile(join(path, name));
    const at = bytes.indexOf(MARKER);
    if (at >= 0) await writeFile(join(path, name), bytes.fill(0, at, at + 1));
  }
}

const WRITERS: readonly (readonly [string, Open, number])[] = [
  ['in a blob file', openState, BLOB_BYTES_MIN],
  ['in a table', openState, GUARDED_BYTES_MIN],
  ['in a blob file of an earlier version', (path) => RocksKeyValue.open(path), BLOB_BYTES_MIN],
  ['in a table of an earlier version', (path) => RocksKeyValue.open(path, { enableBlobFiles: false }), BLOB_BYTES_MIN],
];

it.each(WRITERS)('a large record %s is not read with its neighbours', async (_, open, bytes) => {
  const path = await written(open, bytes);
  const upgraded = await openState(path);
  expect(await checkState(upgraded)).toMatchObject({ events: 5, problems: [] });
  await upgraded.close();
  await damageLargeRecord(path);

  const keyValue = await openState(path, { readOnly: true });
  onTestFinished(() => keyValue.close());
  for (const reverse of [false, true]) {
    for (const kind of ['page', 'streamIndex'] as const) {
      expect((await keyValue.scan(kindRange(kind), { limit: 100, reverse })).length, kind).toBe(5);
    }
  }
  await expect(keyValue.getMany([largeRecordKey(1)])).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
});

it('a state with smaller records has no guards', async () => {
  const keyValue = await openState(await written(openState, GUARDED_BYTES_MIN - 8192));
  onTestFinished(() => keyValue.close());
  expect(await keyValue.scan(kindRange('largeRecord'), { limit: 9, keysOnly: true })).toHaveLength(1);
});
