/**
 * Follows a move from another store on every member, and admits the importer's appends.
 *
 * Invariants: a move begins before applications write, because it changes the positions that
 * KurrentDB's clients see. Only a move in progress takes source positions. The bases never
 * decrease.
 */
import type { AppendResult, Sequence, StreamAppend } from '../../domain/append.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { decodeState, MOVE_BEGUN, MOVE_COMPLETED, MOVE_SAVED } from '../../domain/move/record.ts';
import type { MoveState } from '../../domain/move/record.ts';
import { SourcePlaces } from '../../domain/move/source-places.ts';
import { isMoveStream, MOVE_STREAM } from '../../domain/removal/stream-metadata.ts';
import { systemEvent } from '../../domain/system-events.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { Clock } from '../../lib/clock.ts';
import type { EventPipeline, Importer, ReadConsistency } from '../event-pipeline.ts';
import { eventsIn, streamBatches } from '../read/stream-reads.ts';
import type { SystemStream } from '../system/system-stream.ts';

/**
 * Our revisions of `$ce-` and `$et-` lie above this number, unless the source has reached it. That
 * leaves a billion positions to applications that keep revisions in 32 bits.
 */
const REVISION_BASE = 1_000_000_000;

interface MoveParts {
  readonly appendSequence: EventPipeline['appendSequence'];
  readonly reads: Pick<EventPipeline, 'readStream' | 'readAll'>;
  readonly follow: (streamId: string, fold: (event: RecordedEvent) => void) => SystemStream;
  readonly clock: Clock;
}

/** Whether only the importer of a move may send the sequence. */
export function isOfMove({ streams }: Sequence): boolean {
  return streams.some(
    ({ streamId, events }) => isMoveStream(streamId) || events.some((event) => event.sourcePosition !== undefined),
  );
}

/** Searches the store without permissions. */
export function sourcePlaces(reads: MoveParts['reads'], signal: AbortSignal): SourcePlaces {
  const direction = 'backwards';
  return new SourcePlaces({
    async lastOf(streamId, revision) {
      // Each search first reads the end of a stream, and that read brings this member up to date.
      const consistency: ReadConsistency = { kind: revision === undefined ? 'linearizable' : 'local' };
      const read = { streamId, direction, fromRevision: revision ?? null, limit: 1, consistency } as const;
      for await (const event of eventsIn(streamBatches(reads, read, signal, 'rejects'))) return event;
      return null;
    },
    backwards(position, limit) {
      const read = { direction, limit: limit ?? null, filter: null, consistency: { kind: 'local' } } as const;
      return eventsIn(reads.readAll({ ...read, from: { kind: 'position', position } }, signal));
    },
  });
}

export class Move {
  readonly stream: SystemStream;
  readonly #parts: MoveParts;
  #state: MoveState | null = null;
  #onChange: () => void = () => undefined;

  /** Follows the store until the caller stops {@link stream}. */
  constructor(parts: MoveParts) {
    this.#parts = parts;
    this.stream = parts.follow(MOVE_STREAM, (event) => {
      this.#state = decodeState(event) ?? this.#state;
      this.#onChange();
    });
  }

  /** The state that this member has applied, or null if no move has begun. */
  get state(): MoveState | null {
    return this.#state;
  }

  /** Sets what is called when {@link state} has changed. */
  onChange(listener: () => void): void {
    this.#onChange = listener;
  }

  /** Like `EventPipeline.appendSequence`, for a sequence that {@link isOfMove}. */
  async appendSequence(sequence: Sequence, signal: AbortSignal, importer?: Importer): Promise<readonly AppendResult[]> {
    const [first, ...others] = sequence.streams;
    if (first?.streamId === MOVE_STREAM && others.length === 0) return this.#change(sequence, first, signal, importer);
    for (const [at, { streamId, events }] of sequence.streams.entries()) {
      if (streamId === MOVE_STREAM || (isMoveStream(streamId) && events.some(({ type }) => type !== MOVE_SAVED))) {
        throw invalidArgument(`appends[${at}].stream_id`, 'is reserved for the state of a move from another store');
      }
    }
    if (this.#state?.importedEnd !== null) await this.stream.current(signal);
    if (this.#state?.importedEnd !== null) throw notMoving();
    return this.#parts.appendSequence(sequence, signal, importer);
  }

  async #change(
    sequence: Sequence,
    part: StreamAppend,
    signal: AbortSignal,
    importer?: Importer,
  ): Promise<readonly AppendResult[]> {
    const [event, ...others] = part.events;
    if ((event?.type !== MOVE_BEGUN && event?.type !== MOVE_COMPLETED) || others.length > 0) {
      throw invalidArgument(
        'appends[0].events',
        'neither begin nor complete a move from another store',
        `one event of the type ${MOVE_BEGUN} or ${MOVE_COMPLETED}`,
      );
    }
    await this.stream.current(signal);
    const places = sourcePlaces(this.#parts.reads, signal);
    const state = await (event.type === MOVE_BEGUN ? this.#begun(places, importer?.user) : this.#completed(places));
    const events = [systemEvent(event.id, event.type, Buffer.from(JSON.stringify(state)))];
    const streams = [{ streamId: MOVE_STREAM, expectedVersion: part.expectedVersion, events }];
    const results = await this.#parts.appendSequence({ ...sequence, streams }, signal);
    for (const { lastRevision } of results) await this.stream.folded(lastRevision, signal);
    return results;
  }

  async #begun(places: SourcePlaces, importer: string | undefined): Promise<MoveState> {
    const last = await places.lastEvent();
    // Only an administrator may close a store again that applications use.
    if (last !== null && last.sourcePosition === undefined && (this.#state === null || importer !== undefined)) {
      throw invalidArgument(
        'appends',
        'begin a move from another store, but this store already has events of applications',
        'a new store',
      );
    }
    // As after a fork, the time keeps our positions apart from those of a rehearsal.
    const bases = { positionBase: this.#parts.clock.nowMicros(), revisionBase: REVISION_BASE };
    return { ...bases, importer: importer ?? null, ...this.#state, importedEnd: null };
  }

  async #completed(places: SourcePlaces): Promise<MoveState> {
    const state = this.#state;
    if (state === null) throw notMoving();
    const progress = await places.progress();
    const end = progress?.end.commit ?? 0;
    const positionBase = Math.max(state.positionBase, end + 1);
    const revisionBase = (progress?.revisionMax ?? end) < state.revisionBase ? state.revisionBase : positionBase;
    const importedEnd = state.importedEnd ?? ((await places.lastImported())?.position ?? -1) + 1;
    return { ...state, positionBase, revisionBase, importedEnd };
  }
}

function notMoving(): Error {
  return invalidArgument('appends', 'have source positions or change the state of a move, but no move is in progress');
}
