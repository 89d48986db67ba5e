/**
 * The file that carries the index of the bundles from a clean stop to the next start. That start
 * deletes it, so after a crash there is none, and no bundle is trusted. Layout:
 * src/storage/FORMAT.md, "Bundles".
 */
import { Buffer } from 'node:buffer';
import { checksum } from '../../record/checksum.ts';
import type { KeyValueReader } from '../../key-value/key-value.ts';
import { metaKeys } from '../keys.ts';
import type { BundleDirectory } from './bundle-files.ts';
import type { BundlePlace } from './bundle.ts';

const VERSION = 1;
const FIELDS = ['streamNumber', 'firstRevision', 'count', 'offset', 'storedBytes', 'bytes'] as const;
const FIELD_BYTES = 6;
const PLACE_BYTES = FIELDS.length * FIELD_BYTES;
/** The checksum, and the length of the header. */
const PREFIX_BYTES = 8;

interface Header {
  /** The offsets at which the files begin, and the one at which the last file ends. */
  readonly starts: readonly number[];
  readonly end: number;
  /** The position at which the idle pass goes on. */
  readonly passed: number;
}

export interface SavedIndex extends Header {
  /** The number of places, or more. */
  readonly size: number;
  readonly places: Iterable<BundlePlace>;
}

/** Writes the file. `state` must not change any more. */
export async function saveIndex(directory: BundleDirectory, state: KeyValueReader, index: SavedIndex): Promise<void> {
  const { starts, end, passed } = index;
  const header = Buffer.from(JSON.stringify({ stamp: await stampOf(state), starts, end, passed }));
  const bytes = Buffer.alloc(PREFIX_BYTES + header.length + PLACE_BYTES * index.size);
  let at = bytes.writeUInt32BE(header.length, 4) + header.copy(bytes, PREFIX_BYTES);
  for (const place of index.places) for (const field of FIELDS) at = bytes.writeUIntBE(place[field], at, FIELD_BYTES);
  bytes.writeUInt32BE(checksum(bytes.subarray(4, at)));
  const file = await directory.fileSystem.open(indexPath(directory), 'create');
  try {
    await file.write([bytes.subarray(0, at)], 0);
    await file.datasync();
  } finally {
    await file.close();
  }
  await directory.fileSystem.syncDirectory(directory.path);
}

/** Returns null if the file is missing or incomplete, or was saved for another state. */
export async function readSavedIndex(directory: BundleDirectory, state: KeyValueReader): Promise<SavedIndex | null> {
  const { fileSystem, path } = directory;
  if (!(await fileSystem.exists(path)) || !(await fileSystem.exists(indexPath(directory)))) return null;
  const file = await fileSystem.open(indexPath(directory), 'read');
  let bytes: Buffer;
  try {
    await file.read((bytes = Buffer.alloc(await file.size())), 0);
  } finally {
    await file.close();
  }
  if (bytes.length <= PREFIX_BYTES || bytes.readUInt32BE() !== checksum(bytes.subarray(4))) return null;
  const placesAt = PREFIX_BYTES + bytes.readUInt32BE(4);
  const header = JSON.parse(bytes.toString('utf8', PREFIX_BYTES, placesAt)) as Header & { readonly stamp: string };
  if (header.stamp !== (await stampOf(state))) return null;
  return { ...header, size: (bytes.length - placesAt) / PLACE_BYTES, places: placesIn(bytes.subarray(placesAt)) };
}

/** Returns the path of the file. */
export function indexPath({ path }: BundleDirectory): string {
  return `${path}/index`;
}

function* placesIn(bytes: Buffer): Generator<BundlePlace> {
  for (let at = 0; at < bytes.length;) {
    const place = { streamNumber: 0, firstRevision: 0, count: 0, offset: 0, storedBytes: 0, bytes: 0 };
    for (const field of FIELDS) place[field] = bytes.readUIntBE((at += FIELD_BYTES) - FIELD_BYTES, FIELD_BYTES);
    yield place;
  }
}

/** Tells a state from those that have other events, or have erased or reclaimed more of them. */
async function stampOf(state: KeyValueReader): Promise<string> {
  const values = await state.getMany([metaKeys.applied, metaKeys.erased, metaKeys.reclaim]);
  return [VERSION, ...values.map((value) => Buffer.from(value ?? []).toHex())].join();
}
