/**
 * Converts positions of `$all`, and revisions of `$ce-` and `$et-`, between clients and the store.
 *
 * After a move from another store, clients see the source's position on each imported event. All
 * numbers of our own lie above those of the source, so a number tells whose it is.
 *
 * Invariant: positions rise within `$all`. So it leaves out the system events among imported ones.
 */
import { status as Code } from '@grpc/grpc-js';
import type { AppendResult } from '../../../domain/append.ts';
import { notServing } from '../../../domain/errors.ts';
import type { RecordedEvent, SourcePosition } from '../../../domain/event.ts';
import { isTakenOver } from '../../../domain/move/record.ts';
import type { MoveState } from '../../../domain/move/record.ts';
import type { SourcePlaces } from '../../../domain/move/source-places.ts';
import type { ForkPoint } from '../../../domain/store-identity.ts';
import { isSystemEvent } from '../../../domain/system-events.ts';
import { defined } from '../../../lib/assert.ts';
import type { EventPipeline } from '../../../pipeline/event-pipeline.ts';
import { CompatibleError } from '../../../wire/kurrent/compatible-error.ts';
import { Numbering } from './numbering.ts';

/** A position in the form of the protocol's messages. */
export interface WirePosition {
  readonly commitPosition: bigint;
  readonly preparePosition: bigint;
}

/** A position as clients number it. The two numbers differ only for some imported events. */
export type ClientPosition = SourcePosition;

/**
 * The start that a client names: a position of `$all`, or a revision of `view`. A revision is
 * stored as both `commit` and `prepare`.
 */
export interface NamedPlace extends ClientPosition {
  readonly view: string | null;
}

/** Whether a start includes the event that it names. */
export type Bound = 'at' | 'after';

/** The positions of one store for one call. They follow a move that goes on during the call. */
export class Positions {
  readonly #forks: readonly ForkPoint[];
  readonly #move: EventPipeline['move'];
  readonly #places: (() => SourcePlaces) | undefined;
  #numberings: { readonly state: MoveState | null; readonly all: Numbering; readonly views: Numbering };
  #hasAssumedNoMove = false;

  /** `forks` are the forks that led to the store, oldest first. `places` must come with `move`. */
  constructor(forks: readonly ForkPoint[], move: EventPipeline['move'] = { state: null }, places?: () => SourcePlaces) {
    this.#forks = forks;
    this.#move = move;
    this.#places = places;
    const all = new Numbering(forks);
    this.#numberings = { state: null, all, views: all };
  }

  /** Whether the store was restored, copied or forked. */
  get isForked(): boolean {
    return this.#forks.length > 0;
  }

  /** No imported event is at or above this position of ours. */
  get importedEnd(): number {
    const { state } = this.#move;
    return state === null ? 0 : (state.importedEnd ?? Infinity);
  }

