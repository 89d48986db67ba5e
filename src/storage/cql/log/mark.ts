/**
 * The mark of the log: the `meta` entries of the event state, in one value. Layout: a version (1
 * byte, now 1), then for each entry the second byte of its key (1), the length of its value (4,
 * big-endian) and the value, in the order of the keys.
 */
import { StoreError } from '../../../domain/errors.ts';
import { readU32, writeU32 } from '../../../lib/big-endian.ts';
import { corruption } from '../../record/corruption.ts';
import { keyKinds } from '../../state/keys.ts';

const VERSION = 1;
const HEADER = 5;

/** Values of `meta` entries, by the second byte of their key. */
export type MetaEntries = ReadonlyMap<number, Uint8Array>;

/** Whether a key belongs to an entry of the mark. */
export function isMeta(key: Uint8Array): boolean {
  return key[0] === keyKinds.meta;
}

/** The mark for these entries. */
export function encodeMark(entries: MetaEntries): Uint8Array {
  const sorted = [...entries].sort(([a], [b]) => a - b);
  const mark = Buffer.alloc(sorted.reduce((sum, [, value]) => sum + HEADER + value.length, 1));
  mark[0] = VERSION;
  let at = 1;
  for (const [key, value] of sorted) {
    mark[at] = key;
    writeU32(mark, at + 1, value.length);
    mark.set(value, at + HEADER);
    at += HEADER + value.length;
  }
  return mark;
}

/** Null is the mark of an empty log. Throws STORAGE_FORMAT_TOO_NEW and STORAGE_CORRUPT. */
export function decodeMark(mark: Uint8Array | null): MetaEntries {
  const entries = new Map<number, Uint8Array>();
  if (mark === null) return entries;
  const found = mark[0] ?? 0;
  if (found > VERSION) {
    const message = `the metadata of the event log has version ${found}, but this version of graveyar reads only up to ${VERSION}: start the newer version that wrote it`;
    throw new StoreError('STORAGE_FORMAT_TOO_NEW', message, { path: 'the log', found, supported: VERSION });
  }
  for (let at = 1; at < mark.length;) {
    const end = at + HEADER + (at + HEADER <= mark.length ? readU32(mark, at + 1) : 0);
    if (at + HEADER > mark.length || end > mark.length)
      throw corruption('metadata of the event log', 'an entry is cut off');
    entries.set(mark[at] ?? 0, mark.subarray(at + HEADER, end));
    at = end;
  }
  return entries;
}
