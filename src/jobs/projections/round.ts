/**
 * A round is the work for one transaction: it passes events to the script, checks what the script
 * wants to write, and collects that. It changes nothing, so a round that fails is simply dropped.
 *
 * Invariant: the transaction has all effects of the events below {@link Round.end}, and no others.
 * While there is a backlog, a round handles only the events in it.
 */
import { isStoreError, streamTombstoned } from '../../domain/errors.ts';
import type { StoreError } from '../../domain/errors.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { isSystemStream, SYSTEM_PREFIX } from '../../domain/removal/stream-metadata.ts';
import type { ServerProjectionFault } from '../../domain/server-projection.ts';
import { validateEvent } from '../../domain/validate/validate-append.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { defined } from '../../lib/assert.ts';
import { allEnded } from '../../lib/flow/all-ended.ts';
import { MiB } from '../../lib/sizes.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import type { Deletion, Feed } from './feed.ts';
import type { Reading } from './missed-events.ts';
import { ancestorsOf, causeOf, outputEvent, partitionResultStream, resultStream, resultTag } from './output.ts';
import { RESULT_TAG, validateChain, validateTarget, withCorrelation } from './output.ts';
import type { Cause } from './output.ts';
import type { OwnerRights } from './owner-rights.ts';
import { isPassed } from './passed-deletions.ts';
import { FEW_EVENTS } from './read-ahead.ts';
import type { ReadAhead } from './read-ahead.ts';
import type { Checkpoint, Definition } from './records.ts';
import { kurrentStateJson } from './sandbox/script.ts';
import type { FoldHost, ScriptFault, ScriptInput, Step } from './sandbox/script.ts';
import { inBacklog } from './source-history.ts';
import { NEVER_STORED, stateBytes } from './states.ts';
import type { PartitionState, States } from './states.ts';
import { eventFrom, isTombstoned, streamChunks } from './store-events.ts';
import { Transaction } from './transaction.ts';
import type { Output } from './transaction.ts';

/** An event that cannot be handled. The message may quote the event, so it is never stored. */
export type Fault = ServerProjectionFault & ScriptFault & { readonly isDeletion: boolean };

/** Follows a round whose transaction will not be stored, and may end the round early. */
export interface RoundObserver {
  readonly stepsLeft: number;
  readonly isLate: () => boolean;
  observe(input: ScriptInput, step: Step, output: readonly Output[]): void;
}

export interface RoundParts {
  readonly definition: Definition;
  readonly checkpoint: Omit<Checkpoint, 'end'>;
  /** See {@link Feed.from}. */
  readonly liveFrom: number;
  readonly feed: Feed;
  readonly states: States;
  readonly store: StoreReads;
  readonly rights: OwnerRights;
  /** The stream because of whose tombstone an earlier transaction was refused. */
  readonly tombstoned: string | null;
  readonly signal: AbortSignal;
  readonly observer?: RoundObserver;
}

/** The messages of `log` that a projection keeps. */
export const LOGS_MAX = 20;
/** The states for one call of the script are loaded in groups, until they take this much. */
const LOADED_BYTES = 4 * MiB;
const LOADS_AT_ONCE = 16;
/** Bounds the positions that are searched for missed events after one round. */
const SEARCHED_MAX = 200_000;

export class Round implements Reading {
  readonly transaction = new Transaction();
  end: number;
  storeEnd = 0;
  hasDeadLink = false;
  readonly found = new Set<number>();
  handledEvents = 0;
  /** Whether the script has called `emit` or `linkTo` in this round. */
  hasEmitted = false;
  /** Whether this round has followed a link. */
  needsResetAfterErasure = false;
  /** The projections whose output this round has handled. */
  readonly upstream = new Set<string>();
  /** The end of the store before the events of this round were read. */
  readAt: number;
  /** Whether this round has left out an event that a later attempt might get. */
  hasPassedOver = false;
  logs: readonly string[] = [];
  /** The round has ended before this event. */
  fault: Fault | null = null;
  readonly #parts: RoundParts;
  readonly #committing: Transaction | undefined;
  /** The stored states that the script's current call has got. */
  readonly #loaded = new Map<string, PartitionState>();
  /** Unlike `handledEvents`, this includes the events that have reached no handler. */
  #foldedEvents = 0;
  readonly #writable = new Set<string>();
  /** Tests whether an input waits in the backlog. It is null without a backlog. */
  readonly #isInBacklog: ((input: ScriptInput) => boolean) | null;