  /** Returns our own numbers for the revisions of a view, or with null for the positions. */
  numbering(view: string | null): Numbering {
    const { state } = this.#move;
    if (state !== this.#numberings.state) {
      const all = new Numbering(this.#forks, state?.positionBase);
      this.#numberings = { state, all, views: new Numbering(this.#forks, state?.revisionBase) };
    }
    return view === null ? this.#numberings.all : this.#numberings.views;
  }

  /** The client's number for the position of an event that was not imported. */
  write(position: number): number {
    return this.numbering(null).write(position);
  }

  /** The client's position for an event. */
  ofEvent({ position, sourcePosition }: RecordedEvent): ClientPosition {
    return sourcePosition ?? twice(this.write(position));
  }

  /** The client's position from which a subscription goes on after our position. */
  async upTo(position: number): Promise<ClientPosition> {
    if (position >= this.importedEnd) return twice(this.write(position));
    const last = await this.#search().lastEvent(position);
    if (last !== null && !this.hides(last)) return this.ofEvent(last);
    return (await this.#search().lastImported(position))?.source ?? twice(0);
  }

  /** The client's commit position for the last event of an append, which may be a retry. */
  async ofResult({ lastPosition, duplicate }: AppendResult): Promise<number> {
    return duplicate ? (await this.upTo(lastPosition)).commit : this.write(lastPosition);
  }

  /** Whether `$all` leaves the event out. */
  hides(event: RecordedEvent): boolean {
    return event.position < this.importedEnd && (isSystemEvent(event) || isTakenOver(event.streamId));
  }

  /** Whether the place is a number of a move's source. See also {@link checkStart}. */
  isOfSource({ view, commit }: NamedPlace): boolean {
    const { state } = this.#move;
    this.#hasAssumedNoMove ||= state === null && commit > 0;
    return state !== null && commit <= (view === null ? state.positionBase : state.revisionBase);
  }

  /**
   * Throws NOT_SERVING if this member has read the start as a number of this store, and has learned
   * of a move only afterwards.
   */
  checkStart(): void {
    if (this.#hasAssumedNoMove && this.#move.state !== null) throw notServing('a move into this store has begun');
  }

  /**
   * Returns our first position at or after the place. Rejects if the place belongs to another
   * lineage, or is a number of the source that cannot be translated.
   */
  async first(named: NamedPlace, bound: Bound): Promise<number> {
    const { view, commit } = named;
    if (!this.isOfSource(named)) {
      if (commit === 0) return 0;
      return bound === 'at' ? this.numbering(view).first(commit - 1) : this.numbering(view).seen(commit - 1) + 1;
    }
    if (commit === 0 && (view === null || bound === 'at')) return 0;
    const found = await (view === null ? this.#findPosition(named, bound) : this.#findLink(view, commit, bound));
    if (found === null) throw untranslatable(named);
    return found;
  }

  /**
   * Returns our position at which a backwards read from the place begins, or -1. Such a read
   * includes a revision, but not a position. It can skip nothing, so any number of ours will do.
   */
  async last(named: NamedPlace): Promise<number> {
    const { view, commit } = named;
    if (this.isOfSource(named)) return (await this.first(named, view === null ? 'at' : 'after')) - 1;
    const number = view === null ? commit - 1 : commit;
    return number < 1 ? -1 : Math.max(0, this.numbering(view).atOrBefore(number - 1));
  }

  #findPosition({ commit, prepare }: SourcePosition, bound: Bound): Promise<number | null> {
    // Clients also read from the number after a saved one, and some save only the commit position.
    if (bound === 'at') return this.#search().after({ commit, prepare: prepare - 1 }, 1);
    return this.#search().after({ commit, prepare: prepare === 0 ? commit : prepare });
  }

  async #findLink(view: string, revision: number, bound: Bound): Promise<number | null> {
    const target = await this.#search().target(view, revision);
    if (target !== null) return this.#findPosition(target, bound);
    if (revision === 0) return 0;
    return bound === 'at' ? this.#search().afterLink(view, revision - 1) : null;
  }

  #search(): SourcePlaces {
    return defined(this.#places, 'the places of a store with a move')();
  }
}

/** Returns the position that has this number as its commit position and its prepare position. */
export function twice(number: number): ClientPosition {
  return { commit: number, prepare: number };
}

/** Returns a position for a message. */
export function wirePosition({ commit, prepare }: ClientPosition): WirePosition {
  return { commitPosition: BigInt(commit), preparePosition: BigInt(prepare) };
}

/** Returns the position of `$all` in a message. */
export function readPosition({ commitPosition, preparePosition }: WirePosition): NamedPlace {
  return { view: null, commit: Number(commitPosition), prepare: Number(preparePosition) };
}

/** Returns a position in the text form that clients parse. */
export function printPosition({ commit, prepare }: ClientPosition): string {
  return `C:${commit}/P:${prepare}`;
}

function untranslatable({ view, commit }: NamedPlace): Error {
  const place = view === null ? `position ${commit}` : `revision ${commit} of ${JSON.stringify(view)}`;
  const message = `this store was imported from another store, and the import has not seen ${place} in that source: import again if the source has more events, or read from the start`;
  return new CompatibleError(Code.FAILED_PRECONDITION, message, 'invalid-position', {});
}
