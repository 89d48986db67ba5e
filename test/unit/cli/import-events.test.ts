// Import: the order within streams, resuming by event ids, bounded windows, and errors with their
// line number.
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { importEvents } from '../../../src/cli/transfer/import-events.ts';
import type { AppendBatch } from '../../../src/cli/transfer/import-events.ts';
import { importInOrder } from '../../../src/cli/transfer/import-in-order.ts';
import { lineId } from '../../../src/cli/transfer/line-ids.ts';
import { readLines } from '../../../src/cli/transfer/input/line-source.ts';
import type { LineBatch } from '../../../src/cli/transfer/input/line-source.ts';
import { StoreError } from '../../../src/domain/errors.ts';

async function* chunks(bytes: Uint8Array, sizes: readonly number[]): AsyncGenerator<Uint8Array> {
  let at = 0;
  for (let turn = 0; at < bytes.length; turn++) {
    await Promise.resolve();
    const size = sizes[turn % sizes.length] ?? 1;
    yield bytes.subarray(at, at + size);
    at += size;
  }
}

async function collect(source: AsyncIterable<LineBatch>): Promise<{ lines: string[]; bytes: number }> {
  const lines: string[] = [];
  let bytes = 0;
  for await (const batch of source) {
    lines.push(...batch.lines);
    bytes = batch.bytesRead;
  }
  return { lines, bytes };
}

describe('line source', () => {
  it('returns the same lines however the bytes are split', async () => {
    const property = fc.asyncProperty(
      fc.array(fc.string({ unit: 'grapheme' }).map((line) => line.replace(/[\r\n]/g, ''))),
      fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1 }),
      async (lines, sizes) => {
        const bytes = Buffer.from(lines.map((line) => `${line}\n`).join(''));
        expect(await collect(readLines(chunks(bytes, sizes)))).toEqual({ lines, bytes: bytes.length });
      },
    );
    await fc.assert(property);
  });

  it('accepts a last line without a newline, and Windows line endings', async () => {
    expect((await collect(readLines(chunks(Buffer.from('a\r\nb'), [100])))).lines).toEqual(['a', 'b']);
  });

  it('removes a byte order mark', async () => {
    expect((await collect(readLines(chunks(Buffer.from('\ufeffa\n\ufeffb'), [2])))).lines).toEqual(['a', '\ufeffb']);
  });

  it('reports a line that is not UTF-8, after it has returned the lines before it', async () => {
    const lines: string[] = [];
    const reading = (async () => {
      const bytes = Buffer.concat([Buffer.from('a\nb\n'), Buffer.of(0xff), Buffer.from('\nd\n')]);
      for await (const batch of readLines(chunks(bytes, [100]))) lines.push(...batch.lines);
    })();
    await expect(reading).rejects.toThrow('line 3: not valid UTF-8');
    expect(lines).toEqual(['a', 'b']);
  });
});

/**
 * A store of event ids with the rules of the real one: if all ids exist, the append is a duplicate;
 * if only some exist, it is a conflict.
 */
function fakeStore(failAfter = Infinity) {
  const streams = new Map<string, string[]>();
  let appends = 0;
  const append: AppendBatch = async (stream, events) => {
    await Promise.resolve();
    if (++appends > failAfter) throw new StoreError('NOT_SERVING', 'the server is stopping', { reason: 'stop' });
    const there = streams.get(stream) ?? [];
    const ids = events.map(({ id }) => id);
    const known = ids.filter((id) => there.includes(id));
    if (known.length === ids.length) return { duplicate: true };
    if (known.length > 0) {
      const details = { streamId: stream, eventId: known[0] ?? '', revision: 0, reason: 'some' };
      throw new StoreError('EVENT_ID_CONFLICT', 'some of the ids are there', details);
    }
    streams.set(stream, [...there, ...ids]);
    return { duplicate: false };
  };
  return { streams, append, appends: () => appends };
}

const idOf = (n: number): string => `00000000-0000-4000-8000-${String(n).padStart(12, '0')}`;

function file(count: number, streams: number): readonly string[] {
  return Array.from({ length: count }, (_, n) =>
    JSON.stringify({ stream: `s${n % streams}`, type: 't', id: idOf(n), data: n }),
  );
}

