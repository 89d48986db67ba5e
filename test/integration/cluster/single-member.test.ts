// The store of one node on a disk that loses what was not synced: commits, restarts and crashes.
import { describe, expect, it } from 'vitest';
import type { OpenReplicatedStoreOptions } from '../../../src/cluster/member-options.ts';
import type { AppendResult } from '../../../src/domain/append.ts';
import { AppendPipeline } from '../../../src/pipeline/append/append-pipeline.ts';
import { append, part, proposed, transaction } from '../../support/events.ts';
import { MemoryDisk } from '../../support/disk/memory-disk.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { Writer, codeOf, contents } from '../../support/store/group-writer.ts';
import { seedsFor } from '../../support/runs.ts';

const SIGNAL = new AbortController().signal;

describe('a restart', () => {
  it('after closing has all events, and nothing to replay', async () => {
    const disk = new MemoryDisk(1);
    const store = await disk.open();
    const writer = await Writer.over(store);
    await writer.commit([1, 2]);
    await writer.commit([3]);
    await store.close();
    const again = await disk.open();
    expect((await contents(again)).map(({ revision }) => revision)).toEqual([0, 1, 2]);
    expect(await again.grant(SIGNAL)).toMatchObject({ nextPosition: 3, lastCreatedAt: 3 });
    // This entry is the no-op with which every leader begins its term.
    expect((await again.gauges()).get('log_entries')).toBe(1);
    await (await Writer.over(again)).commit([4]);
    await again.close();
  });

  it('after a power failure has every acknowledged group', async () => {
    for (const seed of seedsFor(30)) {
      const disk = new MemoryDisk(seed);
      const random = new SeededRandom(seed);
      let answered = 0;
      for (let life = 0; life < 4; life++) {
        const store = await disk.open({ settings: { trimBytes: 20_000 } });
        const writer = await Writer.over(store);
        const found = (await contents(store)).length;
        expect(found, `seed ${seed}: events answered`).toBeGreaterThanOrEqual(answered);
        answered = found;
        const commits = Array.from({ length: 1 + random.below(40) }, (_, n) =>
          writer.commit([n], 1 + random.below(2000)).then(
            () => (answered = Math.max(answered, found + n + 1)),
            () => undefined,
          ),
        );
        await Promise.race([commits[random.below(commits.length)], Promise.all(commits)]);
        disk.powerOff();
        await store.close().catch(() => undefined);
        disk.crash();
      }
    }
  });

  it('replays what the state lost', async () => {
    const disk = new MemoryDisk(3);
    const store = await disk.open();
    const writer = await Writer.over(store);
    for (let n = 0; n < 50; n++) await writer.commit([n]);
    await store.waitForApplied(50, SIGNAL);
    disk.powerOff();
    await store.close().catch(() => undefined);
    disk.crash();
    disk.loseState();
    const again = await disk.open();
    expect(await contents(again)).toHaveLength(50);
    await again.close();
  });

  it('fails when the log no longer has the entries that the state lost', async () => {
    const disk = new MemoryDisk(3);
    const store = await disk.open({ settings: { trimBytes: 1000 } });
    const writer = await Writer.over(store);
    for (let n = 0; n < 50; n++) await writer.commit([n], 1000);
    await store.close();
    disk.loseState();
    expect(await codeOf(disk.open())).toBe('STORAGE_CORRUPT');
  });
});

describe('the log', () => {
  it('is cut after a flush of the state, and stays bounded', async () => {
    const disk = new MemoryDisk(5);
    const options: OpenReplicatedStoreOptions = { settings: { trimBytes: 100_000 }, segmentBytes: 64 * 1024 };
    const store = await disk.open(options);
    const writer = await Writer.over(store);
    let largest = 0;
    for (let n = 0; n < 400; n++) {
      await writer.commit([n], 10_000);
      largest = Math.max(largest, (await store.gauges()).get('log_bytes') ?? 0);
    }
    expect(largest).toBeLessThan(1_000_000);
    disk.powerOff();
    await store.close().catch(() => undefined);
    disk.crash();
    const again = await disk.open(options);
    expect(await contents(again)).toHaveLength(400);
    await again.close();
  });
});

