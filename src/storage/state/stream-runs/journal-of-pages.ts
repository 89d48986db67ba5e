/**
 * Encodes the entries of the stream index and the heads of pages straight into the layout of the
 * journal, without an object for each key and value. The bytes equal those of `keys.ts` and
 * `values.ts`.
 */
import { Buffer } from 'node:buffer';
import { readU16, writeU16, writeU32, writeU64 } from '../../../lib/big-endian.ts';
import type { Page } from '../../record/page.ts';
import { RECORD_HEADER_BYTES } from '../../record/record.ts';
import { RemovedRange } from '../../record/removed-records.ts';
import { keyKinds } from '../keys.ts';
import { HEAD_BYTES, LENGTH_BYTES } from './open-run.ts';
import { INDEX_KEY_BYTES, PLACE_BYTES } from './pack.ts';

const INDEX_ENTRY_BYTES = LENGTH_BYTES + INDEX_KEY_BYTES + PLACE_BYTES;
const APPEND_BYTES = INDEX_ENTRY_BYTES + LENGTH_BYTES + 1 + HEAD_BYTES;
const STREAM_ID_LENGTH_AT = 2;

/** Returns an entry and a head for each record and stub. Later heads supersede earlier ones. */
export function journalOfPages(pages: readonly Page[]): Uint8Array {
  let length = 0;
  for (const { appends } of pages) {
    for (const one of appends) {
      if (!(one instanceof RemovedRange)) length += APPEND_BYTES + readU16(one.bytes, STREAM_ID_LENGTH_AT);
    }
  }
  const journal = Buffer.allocUnsafeSlow(length);
  let at = 0;
  for (const { appends, position } of pages) {
    for (const append of appends) {
      if (append instanceof RemovedRange) continue;
      const { bytes, streamNumber, firstRevision, firstPosition, count } = append;
      writeU16(journal, at, INDEX_KEY_BYTES);
      journal[at + 2] = keyKinds.streamIndex;
      writeU64(journal, at + 3, streamNumber);
      writeU64(journal, at + 11, firstRevision);
      writeU64(journal, at + 19, firstPosition);
      writeU32(journal, at + 27, firstPosition - position);
      writeU32(journal, at + 31, count);
      at += INDEX_ENTRY_BYTES;
      const idLength = readU16(bytes, STREAM_ID_LENGTH_AT);
      writeU16(journal, at, 1 + idLength);
      journal[at + 2] = keyKinds.streamHead;
      for (let i = 0; i < idLength; i += 1) journal[at + 3 + i] = bytes[RECORD_HEADER_BYTES + i] ?? 0;
      at += 3 + idLength;
      writeU64(journal, at, streamNumber);
      writeU64(journal, at + 8, firstRevision + count - 1);
      writeU64(journal, at + 16, firstPosition + count - 1);
      at += HEAD_BYTES;
    }
  }
  return journal;
}
