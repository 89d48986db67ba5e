// The search for markers sees the text that a plain search of RocksDB's files misses.
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { KiB } from '../../../src/lib/sizes.ts';
import { Entries } from '../../../src/storage/indexes/entries.ts';
import { hashValue } from '../../../src/storage/indexes/value-hashes.ts';
import { RocksKeyValue } from '../../../src/storage/rocks/rocks-key-value.ts';
import { indexBlockKey, keyAfter, pageKey, textTagKey } from '../../../src/storage/state/keys.ts';
import { findMarkers } from '../../support/deep/find-markers.ts';
import { filesWith } from '../../support/files-with.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';

let directory: TemporaryDirectory;
let engine: RocksKeyValue;

beforeEach(async () => {
  directory = await temporaryDirectory();
  engine = await RocksKeyValue.open(directory.path);
});

afterEach(() => engine.close().finally(directory.remove));

const placesOf = (marker: string): string[] =>
  findMarkers(directory.path, [marker]).map(({ form, file }) => `${form} in ${file.replace(/\d+/, 'N')}`);

describe('the search for markers', () => {
  it('sees a deleted key that shares its beginning with the key before', async () => {
    await engine.write((batch) =>
      ['ann', 'ben', 'cem'].forEach((name) => batch.delete(textTagKey(`email:${name}`, 0))),
    );
    await engine.close();
    expect(await filesWith(directory.path, ['email:ben'])).toEqual([]);
    expect(placesOf('email:ben')).toEqual(['text in N.sst']);
    expect(placesOf('email:bea')).toEqual([]);
  });

  it('sees a value that spans two blocks of the write-ahead log', async () => {
    const marker = `<${'x'.repeat(32 * KiB)}>`;
    await engine.write((batch) => batch.put(pageKey(0), Buffer.from(marker)));
    expect(await filesWith(directory.path, [marker])).toEqual([]);
    expect(placesOf(marker)).toEqual(['text in N.log']);
  });

  it('sees a key in the manifest, and in hexadecimal in the diagnostic log', async () => {
    const key = textTagKey('email:ann', 0);
    await engine.write((batch) => batch.delete(key));
    await engine.compact({ gte: key, lt: keyAfter(key) });
    await engine.close();
    expect(placesOf('email:ann')).toEqual(expect.arrayContaining(['text in LOG', 'text in MANIFEST-N']));
  });

  it('sees a hash in a block of an index, even after the block is deleted', async () => {
    const entries = new Entries();
    for (const value of ['name:ann', 'name:ben', 'name:cem']) entries.push(hashValue(value), 0, 0);
    await engine.write((batch) => batch.put(indexBlockKey(1, 0), entries.sorted().encode(0)));
    expect(placesOf('name:ben')).toEqual(['hash in N.log']);
    await engine.flush();
    await engine.write((batch) => batch.delete(indexBlockKey(1, 0)));
    await engine.close();
    expect(placesOf('name:ben')).toEqual(['hash in N.sst']);
  });
});
