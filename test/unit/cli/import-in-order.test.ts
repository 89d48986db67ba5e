// Import with times: the order of all lines, the appends that result, and failures.
import { describe, expect, it } from 'vitest';
import { importInOrder } from '../../../src/cli/transfer/import-in-order.ts';
import type { OrderedImportOptions } from '../../../src/cli/transfer/import-in-order.ts';
import type { TimedAppend } from '../../../src/cli/transfer/ordered-writer.ts';
import type { ImportProgress } from '../../../src/cli/transfer/import-events.ts';
import type { LineBatch } from '../../../src/cli/transfer/input/line-source.ts';
import { StoreError } from '../../../src/domain/errors.ts';

const SECOND = 1_000_000;
const line = (stream: string, second: number): string =>
  JSON.stringify({ stream, type: 't', createdAt: `1970-01-01T00:00:0${second}.000001Z` });

interface Imported {
  readonly appends: (readonly [stream: string, events: number, createdAt: number, after: number | null])[];
  readonly metadata: string[];
  readonly result: Promise<ImportProgress>;
}

/** The ids of a store's events, by position. */
type Stored = string[];

function importLines(
  lines: readonly string[],
  refuse: (append: TimedAppend) => boolean = () => false,
  stored: Stored = [],
): Imported {
  const appends: Imported['appends'] = [];
  const metadata: string[] = [];
  async function* source(): AsyncGenerator<LineBatch> {
    yield await Promise.resolve({ lines: [...lines], bytesRead: 1 });
  }
  const options: OrderedImportOptions = {
    name: 'file',
    append: (append) => {
      if (refuse(append)) return Promise.reject(new StoreError('NOT_SERVING', 'it is stopping', { reason: 'stop' }));
      const { stream, events, createdAt, after } = append;
      appends.push([stream, events.length, createdAt, after]);
      const ids = events.map(({ id }) => id);
      const known = ids.filter((id) => stored.includes(id)).length;
      if (known > 0 && known < ids.length) {
        const details = { streamId: stream, eventId: ids[0] ?? '', revision: 0, reason: 'partly repeated' };
        return Promise.reject(new StoreError('EVENT_ID_CONFLICT', 'it is partly repeated', details));
      }
      if (known === 0) stored.push(...ids);
      const firstPosition = stored.indexOf(ids[0] ?? '');
      const revisions = {
        streamId: stream,
        firstRevision: (after ?? -1) + 1,
        lastRevision: (after ?? -1) + ids.length,
      };
      return Promise.resolve({
        ...revisions,
        duplicate: known > 0,
        firstPosition,
        lastPosition: firstPosition + ids.length - 1,
      });
    },
    setMetadata: ({ stream }) => {
      metadata.push(`${stream} after ${appends.length}`);
      return Promise.resolve();
    },
    onProgress: () => undefined,
    interrupted: new AbortController().signal,
  };
  return { appends, metadata, result: importInOrder(source(), options) };
}

describe('an import with times', () => {
  it('appends in the order of the lines, and joins neighbours of one stream and time', async () => {
    const lines = [line('a', 1), line('a', 1), line('b', 1), line('a', 2), '', line('a', 3)];
    const { appends, result } = importLines(lines);
    expect(await result).toMatchObject({ events: 5, duplicates: 0 });
    expect(appends).toEqual([
      ['a', 2, SECOND + 1, null],
      ['b', 1, SECOND + 1, null],
      ['a', 1, 2 * SECOND + 1, 1],
      ['a', 1, 3 * SECOND + 1, 2],
    ]);
  });

  it('sets metadata after all events', async () => {
    const { metadata, result } = importLines(['{"stream":"a","streamMetadata":{"maxCount":1}}', line('a', 1)]);
    await result;
    expect(metadata).toEqual(['a after 1']);
  });

  it('stops at a line without a time, after it has imported the complete appends before it', async () => {
    const lines = [line('a', 1), line('b', 1), '{"stream":"a","type":"t"}', line('a', 2)];
    const { appends, result } = importLines(lines);
    await expect(result).rejects.toThrow(/^line 3: "createdAt" must be a time/);
    expect(appends).toHaveLength(1);
  });

  it('continues after a line was mended that belongs to the same append as the lines before it', async () => {
    const stored: Stored = [];
    const first = importLines([line('b', 1), line('a', 1), line('a', 1), 'wrong'], undefined, stored);
    await expect(first.result).rejects.toThrow(/^line 4/);
    const lines = [line('b', 1), line('a', 1), line('a', 1), line('a', 1)];
    expect(await importLines(lines, undefined, stored).result).toMatchObject({ events: 4, duplicates: 1 });
  });

  it('fails when an event lost its time, because newer ones were in the store before it', async () => {
    const lines = [line('a', 1), line('b', 2), line('c', 3)];
    const stored: Stored = [];
    const first = importLines(lines, ({ stream }) => stream === 'b', stored);
    await expect(first.result).rejects.toThrow(/^line 2: .*stopping/);
    const again = /^line 2: .*time[^]*into a new, empty store/;
    await expect(importLines(lines, undefined, stored).result).rejects.toThrow(again);
    await expect(importLines(lines, undefined, stored).result).rejects.toThrow(again);
    const used = importLines(lines, undefined, ['other']);
    await expect(used.result).rejects.toThrow(/^line 1: .*time[^]*into a new, empty store/);
    expect(used.appends).toHaveLength(1);
  });

  it('names the line that the server refused', async () => {
    const { result } = importLines([line('a', 1), line('b', 1)], ({ stream }) => stream === 'b');
    await expect(result).rejects.toThrow(/^line 2: .*stopping[^]*1 event is in the store/);
  });
});