  /** `committing` is the transaction of the round before, if that may not be stored yet. */
  constructor(parts: RoundParts, from: number, committing?: Transaction) {
    this.#committing = committing;
    this.#parts = parts;
    this.end = from;
    this.readAt = parts.store.appliedEnd;
    const { backlog } = parts.checkpoint;
    this.#isInBacklog = backlog && inBacklog(backlog, parts.definition.covered, parts.feed.script.definition);
  }

  /** Whether the round takes no further step. */
  get isFull(): boolean {
    return this.transaction.isFull || this.#parts.observer?.stepsLeft === 0;
  }

  /** Handles events until none waits, the transaction is full, one fails or `isLate` says so. */
  async run(reader: ReadAhead, isLate: () => boolean): Promise<void> {
    const { feed, rights, signal, checkpoint, liveFrom } = this.#parts;
    await rights.checkSource(feed.script.definition);
    const from = this.end;
    const until = checkpoint.backlog?.until ?? Math.max(from, checkpoint.emptyAt) + SEARCHED_MAX;
    const isDue = this.#isInBacklog ?? (() => true);
    reader.open(() => feed.from(from, liveFrom, until), this.readAt);
    this.readAt = reader.openedAt;
    for (let batch = await reader.take(); batch !== null; batch = await reader.take()) {
      const { events, deletion, end, isLive } = batch;
      signal.throwIfAborted();
      if (!isLive && end > checkpoint.emptyAt && checkpoint.backlog === null) {
        this.storeEnd = end;
        for (const { position } of events) this.found.add(position);
      }
      const isDone =
        deletion === undefined
          ? await this.#fold(events.filter(isDue), isLate)
          : !isDue(deletion.input) ||
            (checkpoint.imported !== null && this.#isImportedDeletion(deletion.input)) ||
            (await this.#delete(deletion));
      if (!isDone) {
        reader.putBack(batch, this.end);
        return;
      }
      this.end = end;
      if (this.isFull || (end > from && isLate())) return;
    }
  }

  /**
   * Replaces the state and result of a stream's partition after an erasure. Rejects if the owner
   * may not read the source, or the result cannot be stored.
   */
  async rebuild(streamId: string, erasure: Cause): Promise<void> {
    const { feed, rights } = this.#parts;
    await rights.checkSource(feed.script.definition);
    const targets = await this.#resultStreamsOf(streamId);
    for (const target of targets) await rights.checkAppend(target);
    // The old result is erased, but subscribers may still have it.
    const before = { state: '', result: '', from: 0 };
    const [after, ancestors] = await this.#refold(streamId);
    this.transaction.setState(streamId, before, after);
    if (targets.length === 0) return;
    const cause = { id: erasure.id, ancestors: [...erasure.ancestors, ...ancestors] };
    const refusal = await this.#publish(this.#resultOf(streamId, before, after.result, cause));
    if (refusal !== null) throw refusal;
  }

  /**
   * Folds the events of a stream below {@link end} into a new state. Nothing is emitted again. An
   * event that fails is left out, because it needs an erased event. Also returns the ancestors of
   * the last event that is handled. Rejects if the cause may be an erased field, because the rest
   * of such an event must stay in the state.
   */
  async #refold(streamId: string): Promise<[PartitionState, readonly string[]]> {
    const { feed, store, rights, signal, checkpoint } = this.#parts;
    let last: PartitionState = { state: null, result: null, from: 0 };
    let ancestors: readonly string[] = [];
    let withErasedFields = Infinity;
    const host: FoldHost = { ...this.#host, states: () => Promise.resolve([last.state]) };
    for await (const chunk of streamChunks(store, streamId, 0)) {
      const selected = chunk.filter((event) => event.position < this.end && feed.selects(event));
      let events = await rights.visible(
        selected.filter((event) => !checkpoint.skippedEvents.includes(event.position) && !this.#isInBacklog?.(event)),
      );
      withErasedFields = Math.min(withErasedFields, events.find((one) => one.erasedFields)?.position ?? Infinity);
      while (events.length > 0) {
        signal.throwIfAborted();
        const { consumed, steps, fault } = await feed.script.fold(events, host);
        const failed = fault === null ? -1 : defined(events[consumed], 'the event of a fault').position;
        if (failed >= withErasedFields) {
          const cause = `fails at position ${failed}, after fields of the event at position ${withErasedFields} were erased`;
          throw invalidArgument('script', cause, 'a script that accepts null for those fields');
        }
        for (const step of steps) {
          const event = defined(events[step.index], 'the event of a step');
          last = stateAfter(last, step, event);
          ancestors = this.#noteAuthor(event);
        }
        events = events.slice(fault === null ? consumed : consumed + 1);
      }
      if (chunk.some(({ position }) => position >= this.end)) break;
    }
    return [last, ancestors];
  }

  /** Notes that the script has got an event, which may be output. Returns its ancestors. */
  #noteAuthor(event: RecordedEvent): readonly string[] {
    const ancestors = ancestorsOf(event);
    if (ancestors[0] !== undefined) this.upstream.add(ancestors[0]);
    return ancestors;
  }

  /** Returns the streams that get a partition's results. A tombstone has ended them for good. */
  async #resultStreamsOf(partition: string): Promise<string[]> {
    const { definition, feed, store } = this.#parts;
    const script = feed.script.definition;
    if (!script.outputsResults) return [];
    const targets = [partitionResultStream(definition, script, partition), resultStream(definition.name, script)];
    for (const target of targets) if (await isTombstoned(store, target)) return [];
    return targets;
  }

  /** Adds the result, or returns why it cannot be stored. */
  async #publish(result: Output | null): Promise<StoreError | null> {
    if (result === null) return null;
    const refusal = await this.#refusalOfOutput([result]);
    if (refusal === null) this.transaction.add(result);
    return refusal;
  }

