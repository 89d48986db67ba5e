// Calls between threads arrive in order, in few messages, with bytes of their own.
import { describe, expect, it } from 'vitest';
import { deliver, WorkerLink, MOVED_BYTES, surrender } from '../../../../src/grpc/workers/link.ts';
import type { MessageBatch } from '../../../../src/grpc/workers/link.ts';

interface Remote {
  note(id: number, bytes: Uint8Array | null): void;
}

function linked() {
  const batches: MessageBatch[] = [];
  const flushes: (() => void)[] = [];
  const link = new WorkerLink<Remote>(
    (batch, moved) => batches.push(structuredClone(batch, { transfer: moved as ArrayBuffer[] })),
    (flush) => flushes.push(flush),
  );
  const received = (): [number, Uint8Array | null][] => {
    const notes: [number, Uint8Array | null][] = [];
    for (const flush of flushes.splice(0)) flush();
    for (const batch of batches) deliver<Remote>(batch, { note: (id, bytes) => notes.push([id, bytes]) });
    return notes;
  };
  return { link, batches, received };
}

describe('a link', () => {
  it('sends the calls of a turn together, and a full batch at once', () => {
    const { link, batches, received } = linked();
    for (let id = 0; id < 300; id++) link.call('note', id, null);
    expect(batches.map(({ weight }) => weight)).toEqual([256]);
    expect(received().map(([id]) => id)).toEqual(Array.from({ length: 300 }, (_, id) => id));
    expect(batches.map(({ weight }) => weight)).toEqual([256, 44]);
  });

  it('keeps a note until its own time has come or a call follows', () => {
    const [soon, late] = [[], []] as [(() => void)[], (() => void)[]];
    const weights: number[] = [];
    const link = new WorkerLink<Remote>(
      ({ weight }) => weights.push(weight),
      (flush) => soon.push(flush),
      (flush) => late.push(flush),
    );
    link.note('note', 1, null);
    expect([soon.length, late.length]).toEqual([0, 1]);
    link.call('note', 2, null);
    soon.pop()?.();
    link.note('note', 3, null);
    late.pop()?.();
    expect([weights, late]).toEqual([[2, 1], []]);
  });

  it('copies bytes of every size when the call is made', () => {
    const { link, received } = linked();
    const sizes = [0, 1, MOVED_BYTES - 1, 120_000, MOVED_BYTES - 1, MOVED_BYTES, 7, 3 * MOVED_BYTES];
    for (const [id, size] of sizes.entries()) {
      const bytes = Buffer.alloc(size, id);
      link.call('note', id, bytes);
      bytes.fill(0xff);
    }
    const same = received().map(([id, bytes]) => bytes !== null && Buffer.alloc(sizes[id] ?? 0, id).equals(bytes));
    expect(same).toEqual(sizes.map(() => true));
  });

  it('moves surrendered bytes only if they are large and alone in their buffer', () => {
    const { link, received } = linked();
    const alone = new Uint8Array(5 + MOVED_BYTES).subarray(5);
    const part = new Uint8Array(6 + MOVED_BYTES).subarray(6);
    const small = new Uint8Array(MOVED_BYTES - 1);
    for (const bytes of [alone, part, small]) link.call('note', 0, surrender(bytes));
    expect([alone.length, part.length, small.length]).toEqual([0, MOVED_BYTES, MOVED_BYTES - 1]);
    expect(received().map(([, bytes]) => bytes?.length)).toEqual([MOVED_BYTES, MOVED_BYTES, MOVED_BYTES - 1]);
  });
});