describe('commits', () => {
  it('are durable when answered, applied soon after, in order, and reported once each', async () => {
    const store = await new MemoryDisk(2).open();
    const writer = await Writer.over(store);
    const heard: number[] = [];
    const stop = store.onApplied((appends) => {
      for (const one of appends) heard.push(one.firstPosition);
      expect(store.appliedEnd).toBe(heard.length);
    });
    const commits: Promise<unknown>[] = [];
    for (let n = 0; n < 100; n++) commits.push(writer.commit([n]));
    expect(await Promise.all(commits)).toEqual(Array(100).fill('committed'));
    await store.waitForApplied(100, SIGNAL);
    expect(heard).toEqual(Array.from({ length: 100 }, (_, n) => n));
    stop();
    await writer.commit([100]);
    await store.awaitLinearizable(SIGNAL);
    expect(store.appliedEnd).toBe(101);
    expect(heard).toHaveLength(100);
    await store.close();
  });

  it('that do not follow the tail lose the race, and leave no trace', async () => {
    const disk = new MemoryDisk(2);
    const store = await disk.open();
    const writer = await Writer.over(store);
    const rival = writer.group([2]);
    expect(await writer.commit([1])).toBe('committed');
    const onTop = writer.group([3]);
    const commits = [writer.commitGroup(rival), writer.commitGroup(onTop)];
    expect(await Promise.all(commits)).toEqual(['lost-race', 'lost-race']);
    await store.close();
    const again = await disk.open();
    expect(await contents(again)).toHaveLength(1);
    await again.close();
  });

  it('and reads are refused after closing', async () => {
    const store = await new MemoryDisk(2).open();
    const writer = await Writer.over(store);
    const group = writer.group([1]);
    await store.close();
    await store.close();
    expect(await codeOf(writer.commitGroup(group))).toBe('NOT_SERVING');
    expect(await codeOf(store.loadForDecision({ streams: new Map() }))).toBe('NOT_SERVING');
    expect(await codeOf(store.waitForApplied(1, SIGNAL))).toBe('NOT_SERVING');
  });
});

describe('a linearizable read', () => {
  it('waits for everything that was committed before it, and can be aborted', async () => {
    const store = await new MemoryDisk(2).open();
    const writer = await Writer.over(store);
    for (let n = 0; n < 20; n++) {
      await writer.commit([n]);
      await store.awaitLinearizable(SIGNAL);
      expect(store.appliedEnd).toBe(n + 1);
    }
    const caller = new AbortController();
    const waiting = store.waitForApplied(1000, caller.signal);
    caller.abort(new Error('gone'));
    await expect(waiting).rejects.toThrow('gone');
    await expect(store.awaitLinearizable(AbortSignal.abort(new Error('gone')))).rejects.toThrow('gone');
    await store.close();
  });
});

describe('the pipeline on a store that crashes', () => {
  it('answers a retry after the crash with the original positions, or appends it then, exactly once', async () => {
    for (const seed of seedsFor(20)) {
      const disk = new MemoryDisk(seed);
      const random = new SeededRandom(seed);
      const answers = new Map<number, AppendResult>();
      for (let life = 0; life < 3; life++) {
        const store = await disk.open({ settings: { trimBytes: 10_000 } });
        const pipeline = new AppendPipeline(store);
        const asked = Array.from({ length: 40 }, async (_, n) => {
          const streamId = `s${n % 3}`;
          const ids = [2 * n, 2 * n + 1];
          const appends = n % 7 === 0 ? transaction([part(streamId, ids), part('t', [n])]) : append(streamId, ids);
          const [result] = await pipeline.append(appends, SIGNAL).catch(() => []);
          if (result === undefined) return;
          const before = answers.get(n);
          if (before === undefined) answers.set(n, result);
          else expect(result, `seed ${seed}`).toEqual({ ...before, duplicate: true });
        });
        await (life < 2 ? Promise.race([asked[random.below(asked.length)], Promise.all(asked)]) : Promise.all(asked));
        disk.powerOff();
        await Promise.allSettled(asked);
        await store.close().catch(() => undefined);
        disk.crash();
      }
      const store = await disk.open();
      const lines = await contents(store);
      for (const [n, { firstPosition, lastPosition }] of answers) {
        expect([lines[firstPosition]?.id, lines[lastPosition]?.id]).toEqual([
          proposed(2 * n).id,
          proposed(2 * n + 1).id,
        ]);
      }
      const keys = lines.map(({ streamId, id }) => `${streamId} ${id}`);
      expect(new Set(keys).size, `seed ${seed}: every event once`).toBe(keys.length);
      await store.close();
    }
  });
});
