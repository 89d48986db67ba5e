// The segment log on a disk in memory: order, flushes, rotation, cuts and limits. For crashes, see
// test/integration/storage.
import { describe, expect, it } from 'vitest';

import { StoreError } from '../../../../../src/domain/errors.ts';
import { MiB } from '../../../../../src/lib/sizes.ts';
import { FlushEncoder } from '../../../../../src/storage/log/segment-log/flush-encoder.ts';
import { MemoryFileSystem } from '../../../../support/disk/memory-file-system.ts';
import { LOG_DIRECTORY, openSegmentLog as openLog, payload } from '../../../../support/disk/segment-logs.ts';

describe('segment log', () => {
  it.each([
    [4096, 1 << 20, 8192],
    [8160, 1 << 20, 8192],
    [8168, 1 << 20, 12_288],
    [8168, 10_000, 10_000],
  ])('ends a flush from byte %i of %i with zeros up to byte %i', (offset, bytes, end) => {
    const encoder = new FlushEncoder();
    const flush = (text: string) => {
      encoder.begin({ sequence: 1, bytes, logId: 1, seed: 1 }, offset, 1);
      encoder.addBatch([payload(text)]);
      return Buffer.concat(encoder.finish());
    };
    flush('x'.repeat(1000));
    expect(flush('a').subarray(encoder.end - offset)).toEqual(Buffer.alloc(end - encoder.end));
  });

  it('returns payloads in order, after a close and after a kill', async () => {
    const fileSystem = new MemoryFileSystem();
    const { log } = await openLog(fileSystem);
    const first = await log.append([payload('a'), payload('b')]);
    const second = await log.append([[Buffer.from('c'), Buffer.from('d')]]);
    expect(first).toMatchObject({ firstNumber: 1, segment: 1 });
    expect(second.firstNumber).toBe(3);
    const texts = new Map([
      [1, 'a'],
      [2, 'b'],
      [3, 'cd'],
    ]);
    expect(Buffer.concat(await log.read(1, [...second.offsets], 2)).toString()).toBe('cd');
    fileSystem.kill();
    const again = await openLog(fileSystem);
    expect(again.found).toEqual(texts);
    await again.log.close();
    const last = await openLog(fileSystem);
    expect(last.found).toEqual(texts);
    expect((await last.log.append([payload('e')])).firstNumber).toBe(4);
  });

  it('writes everything that arrives during a flush with the next one', async () => {
    const { log } = await openLog(new MemoryFileSystem());
    const first = log.append([payload('first')]);
    await first;
    const before = log.status().flushes;
    const one = log.append([payload('x')]);
    await Promise.resolve();
    await Promise.resolve();
    const rest = Array.from({ length: 50 }, (_, i) => log.append([payload(`r${i}`)]));
    await Promise.all([one, ...rest]);
    expect(log.status().flushes - before).toBe(2);
  });

  it('switches to prepared segments, starts each with the checkpoint, and removes only whole segments', async () => {
    const fileSystem = new MemoryFileSystem();
    const { log } = await openLog(fileSystem);
    const places: { number: number; segment: number }[] = [];
    for (let i = 0; i < 60; i++) {
      const { firstNumber, segment } = await log.append([payload(`${i}`.padEnd(1000, '.'))], () => [
        payload(`before ${i}`),
      ]);
      places.push({ number: firstNumber, segment });
    }
    expect(places.at(-1)?.segment).toBe(6);
    const wanted = places.find((place) => place.segment === 4)?.number ?? 0;
    await log.cut(wanted - 1);
    // The checkpoint of segment 4 has the number before `wanted`, so no earlier segment is needed.
    expect(await fileSystem.list(LOG_DIRECTORY)).not.toContain('0000000003.segment');
    expect(log.status().firstNumber).toBe(wanted - 1);
    await log.cut(Number.MAX_SAFE_INTEGER);
    expect(log.status().segments).toBe(1);
    await log.close();
    const { found } = await openLog(fileSystem);
    const texts = [...found.values()];
    expect(texts[0]).toMatch(/^before \d+$/);
    expect(texts.at(-1)).toBe('59'.padEnd(1000, '.'));
  });

  describe('prepares the next segment in step with the log', () => {
    const NEXT = '0000000002.segment';
    const share = (part: number) => [payload('x'.repeat(part * 4 * MiB))];
    const halfPrepared = async () => {
      const fileSystem = new MemoryFileSystem();
      const { log } = await openLog(fileSystem, { segmentBytes: 4 * MiB });
      await log.append(share(0.69));
      const size = async () => (await fileSystem.open(`${LOG_DIRECTORY}/${NEXT}.preparing`, 'read')).size();
      await expect.poll(size).toBe(2 * MiB);
      return { fileSystem, log };
    };

    it('and has it ready before it is needed', async () => {
      const { fileSystem, log } = await halfPrepared();
      expect((await log.append(share(0.22))).segment).toBe(1);
      await expect.poll(() => fileSystem.list(LOG_DIRECTORY)).toContain(NEXT);
    });

    it('but at once for a batch that needs it', async () => {
      const { log } = await halfPrepared();
      expect((await log.append(share(0.5))).segment).toBe(2);
    });

    it.each(['close', 'kill'])('and leaves no part of it after a %s', async (end) => {
      const { fileSystem, log } = await halfPrepared();
      if (end === 'close') await log.close();
      else fileSystem.kill();
      expect((await openLog(fileSystem)).found.size).toBe(1);
      expect(await fileSystem.list(LOG_DIRECTORY)).toEqual(['0000000001.segment']);
    });
  });

  it('creates a separate segment for a batch that is larger than a segment', async () => {
    const fileSystem = new MemoryFileSystem();
    const { log } = await openLog(fileSystem);
    await log.append([payload('small')]);
    const large = 'L'.repeat(100_000);
    const { segment, offsets } = await log.append([payload(large)]);
    expect(segment).toBe(2);
    await log.append([payload('after')]);
    expect(Buffer.concat(await log.read(segment, [...offsets], large.length)).toString()).toBe(large);
    fileSystem.kill();
    const { found } = await openLog(fileSystem);
    expect([...found.values()]).toEqual(['small', large, 'after']);
  });

  it('rejects empty payloads, and batches above the limit of waiting bytes, without queueing any payload', async () => {
    const { log } = await openLog(new MemoryFileSystem(), { queuedBytesMax: 4096 });
    expect(() => log.append([payload('a'), []])).toThrow(/0 bytes/);
    const held = log.append([payload('x'.repeat(4000))]);
    expect(() => log.append([payload('y'.repeat(100))])).toThrow(expect.objectContaining({ code: 'OVERLOADED' }));
    await held;
    await log.append([payload('y'.repeat(100))]);
    expect(log.status().frames).toBe(2);
  });

  it('rejects all calls with the first error once a sync has failed', async () => {
    const fileSystem = new MemoryFileSystem();
    const { log } = await openLog(fileSystem);
    await log.append([payload('a')]);
    fileSystem.failAt(fileSystem.operations + 2);
    const failed = log.append([payload('b')]);
    const queued = log.append([payload('c')]);
    const error = await failed.catch((cause: unknown) => cause);
    expect(error).toBeInstanceOf(StoreError);
    await expect(queued).rejects.toBe(error);
    expect(() => log.append([payload('d')])).toThrow(error);
    expect(() => log.confirm()).toThrow(error);
    await log.close();
    fileSystem.crash();
    const { found } = await openLog(fileSystem);
    expect(found.get(1)).toBe('a');
  });

  it('continues to fill the current segment if the next one could not be created', async () => {
    const fileSystem = new MemoryFileSystem();
    const { log } = await openLog(fileSystem);
    await log.append([payload('x'.repeat(12_000))]);
    await log.close();
    const again = await openLog(fileSystem);
    expect(again.found.size).toBe(1);
    expect(again.log.status().segments).toBe(1);
  });
});