  /** Returns whether all inputs are done. Otherwise {@link end} is at the first that is not. */
  async #fold(all: readonly ScriptInput[], isLate: () => boolean): Promise<boolean> {
    const { feed, rights } = this.#parts;
    let inputs = await rights.visible(all);
    this.hasPassedOver ||= inputs.length < all.length;
    while (inputs.length > 0) {
      const { consumed, steps, fault } = await feed.script.fold(inputs.slice(0, this.#eventsThatFit), this.#host);
      for (const step of steps) {
        const input = defined(inputs[step.index], 'the input of a step');
        if (this.isFull) return this.#endBefore(input, null);
        const before = this.#stateOf(step.partition);
        const output = this.#outputOf(step, before, input).filter((one) => this.#isNew(one, input));
        const refusal = output.length === 0 ? null : await this.#refusalOfOutput(output);
        if (refusal !== null) return this.#endBefore(input, { message: refusal.message, line: null, logs: step.logs });
        this.#take(step, before, input, output);
      }
      this.#foldedEvents += consumed;
      inputs = inputs.slice(consumed);
      if (inputs[0] !== undefined && (fault !== null || this.isFull || isLate()))
        return this.#endBefore(inputs[0], fault);
    }
    return true;
  }

  /** Estimates the events that will fill the transaction. The script would handle more in vain. */
  get #eventsThatFit(): number {
    const { fullness } = this.transaction;
    const most = this.#parts.observer?.stepsLeft ?? Infinity;
    if (fullness === 0) return most;
    return Math.min(most, FEW_EVENTS + Math.ceil(this.#foldedEvents * Math.max(0, 1 / fullness - 1)));
  }

  #take(step: Step, before: PartitionState, input: ScriptInput, output: readonly Output[]): void {
    const after = stateAfter(before, step, input);
    if (after !== before) this.transaction.setState(step.partition, before, after);
    if (step.shared !== undefined) {
      const { partition, state } = step.shared;
      this.transaction.setState(partition, this.#stateOf(partition), { state, result: null, from: 0 });
    }
    for (const one of output) this.transaction.add(one);
    this.#parts.observer?.observe(input, step, output);
    this.handledEvents += 1;
    this.hasEmitted ||= step.emitted.length > 0;
    if (input.tags.length > 0) this.#noteAuthor(input);
    if (step.logs.length > 0) this.logs = [...this.logs, ...step.logs].slice(-LOGS_MAX);
  }

  #endBefore({ position, streamId, revision, isDeletion = false }: ScriptInput, fault: ScriptFault | null): false {
    this.end = position;
    this.fault = fault && { ...fault, position, streamId, revision, isDeletion };
    return false;
  }

  async #delete(deletion: Deletion): Promise<boolean> {
    const { feed, rights, checkpoint } = this.#parts;
    const { input, below } = deletion;
    const { streamId } = input;
    const { keepsDeleted, handlesDeleted, kurrentRules } = feed.script.definition;
    if (keepsDeleted && !handlesDeleted) return true;
    await this.#host.states([streamId]);
    const before = this.#stateOf(streamId);
    // KurrentDB begins a partition for `$deleted`. A partition that was removed must not come back.
    const begins = kurrentRules && before === NEVER_STORED && !streamId.startsWith(SYSTEM_PREFIX);
    if ((before.state === null && !begins) || isPassed(deletion, before, checkpoint)) return true;
    const { skippedDeletion } = checkpoint;
    const isSkipped = skippedDeletion?.streamId === streamId && skippedDeletion.revision === input.revision;
    if (handlesDeleted && !isSkipped && (await rights.visible([input])).length > 0) {
      if (!(await this.#fold([input], () => false))) return false;
      this.transaction.setState(streamId, before, { ...this.#stateOf(streamId), from: below });
      return true;
    }
    if ((await this.#resultStreamsOf(streamId)).length > 0) {
      const removal = this.#resultOf(streamId, before, null, causeOf(input));
      const refusal = removal !== null && this.#isNew(removal, input) ? await this.#publish(removal) : null;
      if (refusal !== null && !isSkipped) return this.#endBefore(input, { message: refusal.message, line: null });
    }
    this.transaction.setState(streamId, before, { state: null, result: null, from: 0 });
    return true;
  }

  #stateOf(partition: string): PartitionState {
    return defined(this.transaction.states.get(partition) ?? this.#loaded.get(partition), 'a loaded state');
  }

  readonly #host: FoldHost = {
    states: async (partitions) => {
      const { states } = this.#parts;
      const found: (string | null)[] = [];
      this.#loaded.clear();
      const inMemory = (partition: string): PartitionState | undefined =>
        this.transaction.states.get(partition) ?? this.#committing?.states.get(partition) ?? states.cached(partition);
      const absent = await states.neverStored(partitions.filter((partition) => inMemory(partition) === undefined));
      for (let bytes = 0; found.length < partitions.length && bytes < LOADED_BYTES;) {
        const group = partitions.slice(found.length, found.length + LOADS_AT_ONCE);
        const load = async (partition: string): Promise<void> => {
          const known = absent.has(partition) ? NEVER_STORED : inMemory(partition);
          const state = known ?? (await states.read(partition));
          if (known === undefined) states.remember(partition, state);
          this.#loaded.set(partition, state);
          bytes += stateBytes(state);
        };
        // No load may outlast the round, or it could put an outdated state into the cache.
        await allEnded(group.filter((key) => !this.transaction.states.has(key)).map(load));
        for (const partition of group) found.push(this.#stateOf(partition).state);
      }
      return found;
    },
    isLate: () => this.#parts.observer?.isLate() === true,
    hasOwner: () => this.#parts.rights.areChecked,
    linked: async (streamId, revision) => {
      const { store, rights, definition } = this.#parts;
      const event = isSystemStream(streamId) ? null : await eventFrom(store, streamId, revision);
      const isFound = event?.revision === revision && !ancestorsOf(event).includes(definition.name);
      const [visible = null] = isFound ? await rights.visible([event]) : [];
      this.hasDeadLink ||= event?.revision !== revision && this.end >= this.#parts.checkpoint.emptyAt;
      this.needsResetAfterErasure ||= isFound;
      this.hasPassedOver ||= visible === null;
      if (visible !== null) this.#noteAuthor(visible);
      return visible;
    },
  };

  /** Returns false for imported output. Only a take-over brings streams that begin with `$`. */
  #isNew({ streamId, listedIn = streamId }: Output, input: ScriptInput): boolean {
    const { emitFrom = 0 } = this.#parts.checkpoint.backlog ?? this.#parts.checkpoint;
    const isLeftOut = streamId.startsWith(SYSTEM_PREFIX) && listedIn.startsWith(SYSTEM_PREFIX);
    if (emitFrom === 0 || (isLeftOut && this.#parts.checkpoint.imported === null)) return true;
    return input.position >= emitFrom && !this.#isImportedDeletion(input);
  }

  /** An import deletes after all events, and each change of metadata moves a deletion further. */
  #isImportedDeletion({ isDeletion, createdAt }: ScriptInput): boolean {
    return isDeletion === true && createdAt <= (this.#parts.checkpoint.importedAt ?? -1);
  }

  #outputOf({ emitted, partition, result }: Step, before: PartitionState, input: ScriptInput): Output[] {
    const { kurrentRules, outputsResults } = this.#parts.feed.script.definition;
    if (emitted.length === 0 && !outputsResults) return [];
    const cause = causeOf(input);
    const correlatesResult = kurrentRules && outputsResults && input.isDeletion !== true;
    const correlated = emitted.length > 0 || correlatesResult ? withCorrelation(cause, input) : cause;
    const output = emitted.map((one) => {
      return { streamId: one.streamId, event: outputEvent(this.#parts.definition, one, correlated, []), cause };
    });
    const published = this.#resultOf(partition, before, result, correlatesResult ? correlated : cause);
    return published === null ? output : [...output, published];
  }

  #resultOf(partition: string, before: PartitionState, result: string | null, cause: Cause): Output | null {
    const { definition, feed } = this.#parts;
    const script = feed.script.definition;
    if (!script.outputsResults || (result ?? before.result) === null) return null;
    if (!script.repeatsResults && result === before.result) return null;
    const type = result === null ? 'ResultRemoved' : 'Result';
    const streamId = partitionResultStream(definition, script, partition);
    const metadata = partition === '' ? '' : JSON.stringify({ partition });
    const tag = feed.isPerStream ? resultTag(definition, partition) : RESULT_TAG;
    const isState = script.kurrentRules && !script.transforms && script.sharedPartition === null;
    const data = result !== null && isState ? kurrentStateJson(result) : (result ?? '');
    return {
      streamId,
      event: outputEvent(definition, { streamId, type, data, metadata }, cause, [tag]),
      cause,
      listedIn: resultStream(definition.name, script),
    };
  }

  /** Returns why the output of one event cannot be stored, or null if it can. */
  async #refusalOfOutput(output: readonly Output[]): Promise<StoreError | null> {
    const { definition, rights, tombstoned, observer, store } = this.#parts;
    try {
      for (const [index, { streamId, event, listedIn }] of output.entries()) {
        if (listedIn === undefined && !definition.emit) {
          throw invalidArgument('emit', 'is off, but the script calls emit or linkTo; turn it on');
        }
        validateChain(event);
        validateEvent(event, 'emitted ', index);
        for (const target of [streamId, listedIn ?? streamId]) {
          if (this.#writable.has(target)) continue;
          validateTarget(definition, target, 'script');
          if (target === tombstoned) throw streamTombstoned(target);
          await rights.checkAppend(target);
          // Other rounds learn of a tombstone when their transaction is refused.
          if (observer !== undefined && (await isTombstoned(store, target))) throw streamTombstoned(target);
          this.#writable.add(target);
        }
      }
      return null;
    } catch (error) {
      if (!isStoreError(error) || !REFUSALS.has(error.code)) throw error;
      return error;
    }
  }
}

const REFUSALS: ReadonlySet<string> = new Set(['INVALID_ARGUMENT', 'STREAM_TOMBSTONED', 'PERMISSION_DENIED']);

/** Returns `before` itself if there is nothing to store. */
function stateAfter(before: PartitionState, step: Step, input: RecordedEvent): PartitionState {
  const { state, result, isChanged } = step;
  if (before.state !== null)
    return isChanged || result !== before.result ? { state, result, from: before.from } : before;
  return { state, result, from: input.revision };
}
