/**
 * Reads the source's `$all` from the checkpoint on, hands its events to a sink, and saves
 * checkpoints in the target.
 *
 * Invariant: a checkpoint is saved only after its events are verified, and after the ledger's
 * entries and the views' revisions up to it are stored. So no run reads what lies before it.
 */
import { isStoreError } from '../../../domain/errors.ts';
import type { RecordedEvent, SourcePosition } from '../../../domain/event.ts';
import { validateStreamAppend } from '../../../domain/validate/validate-append.ts';
import { CommandFailure, stopIfInterrupted } from '../../../runtime/exit/failure.ts';
import { isAfter } from '../source/source-store.ts';
import type { SourceEvent } from '../source/source-store.ts';
import { EventLineError } from '../event-line.ts';
import { EventTimes, NeedsNewStore, tooOld, withOriginalTime } from '../event-times.ts';
import { newestTime } from '../probes.ts';
import { Refusals } from '../refusals.ts';
import { checkSource } from './check-stores.ts';
import { classifyEvent } from './classify-event.ts';
import type { EventSink } from './event-copy.ts';
import { fitEvent, placeOf } from './fit-event.ts';
import type { ViewLink } from './move-record.ts';
import { NEW_STORE_ADVICE } from './move.ts';
import type { MoveContext } from './move.ts';
import type { Anchor, MoveCheckpoint } from './move-checkpoint.ts';
import { OutputTags } from './take-over/output-tags.ts';

/** A checkpoint is saved after this many events of the source. That bounds the memory. */
const WINDOW_EVENTS = 50_000;

export class SourceFollower {
  readonly #move: MoveContext;
  readonly #sink: EventSink;
  readonly #times: EventTimes;
  readonly #output: OutputTags;
  readonly #newest: RecordedEvent | null;
  /** The checkpoint of the last run. A dry run begins before it. */
  readonly #saved: MoveCheckpoint | null;
  /** Earlier runs have stored the source's events up to here. */
  readonly #lastStored: SourcePosition | null;
  #checkpoint: MoveCheckpoint;
  #seen: Anchor | null;
  #copied: Anchor | null;
  #links: ViewLink[] = [];
  /** The number of events since the last checkpoint that were not ignored. */
  #unsaved = 0;
  #hasBegun = false;
  /** The number of copied events, including those of earlier runs. */
  events: number;
  /** The number of events that earlier runs have stored. */
  existing: number;
  /** In a dry run, the events at which a real run would stop. */
  readonly refusals = new Refusals();

