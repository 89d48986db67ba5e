/**
 * The bytes of a bundle: consecutive records of one stream, with their headers first and then all
 * their events. So the events are a ReadResponse as they are, and a load needs no object for a
 * record. Layout: src/storage/FORMAT.md, "Bundles". Pure.
 */
import { Buffer } from 'node:buffer';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { readU32, readU64, writeU32, writeU64 } from '../../../lib/big-endian.ts';
import { KiB } from '../../../lib/sizes.ts';
import { eventsStartAt, StoredRecord } from '../../record/record.ts';
import { streamPartAt } from '../../record/removed-records.ts';

/** The records of a bundle begin in one window of revisions, so a read knows where to look. */
export const WINDOW_REVISIONS = 128;
export const BUNDLE_BYTES_MAX = 256 * KiB;
/** Fewer pages than this cost less than a bundle. */
export const BUNDLE_RECORDS_MIN = 4;

/** Offsets of the fields. */
const OFFSET = 0;
const LAST_POSITION = 8;
const EVENTS_START = 16;
const HEADERS = 20;

const COMPRESSION = { params: { [constants.ZSTD_c_compressionLevel]: 1, [constants.ZSTD_c_checksumFlag]: 1 } };

/** What a bundle has, and where it is. */
export interface BundlePlace {
  readonly streamNumber: number;
  readonly firstRevision: number;
  /** The number of events. */
  readonly count: number;
  /** Where it begins, if all files are taken as one. No two bundles ever have the same offset. */
  readonly offset: number;
  readonly storedBytes: number;
  readonly bytes: number;
}

/** Returns the window of a revision. */
export function windowOf(revision: number): number {
  return Math.floor(revision / WINDOW_REVISIONS);
}

/** Returns the bundle that will be stored at `offset`. The records must be consecutive. */
export function encodeBundle(offset: number, records: readonly StoredRecord[]): Uint8Array {
  const headers = records.map(({ bytes }) => bytes.subarray(0, eventsStartAt(bytes, 0)));
  const events = records.map((record) => record.wire(0, record.count));
  const bundle = Buffer.concat([new Uint8Array(HEADERS), ...headers, ...events]);
  const { firstPosition = 0, count = 0 } = records.at(-1) ?? {};
  writeU64(bundle, OFFSET, offset);
  writeU64(bundle, LAST_POSITION, firstPosition + count - 1);
  writeU32(
    bundle,
    EVENTS_START,
    headers.reduce((sum, { length }) => sum + length, HEADERS),
  );
  return bundle;
}

/** Returns the bytes to store. */
export function compressBundle(bundle: Uint8Array): Uint8Array {
  return zstdCompressSync(bundle, COMPRESSION);
}

/** Reverses {@link compressBundle}. Throws if the bytes are not those of the place. */
export function expandBundle(place: BundlePlace, stored: Uint8Array): Uint8Array {
  // With room to spare, the result is one buffer, and needs no copy.
  const options = { chunkSize: place.bytes + constants.Z_MIN_CHUNK, maxOutputLength: place.bytes };
  const bundle = zstdDecompressSync(stored, options);
  if (!isBundleAt(place, bundle))
    throw new Error('it is incomplete, or is not the bundle that was expected at this offset');
  return bundle;
}

/** Returns whether these bytes are the bundle of the place. */
export function isBundleAt({ offset, bytes }: BundlePlace, bundle: Uint8Array): boolean {
  return bundle.length === bytes && readU64(bundle, OFFSET) === offset;
}

/** Returns a view of all events. */
export function eventsOf(bundle: Uint8Array): Uint8Array {
  return bundle.subarray(readU32(bundle, EVENTS_START));
}

/** Returns the position of the last event. */
export function lastPositionOf(bundle: Uint8Array): number {
  return readU64(bundle, LAST_POSITION);
}

/** Returns copies of the records that have revisions from `first` to `last`. */
export function recordsOf(bundle: Uint8Array, streamId?: string, first = 0, last = Infinity): StoredRecord[] {
  const records: StoredRecord[] = [];
  const hints = { streamId };
  const headersEnd = readU32(bundle, EVENTS_START);
  for (let header = HEADERS, events = headersEnd; header < headersEnd;) {
    const headerEnd = eventsStartAt(bundle, header);
    // A header ends with the length of its events.
    const eventsEnd = events + readU32(bundle, headerEnd - 4);
    const { firstRevision = 0, count = 0 } = streamPartAt(bundle, header) ?? {};
    if (firstRevision <= last && firstRevision + count > first) {
      const bytes = Buffer.concat([bundle.subarray(header, headerEnd), bundle.subarray(events, eventsEnd)]);
      records.push(new StoredRecord(bytes, hints));
    }
    header = headerEnd;
    events = eventsEnd;
  }
  return records;
}
