/**
 * Erasures: which events lose their content for good. Each is one `$erasure` event in the stream
 * `$erasures`, so it is replicated, ordered and audited. This file knows its JSON. Pure.
 *
 * An erased event keeps its id, type, place and time. Its data, metadata, content type and tags are
 * gone. An erasure that names fields takes only those: see `erase-fields.ts`. The store's own
 * events lose less too: see `erased-part.ts`.
 */
import { decodeObject } from '../../lib/text/raw-members.ts';
import type { ProposedEvent } from '../event.ts';
import { addLoss, fieldNames, hasField, readFields } from './erased-fields.ts';
import type { ErasedFields, Loss } from './erased-fields.ts';
import { isErasedInPart } from './erased-part.ts';

/** The stream of all erasures. Only the calls that erase events append to it. */
export const ERASURES_STREAM = '$erasures';
export const ERASURE_EVENT_TYPE = '$erasure';

/**
 * No stream has this id. An erasure that names it stands for the events that are reclaimed, and so
 * cannot be searched: each member reclaims what is removed, and clears its files of all of it.
 */
export const RECLAIMED_EVENTS = '$graveyar-reclaimed';

/** Why a request has not reached all of its data: an older member, or an unreadable archive. */
export type Unreached = 'members' | 'archive';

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
  /** Without this, the events lose all their content. */
  readonly fields?: ErasedFields | undefined;
  /** Why, for the audit. Never contains what was erased. */
  readonly reason: string;
}

/** The events to erase, as requested. */
export interface ErasureRequest extends Omit<Erasure, 'ranges'> {
  /** Null: all events that the stream has when the erasure is decided. */
  readonly ranges: Erasure['ranges'] | null;
  /** Without ranges: the last revision to erase, because no later one was checked for fields. */
  readonly checkedTo?: number | undefined;
}

/** The metadata of an `$erasure` event. */
export interface ErasureOrigin {
  readonly requestedBy: string;
  /** The end of the store when the selection began. It tells two requests apart. */
  readonly beganAt?: number | undefined;
  /** Only the last erasure of a request has this. */
  readonly unreached?: Unreached | undefined;
}

/** Returns the cause that the metadata of an `$erasure` event, or a page token, has. */
export function unreachedIn(members: Readonly<Record<string, unknown>> | null): Unreached | undefined {
  const cause = members?.['unreached'];
  return cause === 'members' || cause === 'archive' ? cause : undefined;
}

/** Returns an `$erasure` event. The leader adds its data. */
export function erasureEvent(id: string, origin: ErasureOrigin): ProposedEvent {
  const metadata = new TextEncoder().encode(JSON.stringify(origin));
  return { id, type: ERASURE_EVENT_TYPE, data: new Uint8Array(0), contentType: 'application/json', metadata, tags: [] };
}

/** Encodes the data of an `$erasure` event. */
export function encodeErasure({ streamId, ranges, fields, reason }: Erasure): Uint8Array {
  // Older releases carry out `ranges`, also in backups, and would erase the whole event.
  const key = fields !== undefined || isErasedInPart(streamId) ? 'partsOf' : 'ranges';
  return new TextEncoder().encode(JSON.stringify({ streamId, [key]: ranges, fields, reason }));
}

/**
 * Decodes the data of an `$erasure` event. Total: invalid bytes erase nothing, on every replica.
 */
export function decodeErasure(bytes: Uint8Array): Erasure | null {
  const { streamId, partsOf, ranges = partsOf, fields: named, reason } = decodeObject(bytes) ?? {};
  if (typeof streamId !== 'string' || !Array.isArray(ranges)) return null;
  const read: readonly (RevisionRange | null)[] = ranges.map(readRange);
  const valid = read.filter((range) => range !== null);
  const fields = named === undefined ? undefined : readFields(named);
  if (valid.length === 0 || valid.length < read.length || fields === null) return null;
  const text = typeof reason === 'string' ? reason : '';
  return { streamId, ranges: mergeRanges(valid), ...(fields && { fields }), reason: text };
}

/** Returns the revisions in which an erasure has taken these fields, or else all content. */
export function rangesWithout(erasure: Erasure | null, fields?: ErasedFields): readonly RevisionRange[] {
  if (erasure?.fields === undefined) return erasure?.ranges ?? [];
  const covers = fields !== undefined && fieldNames(fields).every((name) => hasField(erasure.fields, name));
  return covers ? erasure.ranges : [];
}

/** Returns what a few erasures of one stream take from a revision. */
export function lossAt(erasures: readonly Pick<Erasure, 'ranges' | 'fields'>[], revision: number): Loss {
  return erasures
    .filter(({ ranges }) => ranges.some(([from, to]) => from <= revision && revision <= to))
    .reduce<Loss>((sum, { fields }) => addLoss(sum, fields ?? true), false);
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
