// Linearizable reads share read index requests. Only a request that began after a read arrived can
// answer it.
import { describe, expect, it } from 'vitest';
import { ReadIndex } from '../../../../src/cluster/driver/read-index.ts';
import { NO_DATA } from '../../../../src/raft/messages.ts';

const SIGNAL = new AbortController().signal;

describe('read index requests', () => {
  it('serve all reads that are waiting when they begin, and no later ones', async () => {
    const reads = new ReadIndex(7, 100);
    expect(reads.nextRound()).toBeNull();
    const first = reads.read(SIGNAL);
    const context = reads.nextRound() ?? NO_DATA;
    const later = [reads.read(SIGNAL), reads.read(SIGNAL)];
    expect(reads.nextRound()).toBeNull();
    reads.answer({ index: 3, context });
    expect(await first).toBe(3);
    const next = reads.nextRound() ?? NO_DATA;
    // A late response to the previous request must not serve reads that arrived after it began.
    reads.answer({ index: 3, context });
    reads.answer({ index: 9, context: next });
    expect(await Promise.all(later)).toEqual([9, 9]);
    expect(reads.nextRound()).toBeNull();
  });

  it('are repeated after some ticks without a response, and the late response serves the reads before it', async () => {
    const reads = new ReadIndex(7, 100);
    const read = reads.read(SIGNAL);
    const lost = reads.nextRound() ?? NO_DATA;
    for (let i = 0; i < 2; i += 1) reads.tick();
    expect(reads.nextRound()).toBeNull();
    reads.tick();
    const later = reads.read(SIGNAL);
    const context = reads.nextRound() ?? NO_DATA;
    reads.answer({ index: 1, context: lost });
    reads.answer({ index: 4, context });
    expect([await read, await later]).toEqual([1, 4]);
  });

  it.each([50, 150])('ignore the response to an earlier process that counted from %d', async (salt) => {
    const [earlier, reads] = [new ReadIndex(7, salt), new ReadIndex(7, 100)];
    void earlier.read(SIGNAL);
    const read = reads.read(SIGNAL);
    const context = reads.nextRound() ?? NO_DATA;
    reads.answer({ index: 1, context: earlier.nextRound() ?? NO_DATA });
    reads.answer({ index: 4, context });
    expect(await read).toBe(4);
  });

  it('are repeated when the leader changes', async () => {
    const reads = new ReadIndex(7, 100);
    const read = reads.read(SIGNAL);
    reads.nextRound();
    reads.restart();
    const context = reads.nextRound() ?? NO_DATA;
    reads.answer({ index: 2, context });
    expect(await read).toBe(2);
  });

  it('drop aborted reads, and reject all reads when the store fails', async () => {
    const reads = new ReadIndex(7, 100);
    const caller = new AbortController();
    const aborted = reads.read(caller.signal);
    caller.abort(new Error('gone'));
    await expect(aborted).rejects.toThrow('gone');
    expect(reads.nextRound()).toBeNull();
    const waiting = reads.read(SIGNAL);
    reads.fail(new Error('failed'));
    await expect(waiting).rejects.toThrow('failed');
    await expect(reads.read(SIGNAL)).rejects.toThrow('failed');
  });
});
