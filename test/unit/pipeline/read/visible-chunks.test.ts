// Appends that wait for their chunk to fill, while events are removed.
import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { visibleChunks } from '../../../../src/pipeline/read/visible-chunks.ts';
import type { StoredAppend } from '../../../../src/storage/record/stored-append.ts';

const appendAt = (firstPosition: number, count: number, streamId = 's'): StoredAppend =>
  ({ firstPosition, count, streamId, bytes: new Uint8Array(1) }) as StoredAppend;

it.each(['forwards', 'backwards'] as const)(
  'are read again %s, from as many chunks as they need',
  async (direction) => {
    const isForwards = direction === 'forwards';
    const ordered = (appends: StoredAppend[]): StoredAppend[] => (isForwards ? appends : appends.toReversed());
    const store = { removals: 0 };
    const before = [0, 10, 20, 30, 40, 50].map((position) => appendAt(position, 5, position === 30 ? 'hidden' : 's'));
    const after = [appendAt(13, 2), appendAt(30, 5, 'hidden'), appendAt(40, 5)];
    async function* open(from: number): AsyncGenerator<readonly StoredAppend[]> {
      const left = ordered(store.removals === 0 ? before : after).filter(({ firstPosition, count }) =>
        isForwards ? firstPosition + count > from : firstPosition <= from,
      );
      yield* Readable.from(left.flatMap((append) => [[], [append]]));
      store.removals += 1;
    }
    const chunks = visibleChunks(
      { open, store, direction, from: isForwards ? 0 : 54 },
      { hidden: () => new Set(['hidden']) },
    );
    expect((await Array.fromAsync(chunks)).flat()).toEqual(ordered([appendAt(13, 2), appendAt(40, 5)]));
  },
);
