// How an import splits its input into lines, and derives their ids.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { EventLineError } from '../../../../src/tools/import-export/event-line.ts';
import { lineId } from '../../../../src/tools/import-export/line-ids.ts';
import { Columns } from '../../../../src/tools/import-export/input/columns.ts';
import { LineParser } from '../../../../src/tools/import-export/input/line-parser.ts';
import { readLines } from '../../../../src/tools/import-export/input/line-source.ts';
import type { LineBatch } from '../../../../src/tools/import-export/input/line-source.ts';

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
    const property = fc.property(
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

  it('names a line that is not UTF-8', async () => {
    const [batch] = await Array.fromAsync(readLines(chunks(Buffer.from('a\nb\n\xff\nd\n', 'latin1'), [100])));
    expect([batch?.lines[3], batch?.problems]).toEqual(['d', new Map([[2, new EventLineError('not valid UTF-8')]])]);
  });
});

describe('the id of a line', () => {
  it('is a UUID that never changes between versions', () => {
    // This value is fixed. If it changed, a repeated import with a later version would append all
    // events again.
    expect(lineId('file', 0, '{}')).toBe('062c75af-8085-8a3a-93ef-0c1b4f4a3355');
    expect(new Set([lineId('a', 0, 'x'), lineId('a', 1, 'x'), lineId('b', 0, 'x'), lineId('a', 0, 'y')]).size).toBe(4);
  });
});

it('skims the place of an event, and then derives the ids that it would have after parsing it', () => {
  const lines = [
    '{"stream":"\\u0061","type":"t","revision":3,"createdAt":"2026-01-31T12:00:00Z","data":{"stream":"b"}}',
    '{"stream":"a","type":"t","id":"3f2b8c1e-5a47-4d09-9c3e-71b0d6a4e852","createdAt":1769860800000000001}',
    '{"stream":"a","streamMetadata":{}}',
  ];
  const batch = { lines, bytesRead: 0 };
  const newParser = (): LineParser => new LineParser('file', { columns: new Columns({}) }, null);
  const [skimming, parsing] = [newParser(), newParser()];
  expect(lines.map((_, at) => skimming.skim(batch, at))).toEqual([
    { stream: 'a', revision: 3, createdAt: '2026-01-31T12:00:00Z' },
    { stream: 'a', revision: NaN, createdAt: '1769860800000000001' },
    null,
  ]);
  expect(skimming.take(batch, 2)).toEqual(lines.map((_, at) => parsing.take(batch, at))[2]);
  expect(skimming.number).toBe(3);
});
