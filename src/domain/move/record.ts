/**
 * The record of a move from another store: its streams, and the data of their events. The layout is
 * in src/storage/FORMAT.md, "The record of a move". Pure.
 *
 * The importer writes the record, so its content is input. What cannot be decoded counts as absent.
 */
import { decodeObject } from '../../lib/text/raw-members.ts';
import type { RecordedEvent, SourcePosition } from '../event.ts';
import { limits } from '../limits.ts';
import { MOVE_STREAM } from '../removal/stream-metadata.ts';

export const PROGRESS_STREAM = `${MOVE_STREAM}-progress`;
export const NOTES_STREAM = `${MOVE_STREAM}-notes`;
export const MOVE_BEGUN = '$move-begun';
export const MOVE_COMPLETED = '$move-completed';
/** The type of the events in all other streams of the record. */
export const MOVE_SAVED = '$move-saved';

/** The data of an event in {@link MOVE_STREAM}. The leader fills it in. */
export interface MoveState {
  /** No imported event is at or above this position. It is null until the move is complete. */
  readonly importedEnd: number | null;
  /** To KurrentDB's clients, the positions up to this number are those of the source. */
  readonly positionBase: number;
  /**
   * To KurrentDB's clients, the revisions of `$ce-` and `$et-` streams up to this number are those
   * of the source.
   */
  readonly revisionBase: number;
  /** The user who began the move, unless that was an administrator. */
  readonly importer: string | null;
}

/** The data of an event in {@link PROGRESS_STREAM}. */
export interface MoveProgress {
  /** The importer's checkpoint, which the server does not interpret. */
  readonly checkpoint: object;
  /** The last position of the source that the importer has seen. */
  readonly end: SourcePosition;
  /** The highest revision of any link, or null if the source has shown no links. */
  readonly revisionMax: number | null;
}

/** An event of the source's `$ce-` or `$et-` stream `view`. It points to the event at `target`. */
export interface ViewLink {
  readonly view: string;
  readonly revision: number;
  readonly target: SourcePosition;
}

/** Returns the stream for the links of a view, or null if the view's name makes no stream id. */
export function linksStreamOf(view: string): string | null {
  const streamId = `${MOVE_STREAM}-links-${view}`;
  const isTooLong = new TextEncoder().encode(streamId).length > limits.streamIdBytes;
  return isTooLong || /\p{Cc}/u.test(view) ? null : streamId;
}

/**
 * Whether the take-over or a standard projection writes to the stream. Late events of the source
 * may follow its events.
 */
export function isTakenOver(streamId: string): boolean {
  return /^\$(?:projections-|streams$|category-|bc-)/u.test(streamId);
}

/** Returns the members of the JSON object in an event of the record, or none. */
export function membersIn(event: RecordedEvent | null): Readonly<Record<string, unknown>> {
  return decodeObject(event?.data) ?? {};
}

/** Returns null if the event has no state. */
export function decodeState(event: RecordedEvent | null): MoveState | null {
  const { importedEnd, positionBase, revisionBase, importer } = membersIn(event);
  if (event === null || !isInteger(positionBase) || !isInteger(revisionBase)) return null;
  return {
    // A salvage may have moved the events to lower positions.
    importedEnd: isInteger(importedEnd) ? Math.min(importedEnd, event.position) : null,
    positionBase,
    revisionBase,
    importer: typeof importer === 'string' ? importer : null,
  };
}

/** Returns null if the event has no progress. */
export function decodeProgress(event: RecordedEvent | null): MoveProgress | null {
  const { checkpoint, end, revisionMax } = membersIn(event);
  const { commit, prepare } = (end ?? {}) as Readonly<Record<string, unknown>>;
  if (typeof checkpoint !== 'object' || checkpoint === null || !isInteger(commit) || !isInteger(prepare)) return null;
  return { checkpoint, end: { commit, prepare }, revisionMax: isInteger(revisionMax) ? revisionMax : null };
}

/** Returns the JSON value for links of one view. Differences take about 9 bytes for each link. */
export function encodeLinks(links: readonly ViewLink[]): object {
  const deltas: number[] = [];
  let previous: ViewLink | undefined;
  for (const link of links) {
    const { commit, prepare } = link.target;
    deltas.push(link.revision - (previous?.revision ?? 0), commit - (previous?.target.commit ?? 0), commit - prepare);
    previous = link;
  }
  return { deltas };
}

/** Returns the targets of the links in an event by their revisions, in the stored order. */
export function decodeLinks(event: RecordedEvent | null): ReadonlyMap<number, SourcePosition> {
  const { deltas } = membersIn(event);
  const targets = new Map<number, SourcePosition>();
  if (!Array.isArray(deltas) || !deltas.every(isInteger)) return targets;
  for (let at = 0, revision = 0, commit = 0; at + 2 < deltas.length; at += 3) {
    revision += deltas[at] ?? 0;
    commit += deltas[at + 1] ?? 0;
    targets.set(revision, { commit, prepare: commit - (deltas[at + 2] ?? 0) });
  }
  return targets;
}

function isInteger(value: unknown): value is number {
  return Number.isSafeInteger(value);
}
