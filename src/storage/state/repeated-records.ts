/**
 * Records may arrive twice: first in a snapshot, then in log entries. Both copies must have the
 * same bytes. If they differ, replicas have diverged, and the process ends before it makes things
 * worse.
 */
import { addLoss } from '../../domain/removal/erased-fields.ts';
import type { Loss } from '../../domain/removal/erased-fields.ts';
import { assert } from '../../lib/assert.ts';
import { eraseEvents } from '../record/erase-events.ts';
import { joinGroup } from '../record/group.ts';
import type { ItemGroup } from '../record/group.ts';
import { StoredRecord } from '../record/record.ts';
import { RemovedRange } from '../record/removed-records.ts';
import type { PageItem } from '../record/removed-records.ts';
import type { StoredAppend } from '../record/stored-append.ts';
import { readRecords } from './read/read-records.ts';
import type { StateView } from './state-view.ts';

/**
 * Splits the group's records at `position`: `repeated` has those below it, which already exist,
 * `appends` the rest.
 */
export function recordsBehind<T extends StoredAppend | PageItem>(
  appends: readonly T[],
  position: number,
): { readonly repeated: readonly T[]; readonly appends: readonly T[] } {
  const first = appends[0];
  assert(first !== undefined, 'a group has at least one append');
  if (first.firstPosition === position) return { repeated: [], appends };
  assert(
    first.firstPosition < position,
    () => `records begin at position ${first.firstPosition} instead of ${position}`,
  );
  const cut = appends.findIndex((append) => append.firstPosition >= position);
  const kept = cut === -1 ? [] : appends.slice(cut);
  const repeated = cut === -1 ? appends : appends.slice(0, cut);
  const end = repeated.at(-1);
  assert(end !== undefined && end.firstPosition + end.count <= position, () => {
    return `the record at position ${end?.firstPosition ?? -1} is only partly present, up to ${position}`;
  });
  return { repeated, appends: kept };
}

/**
 * The items of a snapshot that follow the events of a state, which ends at `position`. A removed
 * range may begin before it; then it is cut, and gets a time that is not before `createdAt`.
 */
export function itemsBehind(group: ItemGroup, position: number, createdAt: number): ItemGroup {
  const at = group.appends.findIndex((item) => item.firstPosition + item.count > position);
  const item = group.appends[at];
  if (!(item instanceof RemovedRange)) return group;
  const first = Math.max(item.firstPosition, position);
  if (first === item.firstPosition && item.createdAt >= createdAt) return group;
  const count = item.firstPosition + item.count - first;
  const cut = RemovedRange.of(first, count, Math.max(item.createdAt, createdAt));
  return joinGroup([cut, ...group.appends.slice(at + 1)]);
}

/**
 * Ends the process unless the state has each of these consecutive records with the same bytes,
 * except for what was removed or erased since: here, or on the member that sent the records.
 */
export async function assertSameRecords(repeated: readonly StoredAppend[], view: StateView): Promise<void> {
  const first = repeated[0];
  if (first === undefined) return;
  let i = 0;
  for await (const chunk of readRecords(view, first.firstPosition)) {
    for (const stored of chunk) {
      const end = stored.firstPosition + stored.count;
      for (let wanted = repeated[i]; wanted !== undefined && wanted.firstPosition < end; wanted = repeated[i]) {
        const { firstPosition } = wanted;
        assert(isSame(stored, wanted), () => {
          return `the record at position ${firstPosition} differs from the log: members have diverged`;
        });
        i += 1;
      }
      if (i === repeated.length) return;
    }
  }
  assert(i === repeated.length, () => `${repeated.length - i} applied records are missing`);
}

/** Returns whether an item is this record, or what removal and erasure have left of it. */
export function isSame(stored: PageItem, wanted: StoredAppend): boolean {
  if (stored instanceof RemovedRange) return wanted.firstPosition + wanted.count <= stored.firstPosition + stored.count;
  if (!(stored instanceof StoredRecord)) {
    return stored.firstPosition === wanted.firstPosition && stored.count === wanted.count;
  }
  if (Buffer.compare(stored.bytes, wanted.bytes) === 0) return true;
  if (stored.firstPosition !== wanted.firstPosition || stored.count !== wanted.count) return false;
  if (stored.firstRevision !== wanted.firstRevision) return false;
  const copies = [stored, new StoredRecord(wanted.bytes)];
  const lossIn = (copy: StoredRecord, ordinal: number): Loss =>
    copy.erasedMessage(ordinal) === null || (copy.event(ordinal).erasedFields ?? false);
  const losses = (revision: number): Loss =>
    copies.map((copy) => lossIn(copy, revision - stored.firstRevision)).reduce(addLoss);
  const [one, other] = copies.map((copy) => eraseEvents(copy, losses).bytes);
  return one !== undefined && other !== undefined && Buffer.compare(one, other) === 0;
}
