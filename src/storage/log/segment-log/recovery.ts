/**
 * Determines where a log ends and what must be done before it can be written again. Deciding only
 * reads, so an offline check and a start reach the same result; `repair` then makes the changes.
 *
 * The rule (src/storage/FORMAT.md, "Recovery"): the log ends before the first incomplete batch.
 * If anything after it proves that the batch was durable, the log is damaged and refused. Otherwise
 * the bytes after it were never synced and are overwritten with zeros. The last flush is repeated,
 * because it may be readable without being durable: a killed process leaves it in the page cache,
 * and after a failed sync the cache may even mark it clean.
 */
import type { StorageFile } from '../../files/file-system.ts';
import { assert, defined } from '../../../lib/assert.ts';
import { corrupt } from './damage.ts';
import type { SegmentFile } from './segment-file.ts';
import { SEGMENT_HEADER_BYTES } from './segment-header.ts';
import type { SegmentScan } from './segment-scan.ts';
import { scanSegment } from './segment-scan.ts';
import { scanTail } from './tail-scan.ts';
import type { FrameVisitor } from './types.ts';

/** A range of bytes in a segment file. */
export interface ByteRange {
  readonly file: StorageFile;
  readonly from: number;
  readonly to: number;
}

/** The state of a log according to its files. `scans` has one scan for each segment. */
export interface LogState {
  readonly segments: readonly SegmentFile[];
  readonly scans: readonly SegmentScan[];
  /** Index in `segments` of the segment that is written next. Later ones hold nothing. */
  readonly active: number;
  readonly nextNumber: number;
  /** Bytes of writes that were never synced, to be overwritten with zeros. */
  readonly leftovers: readonly ByteRange[];
  /** The frames of the last flush, which is repeated. */
  readonly lastFlush: ByteRange;
  /** Whether a mark states that the last flush is durable. */
  readonly confirmed: boolean;
}

/**
 * Reads the whole log, passes every payload to `visit`, and determines where the log ends. Changes
 * nothing. Throws STORAGE_CORRUPT if frames that were durable cannot be read. `segments` must not
 * be empty.
 */
export async function readLog(segments: readonly SegmentFile[], visit: FrameVisitor): Promise<LogState> {
  const first = defined(segments[0], 'a segment');
  const scans: SegmentScan[] = [];
  let expected = first.header.sequence === 1 ? 1 : null;
  let active = 0;
  for (const [i, segment] of segments.entries()) {
    const scan = await scanSegment(segment, expected, visit);
    scans.push(scan);
    if (scan.firstNumber === null) continue;
    for (let j = scans[active]?.firstNumber === null ? active : active + 1; j < i; j++) {
      await assertBlank(defined(segments[j], 'a segment'), expected);
    }
    expected = scan.nextNumber;
    active = i;
  }
  if (expected === null) {
    throw corrupt(
      first.path,
      SEGMENT_HEADER_BYTES,
      null,
      'earlier segments are missing and none of the remaining ones has a frame',
    );
  }
  const leftovers = await judgeTail(segments, scans, active, expected);
  const scan = defined(scans[active], 'a scan of the active segment');
  const file = defined(segments[active], 'the active segment').file;
  return {
    segments,
    scans,
    active,
    nextNumber: expected,
    leftovers,
    lastFlush: { file, from: scan.lastFlush, to: scan.end },
    confirmed: scan.confirmed,
  };
}

/**
 * Checks that a segment without frames, which lies before a segment with frames, never had any.
 */
async function assertBlank(segment: SegmentFile, expected: number | null): Promise<void> {
  const { usedEnd } = await scanTail(segment, SEGMENT_HEADER_BYTES, Infinity);
  if (usedEnd > 0) {
    const problem = 'no frame can be read here, but later segments hold frames';
    throw corrupt(segment.path, SEGMENT_HEADER_BYTES, expected, problem);
  }
}

async function judgeTail(
  segments: readonly SegmentFile[],
  scans: readonly SegmentScan[],
  active: number,
  cutNumber: number,
): Promise<ByteRange[]> {
  const leftovers: ByteRange[] = [];
  for (let i = active; i < segments.length; i++) {
    const segment = defined(segments[i], 'a segment');
    const from = i === active ? defined(scans[i], 'a scan').end : SEGMENT_HEADER_BYTES;
    const tail = await scanTail(segment, from, cutNumber);
    if (tail.proof !== null) {
      const broken = defined(scans[active], 'a scan');
      const { frame, offset } = tail.proof;
      throw corrupt(
        defined(segments[active], 'a segment').path,
        broken.invalidAt,
        broken.invalidNumber,
        `the frame cannot be read although it had been synced (frame ${frame.number} at byte ${offset} of ` +
          `${segment.path} was written after all frames below ${frame.durableBefore} were)`,
      );
    }
    if (tail.usedEnd > 0) leftovers.push({ file: segment.file, from, to: tail.usedEnd });
  }
  return leftovers;
}

const ZEROS = new Uint8Array(1 << 20);

/**
 * Durably makes the log end where `readLog` determined. After a crash in between, the log is read
 * in the same way.
 */
export async function repair(state: LogState): Promise<void> {
  for (const { file, from, to } of state.leftovers) {
    for (let at = from; at < to; at += ZEROS.length)
      await file.write([ZEROS.subarray(0, Math.min(ZEROS.length, to - at))], at);
    await file.datasync();
  }
  const { file, from, to } = state.lastFlush;
  if (from < to) {
    const bytes = new Uint8Array(to - from);
    const count = await file.read(bytes, from);
    assert(count === bytes.length, `${file.path} shrank while it was recovered`);
    await file.write([bytes], from);
  }
  await file.datasync();
}
