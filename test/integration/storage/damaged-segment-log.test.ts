// Damages the files of a segment log on a real disk. Opening the log must return the exact durable
// prefix or refuse clearly. It must never lose payloads silently.
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { StoreError } from '../../../src/domain/errors.ts';
import { nodeFileSystem } from '../../../src/storage/files/node-file-system.ts';
import { inspectSegmentLog } from '../../../src/storage/log/segment-log/inspect.ts';
import { SEGMENT_HEADER_BYTES } from '../../../src/storage/log/segment-log/segment-header.ts';
import { SegmentLog } from '../../../src/storage/log/segment-log/segment-log.ts';
import { eventually } from '../../support/eventually.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { TEST_SEED } from '../../support/runs.ts';

const LOG_ID = 11;
const SEGMENT_BYTES = 16 << 10;

let directory: string;

beforeEach(() => {
  directory = fs.mkdtempSync(path.join(os.tmpdir(), 'graveyar-damage-'));
});

afterEach(() => {
  fs.rmSync(directory, { recursive: true, force: true });
});

async function openLog(found: Map<number, string> = new Map(), create = false): Promise<SegmentLog> {
  return SegmentLog.open({
    fileSystem: nodeFileSystem,
    directory,
    logId: LOG_ID,
    segmentBytes: SEGMENT_BYTES,
    create,
    visit: (payload, number) => found.set(number, Buffer.from(payload).toString('latin1')),
  });
}

interface Written {
  readonly texts: readonly string[];
  /** Offset after the last frame in the last segment that holds frames. */
  readonly end: number;
  readonly lastSegment: string;
  readonly offsets: readonly number[];
}

/**
 * Writes payloads of about `length` bytes, each with its own sync. With `close`, a mark states that
 * the last payload is durable.
 */
async function write(count: number, length: number, close: boolean): Promise<Written> {
  const log = await openLog(new Map(), true);
  const texts = Array.from({ length: count }, (_, i) => `payload ${i} `.padEnd(length + (i % 7), 'x'));
  const places: { segment: number; offset: number }[] = [];
  for (const text of texts) {
    const { segment, offsets } = await log.append([[Buffer.from(text)]]);
    places.push({ segment, offset: offsets[0] ?? 0 });
  }
  // The open log may rename the segment that it is preparing at any moment.
  const image = save(fs.readdirSync(directory).filter((name) => !name.endsWith('.preparing')));
  await log.close();
  if (!close) restore(image);
  const last = places.at(-1) ?? { segment: 1, offset: 0 };
  return {
    texts,
    end: last.offset + 24 + (texts.at(-1)?.length ?? 0),
    lastSegment: `${directory}/${String(last.segment).padStart(10, '0')}.segment`,
    offsets: places.filter(({ segment }) => segment === last.segment).map(({ offset }) => offset),
  };
}

function save(names = fs.readdirSync(directory)): Map<string, Buffer> {
  return new Map(names.map((name) => [name, fs.readFileSync(`${directory}/${name}`)]));
}

function restore(image: Map<string, Buffer>): void {
  for (const name of fs.readdirSync(directory)) if (!image.has(name)) fs.unlinkSync(`${directory}/${name}`);
  for (const [name, bytes] of image) fs.writeFileSync(`${directory}/${name}`, bytes);
}

/**
 * Starts a log on the directory. Returns the payloads, or the refusal. An inspection before the
 * start must give the same result.
 */
async function start(): Promise<string[] | StoreError> {
  const inspection = await inspectSegmentLog(nodeFileSystem, directory, LOG_ID);
  const before = save();
  const found = new Map<number, string>();
  try {
    const log = await openLog(found);
    await log.close();
  } catch (error) {
    expect(error).toBeInstanceOf(StoreError);
    expect(inspection.problems).toEqual([(error as StoreError).message]);
    expect(save(), 'a refusal must not change anything').toEqual(before);
    return error as StoreError;
  }
  expect(inspection.problems).toEqual([]);
  expect(inspection.frames).toBe(found.size);
  const again = new Map<number, string>();
  await (await openLog(again)).close();
  expect(again, 'a second start must find the same payloads').toEqual(found);
  return [...found.values()];
}

