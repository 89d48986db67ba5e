/**
 * Finds where a pass must begin to cover the streams whose metadata changed. A deletion of recent
 * streams then does not read the whole store.
 */
import { METADATA_EVENT_TYPE, subjectOf } from '../../domain/removal/stream-metadata.ts';
import { currentItems, pageWith, readHeads } from '../state/state-view.ts';
import type { StateView } from '../state/state-view.ts';
import { keyAfter, pageKey, positionOfKey, typeKey } from '../state/keys.ts';
import { recordsIn } from '../../record/removed-records.ts';

const PAGES_AT_ONCE = 64;
/** With more changed pages than this, the pass begins at the first event. */
const PAGES_MAX = 4096;

/**
 * Returns the page with the first event of any stream whose metadata changed at or after `since`,
 * or of its metadata stream. A pass would skip a page that begins before its start. Returns null if
 * nothing changed.
 */
export async function changedFrom(view: StateView, since: number): Promise<number | null> {
  let first: number | null = null;
  let gte = typeKey(METADATA_EVENT_TYPE, since);
  const lt = typeKey(METADATA_EVENT_TYPE, view.end);
  if (since >= view.end) return null;
  for (let pages = 0; ; pages += PAGES_AT_ONCE) {
    const entries = await view.keyValue.scan({ gte, lt }, { limit: PAGES_AT_ONCE, keysOnly: true });
    const last = entries.at(-1);
    if (last === undefined) return first === null ? null : pageWith(view, first);
    if (pages >= PAGES_MAX) return 0;
    const positions = entries.map(({ key }) => positionOfKey(key));
    const values = await view.keyValue.getMany(positions.map(pageKey));
    const subjects = new Set<string>();
    for (const [i, position] of positions.entries()) {
      for (const record of recordsIn(await currentItems(view, position, values[i] ?? null))) {
        const subject = record.isSystem ? subjectOf(record.streamId) : null;
        if (subject === null) continue;
        subjects.add(subject);
        first = Math.min(first ?? Infinity, record.streamNumber);
      }
    }
    for (const head of await readHeads(view.keyValue, [...subjects])) {
      if (head !== null) first = Math.min(first ?? Infinity, head.streamNumber);
    }
    gte = keyAfter(last.key);
  }
}
