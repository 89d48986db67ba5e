/**
 * Scenarios for the log on a prepared disk, which simulated seeds would produce only by chance.
 * Each throws if the log misbehaves.
 */
import { SegmentLog } from '../../src/storage/log/segment-log/segment-log.ts';
import { MemoryFileSystem } from '../support/disk/memory-file-system.ts';
import { ensure } from '../simulation/virtual/violation.ts';

const DIRECTORY = '/log';
const SEGMENT = `${DIRECTORY}/0000000001.segment`;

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

/**
 * After a crash, the end of a flush survives but its beginning does not. The next flush ends
 * exactly where a frame of the old one begins.
 */
export async function tornFlushLeavesNothing(): Promise<void> {
  const fileSystem = new MemoryFileSystem(1);
  await fileSystem.makeDirectory(DIRECTORY);
  const { log } = await open(fileSystem);
  await log.append([[bytesOf('kept')]]);
  const torn = await Promise.all(
    log.appendAll(['lost-1', 'lost-2', 'lost-3'].map((text) => ({ payloads: [[bytesOf(text)]] }))),
  );
  const [from, to] = torn.map(({ offsets }) => offsets[0] ?? 0);
  fileSystem.kill();
  fileSystem.replace(SEGMENT, fileSystem.bytes(SEGMENT).slice().fill(0, from, to));

  const second = await open(fileSystem);
  ensure(second.payloads.join() === 'kept', 'a torn flush is discarded', () => second.payloads.join());
  await second.log.append([[bytesOf('next-1')]]);
  fileSystem.kill();

  const third = await open(fileSystem);
  ensure(third.payloads.join() === 'kept,next-1', 'the log ends with the last write', () => third.payloads.join());
}
