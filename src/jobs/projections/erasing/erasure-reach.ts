/**
 * Says which projections may still hold data that they have derived from erased events. The
 * answer for one erasure covers all earlier ones. Pure.
 *
 * Invariant: it may name a projection that holds nothing, but never leaves out one that does. After
 * the named projections were reset in the given order and swept, it names none of them, unless they
 * read each other's output, that of a deleted projection, or that of more than 100 projections.
 */
import { UPSTREAM_MAX } from '../records.ts';
import type { StoredProjection } from '../records.ts';

/** A projection, as its runner has it, or a sweep. */
interface Subject extends Pick<StoredProjection, 'definition' | 'checkpoint'> {
  readonly isStuck: boolean;
}

/** An event of `$erasures`. */
export interface PlacedErasure {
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

function isPending({ checkpoint, isStuck }: Subject, { position, revision }: PlacedErasure): boolean {
  const { emptyAt, exposure, clearing } = checkpoint;
  return emptyAt <= position && exposure.end <= revision && !isStuck && clearing === null;
}

function hasReadErased({ checkpoint }: Subject, { position, revision }: PlacedErasure): boolean {
  const { emptyAt, exposure, handledEvents, imported } = checkpoint;
  // Nothing tells which scripts and links have fed the states in the other store.
  if (imported !== null) return true;
  if (emptyAt > position || handledEvents === 0) return false;
  // An erasure that is not checked yet counts as one whose content is held.
  return (exposure.first ?? exposure.end) <= revision;
}

/** Returns the projection, and those whose output has reached it, directly or not. */
function withWriters(subject: Subject, byName: ReadonlyMap<string, Subject>): Set<Subject> {
  const found = new Set([subject]);
  for (const { checkpoint } of found) {
    for (const [name] of checkpoint.upstream) found.add(byName.get(name) ?? subject);
  }
  return found;
}