async function* source(lines: readonly string[]): AsyncGenerator<LineBatch> {
  await Promise.resolve();
  yield { lines, bytesRead: lines.join('\n').length };
}

const never = new AbortController().signal;
const options = (append: AppendBatch, windowEvents: number) => ({
  name: 'file',
  append,
  hasIds: () => Promise.resolve(false),
  setMetadata: () => Promise.resolve(),
  windowEvents,
  onProgress: () => undefined,
  interrupted: never,
});

/** The expected contents of each stream: the ids of its lines in order. */
function expected(count: number, streams: number): Map<string, string[]> {
  const found = new Map<string, string[]>();
  for (let n = 0; n < count; n++) found.set(`s${n % streams}`, [...(found.get(`s${n % streams}`) ?? []), idOf(n)]);
  return found;
}

describe('the id of a line', () => {
  it('is a UUID that never changes between versions', () => {
    // This value is fixed. If it changed, a repeated import with a later version would append all
    // events again.
    expect(lineId('file', 0, '{}')).toBe('062c75af-8085-8a3a-93ef-0c1b4f4a3355');
    expect(new Set([lineId('a', 0, 'x'), lineId('a', 1, 'x'), lineId('b', 0, 'x'), lineId('a', 0, 'y')]).size).toBe(4);
  });
});

