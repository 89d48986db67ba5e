// The encoding of erasures, and the normal form of their ranges.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { checkErasure, resolveErasure } from '../../../../src/domain/removal/decide-erasure.ts';
import type { DecisionView } from '../../../../src/domain/decision-view.ts';
import { decodeErasure, encodeErasure, mergeRanges, withoutRanges } from '../../../../src/domain/removal/erasure.ts';
import type { RevisionRange } from '../../../../src/domain/removal/erasure.ts';
import { tombstone } from '../../../../src/domain/removal/retention.ts';
import { ANY, proposed } from '../../../support/events.ts';

const range = fc
  .tuple(fc.nat({ max: 40 }), fc.nat({ max: 6 }))
  .map(([from, length]): RevisionRange => [from, from + length]);
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

function revisions(ranges: readonly RevisionRange[]): number[] {
  const all = ranges.flatMap(([from, to]) => Array.from({ length: to - from + 1 }, (_, i) => from + i));
  return [...new Set(all)].sort((a, b) => a - b);
}

describe('ranges of an erasure', () => {
  it('merge to the same revisions, ascending and with gaps between them', async () => {
    await fc.assert(
      fc.property(fc.array(range), (ranges) => {
        const merged = mergeRanges(ranges);
        expect(revisions(merged)).toEqual(revisions(ranges));
        merged.slice(1).forEach(([from], i) => {
          expect(from).toBeGreaterThan((merged[i]?.[1] ?? 0) + 1);
        });
      }),
    );
  });
});

describe('an erasure in a tombstoned stream', () => {
  it('is accepted by a member that has reclaimed the stream, because others may still have it', () => {
    const view: DecisionView = {
      stream: () => undefined,
      retention: () => tombstone(3),
      document: () => null,
      conditionMatch: () => null,
    };
    const request = { streamId: 'person-7', ranges: null, reason: 'request 12' };
    expect(checkErasure(request, ANY, view)).toBeNull();
    expect(checkErasure({ ...request, ranges: [[0, 4]] }, ANY, view)).toMatchObject({ code: 'BEYOND_END' });
    expect(decodeErasure(resolveErasure(proposed(1), request, view).data)?.ranges).toEqual([[0, 3]]);
    const empty = { ...view, retention: () => tombstone(null) };
    expect(checkErasure(request, ANY, empty)).toMatchObject({ code: 'STREAM_NOT_FOUND' });
  });
});

describe('the data of an erasure', () => {
  it('is read as it was written', () => {
    const erasure = {
      streamId: 'person-7',
      ranges: [
        [0, 3],
        [7, 7],
      ] as const,
      reason: 'request 12',
    };
    expect(decodeErasure(encodeErasure(erasure))).toEqual(erasure);
  });

  it('erases nothing when it is invalid', () => {
    for (const text of [
      '',
      'null',
      '[]',
      '{"streamId":"a"}',
      '{"streamId":"a","ranges":[]}',
      '{"streamId":1,"ranges":[[0,1]]}',
      '{"streamId":"a","ranges":[[0,1],[3,2]]}',
      '{"streamId":"a","ranges":[[0,1,2]]}',
      '{"streamId":"a","ranges":[[-1,1]]}',
      '{"streamId":"a","ranges":[[0,1.5]]}',
    ]) {
      expect(decodeErasure(bytes(text)), text).toBeNull();
    }
  });
});

it('subtracts any set of five revisions from any other', () => {
  const rangesOf = (bits: number) =>
    mergeRanges([0, 1, 2, 3, 4].filter((at) => (bits >> at) % 2 === 1).map((at) => [at, at]));
  for (let own = 0; own < 32; own++) {
    for (let other = 0; other < 32; other++) {
      expect(withoutRanges(rangesOf(own), rangesOf(other))).toEqual(rangesOf(own & ~other));
    }
  }
});
