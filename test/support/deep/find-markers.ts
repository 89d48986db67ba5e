/**
 * Searches data directories and unencrypted archives for markers, in every form that their files
 * give to a text. A marker is a text that a test has put into exactly one place.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import { Entries } from '../../../src/storage/indexes/entries.ts';
import { hashValue } from '../../../src/storage/indexes/value-hashes.ts';
import { isInfoLog } from '../../../src/storage/rocks/info-log.ts';
import { INDEX_BLOCKS, indexBlockKey } from '../../../src/storage/state/keys.ts';
import { withBundles } from '../expand-bundles.ts';
import { isBallast } from './ballast.ts';
import { batchEntries, logRecords, tableEntries } from './rocks-files.ts';
import type { RawEntry } from './rocks-files.ts';

export interface Finding {
  readonly marker: string;
  /** The path below the searched directory. */
  readonly file: string;
  /** A hash is an entry in a block of an index. The block may be deleted. */
  readonly form: 'text' | 'hash';
}

const ZSTD_MAGIC = Buffer.from('28b52ffd', 'hex');
const FIRST_BLOCK = indexBlockKey(1, 0);

/** Returns where the files below `directory` have the markers. Their servers may be running. */
export function findMarkers(directory: string, markers: readonly string[]): Finding[] {
  return [...readFiles(directory)].flatMap(([path, bytes]) => {
    const { text, entries = [] } = decode(path, bytes);
    const hashes = indexedHashes(entries);
    const file = relative(directory, path);
    return markers.flatMap((marker): Finding[] => {
      const forms: Finding['form'][] = [];
      if (bytes.includes(marker) || text?.includes(marker) === true) forms.push('text');
      if (hashes.has(hashValue(marker))) forms.push('hash');
      return forms.map((form) => ({ marker, file, form }));
    });
  });
}

/** If a file disappears, its content may have moved to a new file. So the listing is repeated. */
function readFiles(directory: string): Map<string, Buffer> {
  const files = new Map<string, Buffer>();
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
      const path = join(entry.parentPath, entry.name);
      try {
        if (entry.isFile() && !isBallast(path)) files.set(path, readFileSync(path));
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
        hasChanged = true;
      }
    }
  }
  return files;
}

/** Returns the text that the file's format may hide, and the file's entries. */
function decode(path: string, bytes: Buffer): { readonly text?: Buffer; readonly entries?: readonly RawEntry[] } {
  const name = basename(path);
  if (name.endsWith('.sst')) {
    const entries = tableEntries(bytes);
    return { text: Buffer.concat(entries.map(({ key }) => key)), entries };
  }
  if (/^\d+\.log$/.test(name)) {
    const records = logRecords(bytes);
    return { text: Buffer.concat(records), entries: records.flatMap(batchEntries) };
  }
  if (name.endsWith('.zst')) return { text: withBundles(path, bytes) };
  if (name.startsWith('MANIFEST-')) return { text: Buffer.concat(logRecords(bytes)) };
  if (isInfoLog(name)) {
    const keys = bytes.toString('latin1').match(/[0-9A-F]{16,}/g) ?? [];
    return { text: Buffer.concat(keys.map((key) => Buffer.from(key, 'hex'))) };
  }
  if (bytes.toString('latin1', 0, 8) !== 'gravearc' || !bytes.includes(ZSTD_MAGIC)) return {};
  return { text: zstdDecompressSync(bytes.subarray(bytes.indexOf(ZSTD_MAGIC))) };
}

function indexedHashes(entries: readonly RawEntry[]): ReadonlySet<number> {
  const found = new Set<number>();
  const block = new Entries();
  for (const { key, value } of entries) {
    if (key.compare(FIRST_BLOCK) < 0 || key.compare(INDEX_BLOCKS.lt) >= 0) continue;
    block.decode(value, 0);
    for (const hash of block.hashes.subarray(0, block.length)) found.add(hash);
  }
  return found;
}
