/**
 * Erasures: which events lose their content for good. Each is one `$erasure` event in the stream
 * `$erasures`, so it is replicated, ordered and audited. This file knows its JSON. Pure.
 *
 * An erased event keeps its id, type, place and time. Its data, metadata, content type and tags are
 * gone.
 */
import { decodeObject } from '../../lib/text/raw-members.ts';
import type { ProposedEvent } from '../event.ts';

/** The stream of all erasures. Only the calls that erase events append to it. */
export const ERASURES_STREAM = '$erasures';
export const ERASURE_EVENT_TYPE = '$erasure';

/**
 * In the status of an erasure, this stands for the server projections and the archive that the
 * caller may not see. No projection can have this name.
 */
export const HIDDEN_NAME = '*hidden*';

/** Revisions of one stream, both inclusive. */
export type RevisionRange = readonly [from: number, to: number];

/** The data of an `$erasure` event. */
export interface Erasure {
  readonly streamId: string;
  /**
   * Ascending, disjoint and not adjacent; at least one. All revisions existed when it was decided.
   */
  readonly ranges: readonly RevisionRange[];
  /** Why, for the audit. Never contains what was erased. */
  readonly reason: string;
}

/** The events to erase, as requested. */
export interface ErasureRequest extends Omit<Erasure, 'ranges'> {
  /** Null: all events that the stream has when the erasure is decided. */
  readonly ranges: Erasure['ranges'] | null;
}

/** The metadata of an `$erasure` event. */
interface ErasureOrigin {
  readonly requestedBy: string;
  /** The end of the store when the selection began. It tells two requests apart. */
  readonly beganAt?: number;
}

/** Returns an `$erasure` event. The leader adds its data. */
export function erasureEvent(id: string, origin: ErasureOrigin): ProposedEvent {
  const metadata = new TextEncoder().encode(JSON.stringify(origin));
  return { id, type: ERASURE_EVENT_TYPE, data: new Uint8Array(0), contentType: 'application/json', metadata, tags: [] };
}

/** Encodes the data of an `$erasure` event. */
export function encodeErasure({ streamId, ranges, reason }: Erasure): Uint8Array {
  return new TextEncoder().encode(JSON.stringify({ streamId, ranges, reason }));
}

/**
 * Decodes the data of an `$erasure` event. Total: invalid bytes erase nothing, on every replica.
 */
export function decodeErasure(bytes: Uint8Array): Erasure | null {
  const { streamId, ranges, reason } = decodeObject(bytes) ?? {};
  if (typeof streamId !== 'string' || !Array.isArray(ranges)) return null;
  const read: readonly (RevisionRange | null)[] = ranges.map(readRange);
  const valid = read.filter((range) => range !== null);
  if (valid.length === 0 || valid.length < read.length) return null;
  return { streamId, ranges: mergeRanges(valid), reason: typeof reason === 'string' ? reason : '' };
}

/**
 * Sorts ranges, and joins those that are at most `gapMax` apart. By default, it joins adjacent
 * ranges.
 */
export function mergeRanges(ranges: readonly RevisionRange[], gapMax = 1): readonly RevisionRange[] {
  const merged: [number, number][] = [];
  for (const [from, to] of ranges.toSorted((a, b) => a[0] - b[0])) {
    const last = merged.at(-1);
    if (last !== undefined && from <= last[1] + gapMax) last[1] = Math.max(last[1], to);
    else merged.push([from, to]);
  }
  return merged;
}

/** Returns the revisions of `ranges` that `others` lacks. Both must be ascending and disjoint. */
export function withoutRanges(ranges: readonly RevisionRange[], others: readonly RevisionRange[]): RevisionRange[] {
  const rest: RevisionRange[] = [];
  for (const [from, to] of ranges) {
    let next = from;
    for (const [first, last] of others) {
      if (first > to) break;
      if (first > next) rest.push([next, first - 1]);
      next = Math.max(next, last + 1);
    }
    if (next <= to) rest.push([next, to]);
  }
  return rest;
}

function readRange(value: unknown): RevisionRange | null {
  if (!Array.isArray(value) || value.length !== 2) return null;
  const [from, to] = value as readonly unknown[];
  return isRevision(from) && isRevision(to) && from <= to ? [from, to] : null;
}

function isRevision(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
