/**
 * Identifies the history of events that a position belongs to, and the histories that it descends
 * from. Each restore, copy or fork leaves a `$lineage` event in `$graveyar-lineage`. Pure.
 *
 * Invariant: these events are written before any server starts on the new lineage. So they never
 * change while a server runs.
 */
import { decodeObject } from '../lib/text/raw-members.ts';
import type { RecordedEvent } from './event.ts';

/**
 * Identifies one history of events. In stores with equal identities, a position refers to the same
 * event, or one of the stores has not reached it yet. A store gets a new lineage when it is
 * created, restored from a backup, or forked from a copy.
 */
export interface StoreIdentity {
  /** The cluster id, readable for people. Several stores may have the same one. */
  readonly clusterId: string;
  /**
   * Random text, equal on all members. In a cluster that was bootstrapped by name before 0.3.0, it
   * is that name.
   */
  readonly lineage: string;
}

/** Returns whether both identify the same history. */
export function isSameStore(one: StoreIdentity, other: StoreIdentity): boolean {
  return one.clusterId === other.clusterId && one.lineage === other.lineage;
}

export const LINEAGE_STREAM = '$graveyar-lineage';
export const LINEAGE_EVENT_TYPE = '$lineage';

/** The point at which a lineage left its parent. */
export interface ForkPoint {
  readonly parent: StoreIdentity;
  /** The lineage and its parent have the same events below this position. */
  readonly position: number;
  /** When the lineage was made, in microseconds since the epoch. */
  readonly at: number;
}

/** Encodes the data of a `$lineage` event. */
export function encodeFork({ parent: { clusterId, lineage }, position, at }: ForkPoint): Uint8Array {
  return new TextEncoder().encode(JSON.stringify({ parent: { clusterId, lineage }, position, at }));
}

/**
 * Decodes an event of the lineage stream. Returns null if this version does not understand the
 * event.
 */
function decodeFork({ type, data }: Pick<RecordedEvent, 'type' | 'data'>): ForkPoint | null {
  const { parent, position, at } = decodeObject(data) ?? {};
  const { clusterId, lineage } = (parent ?? {}) as Readonly<Record<string, unknown>>;
  if (type !== LINEAGE_EVENT_TYPE || typeof clusterId !== 'string' || typeof lineage !== 'string') return null;
  return isCount(position) && isCount(at) ? { parent: { clusterId, lineage }, position, at } : null;
}

type Records = readonly { readonly count: number; event(ordinal: number): RecordedEvent }[];

/** Returns the forks in records of the lineage stream, in their order. */
export async function forksIn(chunks: AsyncIterable<Records> | Iterable<Records>): Promise<readonly ForkPoint[]> {
  const forks: (ForkPoint | null)[] = [];
  for await (const records of chunks) {
    for (const one of records) for (let i = 0; i < one.count; i += 1) forks.push(decodeFork(one.event(i)));
  }
  return forks.filter((fork) => fork !== null);
}

/**
 * Returns the position below which a store has the events of `other`, or null if the store does not
 * descend from `other`. `forks` are the store's forks, oldest first.
 */
export function sharedWith(forks: readonly ForkPoint[], other: StoreIdentity): number | null {
  const first = forks.findIndex(({ parent }) => isSameStore(parent, other));
  return first === -1 ? null : Math.min(...forks.slice(first).map(({ position }) => position));
}

/** A lineage that a store descends from. */
export interface Ancestor {
  readonly lineage: string;
  /** The store and this ancestor have the same events below this position. */
  readonly position: number;
}

/**
 * Returns the ancestors of a store, beginning with its parent. `forks` are the store's forks,
 * oldest first.
 */
export function ancestorsOf(forks: readonly ForkPoint[]): readonly Ancestor[] {
  return forks.map(({ parent }) => ({ lineage: parent.lineage, position: sharedWith(forks, parent) ?? 0 })).reverse();
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