describe('import', () => {
  it.each([
    [1, 1, 1],
    [100, 7, 10],
    [5000, 1, 3000],
    [3000, 700, 100_000],
  ])('imports %i events of %i streams in order, in windows of %i', async (count, streams, windowEvents) => {
    const store = fakeStore();
    const result = await importEvents(source(file(count, streams)), options(store.append, windowEvents));
    expect(store.streams).toEqual(expected(count, streams));
    expect(result).toMatchObject({ events: count, duplicates: 0 });
  });

  it('batches streams that alternate line by line', async () => {
    const store = fakeStore();
    await importEvents(source(file(1000, 10)), options(store.append, 1000));
    expect(store.appends()).toBe(10);
  });

  it('resumes after an interruption, even with another window size', async () => {
    const lines = file(1000, 10);
    const store = fakeStore();
    let allowed = 13;
    const failing: AppendBatch = (stream, events) => {
      if (allowed-- > 0) return store.append(stream, events);
      return Promise.reject(new StoreError('NOT_SERVING', 'the server is stopping', { reason: 'stop' }));
    };
    const first = importEvents(source(lines), options(failing, 400));
    await expect(first).rejects.toThrow(/^the server is stopping\n\d+ events are in the store/);
    const again = await importEvents(source(lines), options(store.append, 300));
    expect(store.streams).toEqual(expected(1000, 10));
    expect(again.events).toBe(1000);
    expect(again.duplicates).toBeGreaterThan(0);
    expect((await importEvents(source(lines), options(store.append, 300))).duplicates).toBe(1000);
    expect(store.streams).toEqual(expected(1000, 10));
  });

  it('reports the line of an error, and the number of events in the store', async () => {
    const store = fakeStore();
    const lines = [...file(10, 1), '', '{"stream":"s","typ":"t"}'];
    const run = importEvents(source(lines), options(store.append, 5));
    await expect(run).rejects.toThrow(/^line 12: unknown field "typ".*\n10 events are in the store/);
  });

  it('reports why the lines before an invalid line are not in the store, not the invalid line', async () => {
    const run = importEvents(source([...file(3, 1), '{"stream":']), options(fakeStore(0).append, 100));
    await expect(run).rejects.toThrow(/^the server is stopping\n0 events are in the store/);
  });

  it.each(['', '{"id":5}', '{"type":""}', '{"tags":["a","a"]}', '{"stream":"a\\tb"}'])(
    'sends the lines before an invalid line and none after it, and can be repeated after a correction: %s',
    async (bad) => {
      // Lines without ids, of which many are equal.
      const good = Array.from({ length: 999 }, (_, n) => ({ stream: `s${n % 7}`, type: 't', data: n % 3 }));
      const lines = good.map((line) => JSON.stringify(line));
      const mistake = JSON.stringify({ stream: 's1', type: 't', ...(bad === '' ? { typ: 1 } : JSON.parse(bad)) });
      const store = fakeStore();
      const total = (): number => [...store.streams.values()].reduce((sum, ids) => sum + ids.length, 0);
      const broken = importEvents(source(lines.toSpliced(776, 0, mistake)), options(store.append, 100));
      await expect(broken).rejects.toThrow(/^line 777: .*\n776 events are in the store/);
      expect(total()).toBe(776);
      expect(await importEvents(source(lines), options(store.append, 300))).toMatchObject({ duplicates: 776 });
      expect(total()).toBe(999);
    },
  );

  it('reports the line of an event that the server rejects, and sends no later event of its stream', async () => {
    const store = fakeStore();
    let refuse = true;
    const append: AppendBatch = (stream, events) => {
      if (!refuse || stream !== 's1') return store.append(stream, events);
      return Promise.reject(Object.assign(new Error('refused'), { code: 'INVALID_ARGUMENT', field: 'events[2].data' }));
    };
    const lines = Array.from({ length: 100 }, (_, n) => JSON.stringify({ stream: `s${n % 2}`, type: 't' }));
    // The third line of s1 is the sixth of the file.
    await expect(importEvents(source(lines), options(append, 1000))).rejects.toThrow(/^line 6: refused\n/);
    expect(store.streams.has('s1')).toBe(false);
    refuse = false;
    await importEvents(source(lines.toSpliced(5, 1)), options(append, 1000));
    expect([...store.streams.values()].map((ids) => ids.length).sort()).toEqual([49, 50]);
  });

  it('sends nothing of a stream behind a rejected append, and reports the first of the rejected lines', async () => {
    const sent: string[] = [];
    const append: AppendBatch = (stream) => {
      sent.push(stream);
      const field = stream === 's0' ? 'events[5].data' : 'events[1].data';
      return Promise.reject(Object.assign(new Error('refused'), { code: 'INVALID_ARGUMENT', field }));
    };
    await expect(importEvents(source(file(2002, 2)), options(append, 5000))).rejects.toThrow(/^line 4: refused\n/);
    expect(sent).toEqual(['s0', 's1']);
  });

  it('rejects one id for two different events, and imports a repeated line once', async () => {
    const store = fakeStore();
    const [line = ''] = file(1, 1);
    expect(await importEvents(source([line, line]), options(store.append, 10))).toMatchObject({ duplicates: 1 });
    const other = JSON.stringify({ stream: 's0', type: 'other', id: idOf(0) });
    const twice = importEvents(source([line, other]), options(store.append, 10));
    await expect(twice).rejects.toThrow('line 2: line 1 has a different event with the same "id"');
  });

  it('distinguishes equal lines of different files', async () => {
    const store = fakeStore();
    const lines = ['{"stream":"s","type":"tick"}', '{"stream":"s","type":"tick"}'];
    for (const name of ['monday', 'tuesday', 'monday']) {
      await importEvents(source(lines), { ...options(store.append, 10), name });
    }
    expect(store.streams.get('s')).toHaveLength(4);
  });

  it('stops between the metadata of two streams when interrupted, also with times', async () => {
    const lines = ['a', 'b'].map((stream) => `{"stream":"${stream}","streamMetadata":{"maxCount":1}}`);
    for (const run of [importEvents, importInOrder]) {
      const stop = new AbortController();
      const set: string[] = [];
      const setMetadata = ({ stream }: { readonly stream: string }): Promise<void> => {
        set.push(stream);
        stop.abort();
        return Promise.resolve();
      };
      const none = (): never => expect.fail('there are no events');
      const given = { ...options(none, 100), append: none, setMetadata, interrupted: stop.signal };
      await expect(run(source(lines), given)).rejects.toThrow('interrupted');
      expect(set).toEqual(['a']);
    }
  });

  it('stops between windows when interrupted', async () => {
    const store = fakeStore();
    const stop = new AbortController();
    const append: AppendBatch = (stream, events) => {
      stop.abort();
      return store.append(stream, events);
    };
    const run = importEvents(source(file(10, 1)), { ...options(append, 2), interrupted: stop.signal });
    await expect(run).rejects.toThrow('interrupted');
    expect(store.streams.get('s0')).toHaveLength(2);
  });
});
