/**
 * Scenarios for the log on a prepared disk, which simulated seeds would produce only by chance.
 * Each throws if the log misbehaves.
 */
import { isStoreError } from '../../../src/domain/errors.ts';
import { FRAME_HEADER_BYTES, frameBytes } from '../../../src/storage/log/segment-log/frame.ts';
import { SegmentLog } from '../../../src/storage/log/segment-log/segment-log.ts';
import { MemoryFileSystem } from '../../support/disk/memory-file-system.ts';
import { ensure } from '../simulation/virtual/violation.ts';

const DIRECTORY = '/log';
const SEGMENT = `${DIRECTORY}/0000000001.segment`;
const BLOCK_BYTES = 4096;

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);

async function open(fileSystem: MemoryFileSystem): Promise<{ readonly log: SegmentLog; readonly payloads: string[] }> {
  const payloads: string[] = [];
  const log = await SegmentLog.open({
    fileSystem,
    directory: DIRECTORY,
    logId: 1,
    segmentBytes: 16_384,
    visit: (payload) => payloads.push(new TextDecoder().decode(payload)),
  });
  return { log, payloads };
}

async function newLog(): Promise<{ readonly fileSystem: MemoryFileSystem; readonly log: SegmentLog }> {
  const fileSystem = new MemoryFileSystem(1);
  await fileSystem.makeDirectory(DIRECTORY);
  return { fileSystem, log: (await open(fileSystem)).log };
}

/** Appends the text in a flush of its own, and returns where its frame begins and ends. */
async function flush(log: SegmentLog, text: string): Promise<{ readonly from: number; readonly to: number }> {
  const [from = 0] = (await log.append([[bytesOf(text)]])).offsets;
  return { from, to: from + frameBytes(text.length) };
}

/** Ends the process, and replaces a range of the segment by zeros. */
function killAndBlank(fileSystem: MemoryFileSystem, from: number, to: number): void {
  fileSystem.kill();
  fileSystem.replace(SEGMENT, fileSystem.bytes(SEGMENT).slice().fill(0, from, to));
}

/**
 * After a crash, the end of a flush survives but its beginning does not. The next flush ends
 * exactly where a frame of the old one begins. That is the end of a block, so it writes no zeros.
 */
export async function tornFlushLeavesNothing(): Promise<void> {
  const { fileSystem, log } = await newLog();
  const { to: from } = await flush(log, 'kept');
  const length = BLOCK_BYTES - (from % BLOCK_BYTES) - FRAME_HEADER_BYTES;
  const torn = ['l'.repeat(length), 'lost-2', 'lost-3'];
  await Promise.all(log.appendAll(torn.map((text) => ({ payloads: [[bytesOf(text)]] }))));
  killAndBlank(fileSystem, from, from + frameBytes(length));

  const second = await open(fileSystem);
  ensure(second.payloads.join() === 'kept', 'a torn flush is discarded', () => second.payloads.join());
  await flush(second.log, 'n'.repeat(length));
  fileSystem.kill();

  const { payloads } = await open(fileSystem);
  ensure(payloads.length === 2, 'the log ends with the last write', () => payloads.slice(2).join());
}

/** A frame is lost although a later flush proves that it was durable. */
export async function holeIsRefused(): Promise<void> {
  const { fileSystem, log } = await newLog();
  await flush(log, 'first');
  const { from, to } = await flush(log, 'second');
  await flush(log, 'third');
  killAndBlank(fileSystem, from, to);

  const outcome = await open(fileSystem).then(
    ({ payloads }) => payloads.join(),
    (error: unknown) => (isStoreError(error) ? error.code : String(error)),
  );
  ensure(outcome === 'STORAGE_CORRUPT', 'a log with a hole is refused', () => outcome);
}

/** The mark between two flushes is lost. It has no content, so the log goes on behind it. */
export async function damagedMarkLosesNothing(): Promise<void> {
  const { fileSystem, log } = await newLog();
  const first = await flush(log, 'first');
  await log.close();
  const second = await flush((await open(fileSystem)).log, 'second');
  ensure(first.to < second.from, 'a mark follows the last flush before a close', () => 'there is none');
  killAndBlank(fileSystem, first.to, second.from);

  const { payloads } = await open(fileSystem);
  ensure(payloads.join() === 'first,second', 'a flush behind a damaged mark is kept', () => payloads.join());
}

/** After a failed sync, the next process can read a flush that the disk does not have. */
export async function recoveredFlushIsDurable(): Promise<void> {
  const { fileSystem, log } = await newLog();
  await flush(log, 'first');
  // The first operation of a flush is its write, and the second is its sync.
  fileSystem.failAt(fileSystem.operations + 2);
  await flush(log, 'u'.repeat(BLOCK_BYTES)).catch(() => undefined);
  fileSystem.kill();
  const recovered = (await open(fileSystem)).payloads.length;
  ensure(recovered === 2, 'a flush whose sync has failed is readable', () => `${recovered} frames`);
  fileSystem.crash();

  const { payloads } = await open(fileSystem);
  ensure(payloads.length === 2, 'a recovered flush survives a power loss', () => `${payloads.length} frames`);
}