function flip(file: string, offset: number, bit: number): void {
  const descriptor = fs.openSync(file, 'r+');
  const byte = Buffer.alloc(1);
  fs.readSync(descriptor, byte, 0, 1, offset);
  byte[0] = (byte[0] ?? 0) ^ (1 << bit);
  fs.writeSync(descriptor, byte, 0, 1, offset);
  fs.closeSync(descriptor);
}

function expectClear(refusal: string[] | StoreError): void {
  expect(refusal).toMatchObject({ code: 'STORAGE_CORRUPT' });
  const { message } = refusal as StoreError;
  expect(message).toContain(directory);
  expect(message).toMatch(/run "graveyar backup restore" into a new directory/);
  expect(message).toMatch(/rejoin with an empty data directory/);
}

describe('damaged segment log', () => {
  it('refuses a file that is truncated anywhere in its last frames', async () => {
    const { end, lastSegment, offsets } = await write(20, 60, false);
    const whole = fs.readFileSync(lastSegment);
    for (let size = (offsets.at(-4) ?? 0) - 1; size <= end + 8; size++) {
      fs.writeFileSync(lastSegment, whole.subarray(0, size));
      expectClear(await start());
    }
  });

  it('keeps the exact prefix if the last frame was only partly written', async () => {
    const { texts, end, lastSegment, offsets } = await write(20, 60, false);
    const image = save();
    for (let size = offsets.at(-1) ?? 0; size <= end; size++) {
      restore(image);
      const bytes = Buffer.from(image.get(path.basename(lastSegment)) ?? []);
      bytes.fill(0, size);
      fs.writeFileSync(lastSegment, bytes);
      expect(await start()).toEqual(size === end ? texts : texts.slice(0, -1));
    }
  });

  it('refuses every flipped bit in a frame that later frames or a mark prove durable', async () => {
    const { lastSegment, offsets, end } = await write(12, 40, true);
    const image = save();
    const from = offsets.at(-3) ?? 0;
    const lengths = offsets.map((offset, i) => ({ offset, next: offsets[i + 1] ?? end }));
    for (let offset = from; offset < end; offset++) {
      const frame = lengths.find((one) => offset >= one.offset && offset < one.next);
      // The padding before the next frame is covered by no checksum and has no meaning.
      const textEnd = (frame?.offset ?? 0) + 24 + readLength(image, lastSegment, frame?.offset ?? 0);
      if (offset >= textEnd) continue;
      restore(image);
      flip(lastSegment, offset, offset % 8);
      expectClear(await start());
    }
  });

  it('continues after a damaged mark, in the middle and before the last flush', async () => {
    const log = await openLog(new Map(), true);
    const texts = Array.from({ length: 6 }, (_, i) => `payload ${i} `.padEnd(40, 'x'));
    const offsets: number[] = [];
    for (const text of texts) {
      const { offsets: own } = await log.append([[Buffer.from(text)]]);
      const offset = own[0] ?? 0;
      offsets.push(offset);
      // An idle log writes a mark after the flush. The next flush follows the mark.
      await eventually('the mark', () => {
        log.confirm();
        const behind = fs.readFileSync(`${directory}/0000000001.segment`).subarray(offset + 64, offset + 64 + 24);
        return behind.some((byte) => byte !== 0);
      });
    }
    const image = save();
    await log.close();
    const file = `${directory}/0000000001.segment`;
    for (const [i, offset] of offsets.entries()) {
      if (i === 0) continue;
      expect(offset - (offsets[i - 1] ?? 0), 'a frame and a mark').toBe(64 + 24);
      for (let byte = offset - 24; byte < offset; byte++) {
        restore(image);
        flip(file, byte, byte % 8);
        expect(await start(), `byte ${byte} of the mark before frame ${i + 1}`).toEqual(texts);
      }
    }
    restore(image);
    for (let byte = (offsets[5] ?? 0) - 24; byte < (offsets[5] ?? 0) + 30; byte++) flip(file, byte, 3);
    // The mark after the last flush proves that the flush existed.
    expectClear(await start());
  });

  it(`keeps the prefix or refuses after a flipped bit anywhere (seed ${TEST_SEED})`, async () => {
    const { texts } = await write(120, 250, false);
    const image = save();
    const random = new SeededRandom(TEST_SEED);
    const files = [...image.keys()];
    let refused = 0;
    for (let round = 0; round < 150; round++) {
      restore(image);
      const name = files[random.below(files.length)] ?? '';
      const file = `${directory}/${name}`;
      flip(file, random.below(image.get(name)?.length ?? 0), random.below(8));
      const outcome = await start();
      if (Array.isArray(outcome)) {
        // Only the last payload may be missing, because nothing written later proves that it was
        // durable.
        expect(outcome).toEqual(texts.slice(0, outcome.length));
        expect(outcome.length).toBeGreaterThanOrEqual(texts.length - 1);
      } else {
        refused++;
        expectClear(outcome);
      }
    }
    expect(refused).toBeGreaterThan(20);
  });

  it('refuses a gap before synced frames and names file, byte and frame', async () => {
    const { offsets, lastSegment } = await write(10, 100, false);
    const hole = offsets[5] ?? 0;
    const bytes = fs.readFileSync(lastSegment);
    bytes.fill(0, hole, hole + 512);
    fs.writeFileSync(lastSegment, bytes);
    const outcome = await start();
    expectClear(outcome);
    expect((outcome as StoreError).message).toContain(`${lastSegment} is damaged at byte ${hole}, frame 6`);
  });

  it('permanently removes an unsynced flush whose sectors reached the disk out of order', async () => {
    const log = await openLog(new Map(), true);
    await log.append([[Buffer.from('synced')]]);
    // One flush of three batches. The disk decides which parts survive a crash.
    const places = await Promise.all(
      ['one', 'two', 'three'].map((text) => log.append([[Buffer.from(text.padEnd(40))]])),
    );
    const image = save();
    await log.close();
    restore(image);
    flip(`${directory}/0000000001.segment`, (places[0]?.offsets[0] ?? 0) + 30, 0);
    expect(await start()).toEqual(['synced']);
    const again = await openLog();
    await again.append([[Buffer.from('ONE'.padEnd(40))]]);
    await again.close();
    expect(await start()).toEqual(['synced', 'ONE'.padEnd(40)]);
  });

  it('refuses a missing, a renamed, a blank and an unreadable segment', async () => {
    await write(300, 200, true);
    const image = save();
    const names = fs.readdirSync(directory).sort();
    expect(names.length).toBeGreaterThan(4);
    const [first = '', second = '', third = ''] = names;

    fs.unlinkSync(`${directory}/${second}`);
    expectClear(await start());

    restore(image);
    fs.writeFileSync(`${directory}/${second}`, image.get(third) ?? '');
    expectClear(await start());

    restore(image);
    fs.writeFileSync(`${directory}/${second}`, Buffer.alloc(SEGMENT_BYTES));
    expectClear(await start());

    restore(image);
    const blank = Buffer.from(image.get(first) ?? []);
    blank.fill(0, SEGMENT_HEADER_BYTES);
    fs.writeFileSync(`${directory}/${first}`, blank);
    expectClear(await start());

    restore(image);
    for (const name of names) fs.unlinkSync(`${directory}/${name}`);
    expectClear(await start());
  });

  it('reports a newer format as such, not as damage', async () => {
    await write(1, 10, true);
    const file = `${directory}/0000000001.segment`;
    const bytes = fs.readFileSync(file);
    bytes.writeUInt32LE(2, 8);
    const { checksum } = await import('../../../src/storage/record/checksum.ts');
    bytes.writeUInt32LE(checksum(bytes.subarray(0, 32)), 32);
    fs.writeFileSync(file, bytes);
    await expect(openLog()).rejects.toMatchObject({
      code: 'STORAGE_FORMAT_TOO_NEW',
      details: { found: 2, supported: 1 },
    });
  });

  it('ignores and removes a segment that was being prepared', async () => {
    const { texts } = await write(5, 20, true);
    fs.writeFileSync(`${directory}/0000000002.segment.preparing`, Buffer.alloc(100, 7));
    expect(await start()).toEqual(texts);
    expect(fs.readdirSync(directory)).toEqual(['0000000001.segment']);
  });

  it('leaves even a segment that was being prepared when it refuses', async () => {
    const { lastSegment, offsets } = await write(5, 20, true);
    fs.writeFileSync(`${directory}/0000000002.segment.preparing`, Buffer.alloc(100, 7));
    flip(lastSegment, (offsets[1] ?? 0) + 30, 0);
    expectClear(await start());
  });
});

function readLength(image: Map<string, Buffer>, file: string, offset: number): number {
  return image.get(path.basename(file))?.readUInt32LE(offset + 4) ?? 0;
}