  /** `newest` is the newest event of an application in the target. */
  constructor(move: MoveContext, sink: EventSink, checkpoint: MoveCheckpoint, newest: RecordedEvent | null) {
    this.#move = move;
    this.#sink = sink;
    this.#newest = newest;
    this.#checkpoint = checkpoint;
    this.#seen = checkpoint.seen;
    this.#copied = checkpoint.copied;
    this.events = checkpoint.events;
    this.existing = checkpoint.events;
    this.#times = new EventTimes(move.clock, checkpoint.times);
    this.#output = new OutputTags(checkpoint);
    this.#saved = move.record.checkpoint;
    const [saved, appended] = [this.#saved?.seen?.sourcePosition ?? null, newest?.sourcePosition];
    this.#lastStored = appended !== undefined && isAfter(appended, saved) ? appended : saved;
  }

  get checkpoint(): MoveCheckpoint {
    return this.#checkpoint;
  }

  /** Whether an application has appended to the target. */
  get isInUse(): boolean {
    return this.#newest !== null && this.#newest.sourcePosition === undefined;
  }

  /**
   * Takes the events that the source has now. Returns the last one of them that changes what the
   * import must write, or null.
   */
  async catchUp(): Promise<SourceEvent | null> {
    const { source, interrupted, onProgress } = this.#move;
    const anchors = { seen: this.#seen, copied: this.#copied };
    const from = this.#seen?.sourcePosition ?? null;
    const end = await source.newest();
    if (end === null || !isAfter(end.sourcePosition, from)) {
      await checkSource(source, anchors, end);
      return null;
    }
    let changed: SourceEvent | null = null;
    let read = 0;
    const start = from?.commit ?? 0;
    for await (const event of source.events(from)) {
      if (read++ === 0) await checkSource(source, anchors, event);
      if (!isAfter(event.sourcePosition, from)) continue;
      stopIfInterrupted(interrupted);
      if (await this.#take(event)) changed = event;
      this.#seen = event;
      const fraction = (event.position - start) / Math.max(1, end.position - start);
      onProgress(this.events - this.existing, fraction, end.createdAt - event.createdAt);
      if (this.#unsaved >= WINDOW_EVENTS) await this.save();
      if (!isAfter(end.sourcePosition, event.sourcePosition)) return changed;
    }
    const reached = this.#seen?.sourcePosition.commit ?? 0;
    throw new CommandFailure(`the source stopped at position ${reached} of ${end.position}; import again to continue`);
  }

  /** Verifies the events so far, and saves a checkpoint if there is anything new, or a change. */
  async save(change?: Partial<MoveCheckpoint>): Promise<void> {
    if (change === undefined && this.#unsaved === 0) return;
    await this.#begin();
    const verified = await this.#sink.verify(this.#checkpoint);
    const [seen, copied] = [anchorOf(this.#seen), anchorOf(this.#copied)];
    const output = this.#output.toSave(this.events);
    const reached = { seen, copied, output, events: this.events, times: this.#times.changes };
    this.#checkpoint = { ...this.#checkpoint, ...verified, ...reached, ...change };
    await this.#store(this.#move.ledger.takeUnsaved(), this.#links.splice(0));
    this.#unsaved = 0;
  }

  /** Whether this run may write. A completed move is never closed again under its applications. */
  get mayWrite(): boolean {
    const { dryRun, eventsOnly, record } = this.#move;
    return !dryRun && !(record.state === 'complete' && (this.isInUse || eventsOnly));
  }

  /** The first checkpoint comes before the first event, because it records the flags. */
  async #begin(): Promise<void> {
    if (this.#hasBegun || !this.mayWrite) return;
    await this.#move.record.begin();
    this.#hasBegun = true;
    await this.#store([], []);
  }

  async #store(notes: readonly string[], links: readonly ViewLink[]): Promise<void> {
    const checkpoint = this.#checkpoint;
    const end = checkpoint.seen?.sourcePosition ?? { commit: 0, prepare: 0 };
    if (this.#hasBegun) await this.#move.record.save({ checkpoint, end, notes, links });
  }

  /** Returns whether the event changes what the import must write. */
  async #take(event: SourceEvent): Promise<boolean> {
    const meaning = classifyEvent(event, this.#move.exclude);
    if (meaning === 'ignore') return false;
    this.#unsaved += 1;
    if (meaning === 'copy') {
      await this.#copy(event);
      return true;
    }
    if ('view' in meaning) {
      this.#links.push(meaning);
      return false;
    }
    if (meaning.list === 'metadata') this.#checkTargetTakes(event);
    this.#move.ledger.add(meaning.list, meaning.stream);
    const { commit, prepare } = event.sourcePosition;
    if (event.streamId.startsWith('$user-')) this.#move.ledger.add('user', `${event.id} ${commit} ${prepare}`);
    return meaning.list !== 'left-out';
  }

  async #copy(original: SourceEvent): Promise<void> {
    const event = this.#fit(original);
    if (event === null) return;
    const isNew = isAfter(event.sourcePosition, this.#lastStored);
    if (!isNew) this.existing += 1;
    else if (this.events === this.existing) await this.#prepareFor(event);
    const createdAt = this.#times.next(event.createdAt, placeOf(event));
    const jump = isNew && !this.#move.originalTimes ? this.#times.describeJump() : null;
    if (jump !== null) {
      const refusal = `${placeOf(event)}: ${jump}; to accept that, import into a new store with --original-times`;
      if (!this.#move.dryRun) throw new CommandFailure(refusal);
      this.refusals.add(refusal);
    }
    await this.#sink.add(event, original.streamId, createdAt);
    this.#output.add(original);
    this.#copied = original;
    this.events += 1;
  }

  /** Runs before the first event that this run appends. */
  async #prepareFor(event: SourceEvent): Promise<void> {
    this.#checkTargetTakes(event);
    if (this.#newest !== null) this.#times.next(this.#newest.createdAt, placeOf(this.#newest));
    else if (this.#saved?.isFinishing !== true) {
      const [time, newest] = [Math.max(1, event.createdAt), await newestTime(this.#move.client)];
      if (time < newest) throw new NeedsNewStore(`${placeOf(event)}: ${tooOld(time, newest)}`);
    }
    await this.#begin();
  }

  #checkTargetTakes(event: SourceEvent): void {
    if (!isAfter(event.sourcePosition, this.#lastStored)) return;
    const problem = `the source has new events, such as ${placeOf(event)}`;
    if (this.isInUse) {
      const advice = 'stop the writers of the source, and append the new events to this store yourself';
      throw new CommandFailure(
        `${problem}, but applications have appended to this store; ${advice}, or ${NEW_STORE_ADVICE}`,
      );
    }
    if (this.mayWrite || this.#move.dryRun) return;
    throw new CommandFailure(`${problem}, but the move is complete; import without --follow and --events-only`);
  }

  /** Returns null in a dry run, if the event would stop a real run. */
  #fit(original: SourceEvent): SourceEvent | null {
    const { exclude, ledger, originalTimes, dryRun } = this.#move;
    try {
      const fitted = fitEvent(original, exclude, ledger.findings);
      const event = originalTimes ? withOriginalTime(fitted, original.createdAt) : fitted;
      validateStreamAppend({ streamId: event.streamId, events: [event], expectedVersion: { kind: 'any' } });
      return event;
    } catch (error) {
      if (!isStoreError(error) && !(error instanceof EventLineError)) throw error;
      const refusal = `${placeOf(original)}: ${error.message}; --exclude leaves the stream out`;
      if (!dryRun) throw new CommandFailure(refusal);
      this.refusals.add(refusal);
      return null;
    }
  }
}

/** Drops the content of the event, which must not be stored. */
function anchorOf(event: Anchor | null): Anchor | null {
  if (event === null) return null;
  const { id, streamId, revision, sourcePosition } = event;
  return { id, streamId, revision, sourcePosition };
}
