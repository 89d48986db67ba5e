/**
 * The first page of a segment file: which log and segment it belongs to, its format version and its
 * size.
 *
 * Invariant: the header is synced before the file gets its name, and never written again. An
 * invalid header in a file with a segment's name is therefore damage. The first 36 bytes keep their
 * meaning in all format versions, so an old server can distinguish a newer format from damage.
 * Layout: src/storage/FORMAT.md, section "Segment log".
 */
import { StoreError } from '../../../domain/errors.ts';
import { checksum } from '../../record/checksum.ts';
import { corrupt } from './damage.ts';

/** Version of the segment format that this code writes. Newer versions are refused. */
const SEGMENT_FORMAT_VERSION = 1;

/** Offset of the first frame. The header has its own page, so writing frames never touches it. */
export const SEGMENT_HEADER_BYTES = 4096;

/** Offsets must fit into 32 bits. */
export const SEGMENT_BYTES_MAX = 2 ** 32 - 4096;

const MAGIC = Uint8Array.from('graveseg', (char) => char.charCodeAt(0));
const CHECKED_BYTES = 32;

export interface SegmentHeader {
  /** Number of the segment in its log, from 1. An unsigned 32-bit integer. */
  readonly sequence: number;
  /** Size of the file in bytes. */
  readonly bytes: number;
  readonly logId: number;
  /**
   * CRC of the header. The CRC of every frame in the segment continues from it, so frames of other
   * files are never valid.
   */
  readonly seed: number;
}

/** The header page of a new segment. */
export function encodeSegmentHeader(sequence: number, bytes: number, logId: number): Uint8Array {
  const page = new Uint8Array(SEGMENT_HEADER_BYTES);
  const view = new DataView(page.buffer);
  page.set(MAGIC);
  view.setUint32(8, SEGMENT_FORMAT_VERSION, true);
  view.setUint32(12, sequence, true);
  view.setBigUint64(16, BigInt(bytes), true);
  view.setBigUint64(24, BigInt(logId), true);
  view.setUint32(CHECKED_BYTES, checksum(page.subarray(0, CHECKED_BYTES)), true);
  return page;
}

/**
 * Decodes a header page. `sequence` is the number in the file's name. Without `logId`, segments of
 * any log are accepted. Throws STORAGE_CORRUPT if the page is damaged, and STORAGE_FORMAT_TOO_NEW
 * if a newer version wrote it.
 */
export function decodeSegmentHeader(page: Uint8Array, path: string, sequence: number, logId?: number): SegmentHeader {
  if (page.length < CHECKED_BYTES + 4) throw corrupt(path, 0, null, 'the file ends within its header');
  const view = new DataView(page.buffer, page.byteOffset, page.byteLength);
  const seed = view.getUint32(CHECKED_BYTES, true);
  const magic = MAGIC.every((byte, i) => page[i] === byte);
  if (!magic || checksum(page.subarray(0, CHECKED_BYTES)) !== seed) {
    throw corrupt(path, 0, null, 'the segment header is damaged');
  }
  const version = view.getUint32(8, true);
  if (version > SEGMENT_FORMAT_VERSION) {
    throw new StoreError(
      'STORAGE_FORMAT_TOO_NEW',
      `${path} has segment format ${version}, but this server reads only up to ${SEGMENT_FORMAT_VERSION}: start the newer version that wrote it.`,
      { path, found: version, supported: SEGMENT_FORMAT_VERSION },
    );
  }
  const header = {
    sequence: view.getUint32(12, true),
    bytes: Number(view.getBigUint64(16, true)),
    logId: Number(view.getBigUint64(24, true)),
    seed,
  };
  if (header.sequence !== sequence) {
    throw corrupt(
      path,
      12,
      null,
      `the file name says segment ${sequence}, but the header says segment ${header.sequence}`,
    );
  }
  if (logId !== undefined && header.logId !== logId) {
    throw corrupt(path, 24, null, `the segment belongs to log ${header.logId}, not to log ${logId}`);
  }
  return header;
}
