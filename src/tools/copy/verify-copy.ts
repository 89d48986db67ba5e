/**
 * Reads the target of a copy back from its engine, and compares it with the source byte by byte.
 */
import { erasuresIn } from '../../storage/state/erasures.ts';
import type { EventState } from '../../storage/state/event-state.ts';
import { currentItems, pageWith } from '../../storage/state/state-view.ts';
import { pageKey, positionOfKey } from '../../storage/state/keys.ts';
import { endOf } from '../../storage/ports/record-source.ts';
import { RecordStub, recordsIn, RemovedRange, stubOf } from '../../storage/record/removed-records.ts';
import type { PageItem } from '../../storage/record/removed-records.ts';
import { IndexCheck } from './index-check.ts';
import { CopyRefused } from './ports.ts';
import type { CopySource } from './ports.ts';
import { withoutErased } from '../../storage/record/erase-events.ts';
import { recordsOf, storedView } from './stored-items.ts';

const PAGES_AT_ONCE = 128;

export interface CopyPair {
  readonly source: CopySource;
  /** Of the target. */
  readonly state: EventState;
  /**
   * Earlier attempts copied events below this position. The source may since have reclaimed some.
   */
  readonly resumedAt: number;
  readonly signal: AbortSignal;
}

/**
 * Verifies the pages of the target that have the positions from <= position < to, and their
 * indexes. Rejects with CopyRefused at the first difference.
 */
export async function verifyCopy(
  { source, state, resumedAt, signal }: CopyPair,
  from: number,
  to: number,
  onProgress: (position: number) => void,
): Promise<{ readonly hasErasures: boolean }> {
  let hasErasures = false;
  if (from >= to) return { hasErasures };
  onProgress(from);
  const { keyValue, erasures } = state.reclaimable;
  const view = storedView(keyValue, to);
  let next = await pageWith(view, from);
  const originals = oneByOne(recordsOf(source).records(next));
  let original = (await originals.next()).value;
  while (next < to) {
    signal.throwIfAborted();
    const pages = await keyValue.scan({ gte: pageKey(next), lt: pageKey(to) }, { limit: PAGES_AT_ONCE });
    if (pages.length === 0) throw differs(`it lacks position ${next}`);
    const indexes = new IndexCheck();
    for (const { key, value } of pages) {
      const items = await currentItems(view, positionOfKey(key), value);
      for (const item of items) {
        if (item.firstPosition !== next) throw differs(`it lacks position ${next}`);
        if (withoutErased(item, erasures) !== item) {
          throw differs(`it has content at position ${next} that was erased after it was copied`);
        }
        while (next < endOf(item)) {
          const mayBeReclaimed = next < resumedAt || (source.rewrittenAt?.() ?? 0) > 0;
          if (original === undefined || !matches(item, original, mayBeReclaimed)) {
            throw differs(`it has a different record at position ${next}`);
          }
          next = Math.min(endOf(item), endOf(original));
          if (next === endOf(original)) original = (await originals.next()).value;
        }
      }
      indexes.expect(items);
      hasErasures ||= erasuresIn(recordsIn(items)).length > 0;
    }
    const problem = await indexes.problemIn(keyValue);
    if (problem !== null) throw differs(problem);
    onProgress(next);
  }
  return { hasErasures };
}

async function* oneByOne(chunks: AsyncIterable<readonly PageItem[]>): AsyncGenerator<PageItem, undefined> {
  for await (const items of chunks) yield* items;
}

/** Whether two items that share a position agree. A copy never has less than its original. */
function matches(copy: PageItem, original: PageItem, mayBeReclaimed: boolean): boolean {
  if (copy instanceof RemovedRange) return original instanceof RemovedRange;
  if (original instanceof RemovedRange) return mayBeReclaimed;
  const compared = mayBeReclaimed && original instanceof RecordStub ? stubOf(copy, original.hasIds) : copy;
  return Buffer.compare(compared.bytes, original.bytes) === 0;
}

function differs(how: string): CopyRefused {
  return new CopyRefused(`the target differs from the source: ${how}; delete the target, and copy again`);
}
