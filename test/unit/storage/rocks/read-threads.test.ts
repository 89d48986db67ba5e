// How multi-gets are divided among the threads of the pool.
import { describe, expect, it } from 'vitest';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { ReadThreads, readThreadsOf, SHARE_KEYS_MAX } from '../../../../src/storage/rocks/read-threads.ts';

const keys = (count: number) => Array.from({ length: count }, (_, key) => key);

function subject(keyMillis: number) {
  const seen = { idle: 0, running: 0, most: 0, trips: 0 };
  const threads = new ReadThreads(4, () => seen.idle);
  const get = async (share: readonly number[]) => {
    seen.most = Math.max(seen.most, ++seen.running);
    for (let turns = seen.trips++ % 3; turns >= 0; turns--) await yieldToEventLoop();
    seen.idle += share.length * keyMillis;
    seen.running--;
    if (share.includes(-1)) throw new Error('damaged');
    return share.map(String);
  };
  return { seen, read: (wanted: number[]) => threads.getMany(wanted, get) };
}

describe('a multi-get', () => {
  it('of slow keys takes all threads and no more, and keeps its order', async () => {
    const { seen, read } = subject(4);
    expect(await read(keys(4))).toEqual(keys(4).map(String));
    expect(seen.most).toBe(4);
    for (const values of await Promise.all(keys(9).map(() => read(keys(50)))))
      expect(values).toEqual(keys(50).map(String));
    expect(seen.most).toBe(4);
  });

  it.each([
    [SHARE_KEYS_MAX, 1],
    [SHARE_KEYS_MAX + 1, 2],
  ])('of %i keys in memory takes %i trips', async (count, trips) => {
    const { seen, read } = subject(0);
    await read(keys(1000));
    seen.trips = 0;
    await read(keys(count));
    expect(seen.trips).toBe(trips);
  });

  it('lets a later call pass', async () => {
    const { seen, read } = subject(4);
    const long = read(keys(200));
    await read([1]);
    expect(seen.trips).toBeLessThan(20);
    await long;
  });

  it('that fails reads no further, and leaves nothing running', async () => {
    const { seen, read } = subject(4);
    await expect(read([0, 1, 2, -1, ...keys(200)])).rejects.toThrow('damaged');
    expect([seen.running, seen.trips < 20]).toEqual([0, true]);
  });
});

it('reads leave a thread of every pool that has two', () => {
  expect([undefined, '', 'x', '0', '1', '2', '4', '9', '24'].map(readThreadsOf)).toEqual([3, 1, 1, 1, 1, 1, 3, 4, 12]);
});
