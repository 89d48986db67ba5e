/**
 * Says which projections may still hold data that they have derived from erased events. Pure.
 *
 * Invariant: it may name a projection that holds nothing, but never leaves out one that does. After
 * the named projections were reset in the given order and swept, it names none of them, unless they
 * read each other's output, that of a deleted projection, or that of more than 100 projections.
 */
import type { Feed } from '../feed.ts';
import { UPSTREAM_MAX } from '../records.ts';
import type { StoredProjection } from '../records.ts';

/** A projection, as its runner has it, or a sweep. */
interface Subject extends Pick<StoredProjection, 'definition' | 'checkpoint'> {
  readonly feed: Feed | null;
  readonly lastError: string | null;
}

/** An event of `$erasures`, with the stream that it erases. */
export interface PlacedErasure {
  /** It is null for an erasure by selection, whose position stands for any number of streams. */
  readonly streamId: string | null;
  readonly revision: number;
  readonly position: number;
}

/** How far an erasure has reached the projections. */
export interface Reach {
  /** The projections that may hold derived data until they are reset in this order. */
  readonly holding: readonly string[];
  /** The projections that need no reset, because only their old states are left to sweep. */
  readonly sweeping: readonly string[];
  /** The projections that have not followed the erasure yet. */
  readonly pending: readonly string[];
}

/** `abandoned` has the names of deleted projections that have left output. */
export function reachOf(erasure: PlacedErasure, subjects: readonly Subject[], abandoned: readonly string[]): Reach {
  const byName = new Map(subjects.map((subject) => [subject.definition.name, subject]));
  const hasReadOutdated = ({ checkpoint }: Subject): boolean =>
    checkpoint.upstream.length >= UPSTREAM_MAX ||
    checkpoint.upstream.some(([name, readAt]) => {
      const writer = byName.get(name)?.checkpoint;
      return writer === undefined || abandoned.includes(name) || Math.max(writer.emptyAt, writer.erasedAt) > readAt;
    });
  const pending = subjects.filter((subject) => isPending(subject, erasure));
  const settled = subjects.filter((subject) => !pending.includes(subject));
  const holders = new Set(settled.filter((subject) => hasReadErased(subject, erasure) || hasReadOutdated(subject)));
  const holding = settled
    .map((subject) => ({ ...subject.definition, writers: [...withWriters(subject, byName)] }))
    .filter(({ writers }) => writers.some((writer) => holders.has(writer)))
    // A reader has all the writers of its writers, and so has more of them.
    .sort((a, b) => a.writers.length - b.writers.length);
  const toReset = holding.filter(({ statesOf }) => statesOf === undefined).map(({ name }) => name);
  const swept = new Set(holding.flatMap(({ statesOf }) => statesOf ?? []));
  const sweeping = [...swept].filter((name) => !toReset.includes(name));
  return { holding: [...toReset, ...sweeping], sweeping, pending: pending.map(({ definition }) => definition.name) };
}

function isPending({ checkpoint, lastError }: Subject, { position, revision }: PlacedErasure): boolean {
  const { emptyAt, erasuresEnd, clearing } = checkpoint;
  return emptyAt <= position && erasuresEnd <= revision && lastError === null && clearing === null;
}

function hasReadErased({ checkpoint, feed }: Subject, { position, revision, streamId }: PlacedErasure): boolean {
  const { emptyAt, erasuresEnd, handledEvents, hasEmitted, needsResetAfterErasure, imported } = checkpoint;
  // Nothing tells which scripts and links have fed the states in the other store.
  if (imported !== null) return true;
  if (emptyAt > position || handledEvents === 0) return false;
  if (needsResetAfterErasure || feed === null) return true;
  return (streamId === null || feed.mayRead(streamId)) && (!feed.isPerStream || erasuresEnd <= revision || hasEmitted);
}

/** Returns the projection, and those whose output has reached it, directly or not. */
function withWriters(subject: Subject, byName: ReadonlyMap<string, Subject>): Set<Subject> {
  const found = new Set([subject]);
  for (const { checkpoint } of found) {
    for (const [name] of checkpoint.upstream) found.add(byName.get(name) ?? subject);
  }
  return found;
}
