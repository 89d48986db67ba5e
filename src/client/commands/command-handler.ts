/**
 * Handles the commands of one decider. Commands of this handler on the same stream or on
 * overlapping queries take turns, because they could only make each other retry.
 */
import { randomUUID } from 'node:crypto';
import { isSameStore } from '../../domain/store-identity.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { asNumber, CALL_KEYS, callOf, checkKeys, checkOptions, checkText, checkWhole, invalid } from '../arguments.ts';
import type { CallOptions } from '../client-options.ts';
import { waitFor } from '../connection/pause.ts';
import { timeLeft } from '../connection/time-left.ts';
import { DeadlineExceededError } from '../errors.ts';
import { expectedMessage } from '../new-event.ts';
import type { Expected } from '../new-event.ts';
import { checkStore } from '../read/read-requests.ts';
import type { DomainEvent } from '../typed/typed-event.ts';
import type { ClientParts } from '../typed/untyped-client.ts';
import type { Boundary, FoldedState, NextCall } from './boundary.ts';
import { metadataOf } from './command-metadata.ts';
import type { CommandMetadata } from './command-metadata.ts';
import { loadedOf, runCommand } from './command-execution.ts';
import type { CommandResult, CommandExecution, LoadedState } from './command-execution.ts';
import { CommandTrace } from './command-trace.ts';
import type { DeciderRunner } from './decider.ts';
import { queryBoundary } from './query-boundary.ts';
import type { QueryTarget } from './query-boundary.ts';
import { CommandSnapshots } from './snapshots.ts';
import type { SnapshotOptions } from './snapshots.ts';
import { CommandStateCache } from './state-cache.ts';
import type { CacheOptions } from './state-cache.ts';
import { StreamBoundary } from './stream-boundary.ts';
import type { StreamParts } from './stream-boundary.ts';
import { firstOf } from './stream-events.ts';
import { Turns } from './turns.ts';

/** Options of `TypedClient.commandHandler`. Cache and snapshots apply to streams, not queries. */
export interface CommandHandlerOptions {
  /** How often a command may meet a conflict. Default 20. */
  readonly attemptsMax?: number;
  /** Default: none. */
  readonly cache?: CacheOptions;
  /** Default: none. */
  readonly snapshots?: SnapshotOptions;
}

/** Options of {@link CommandHandler.handle}. The deadline covers all attempts. */
export interface CommandOptions extends CallOptions, CommandMetadata {
  /**
   * Any text that identifies the command in its stream, such as an idempotency key. Once the
   * command has stored events, it stores no more, until the stream is deleted. If it is absent or
   * null, the command has no id.
   */
  readonly commandId?: string | null | undefined;
  /**
   * The revision that the caller has seen, such as that of an ETag. At any other revision, the
   * command is rejected with WrongExpectedVersionError instead of decided. Queries do not support
   * this option. By default, any revision is accepted.
   */
  readonly expectedVersion?: Expected | undefined;
  /**
   * The `store` of the load that gave `expectedVersion`. The command is rejected with
   * StoreChangedError if a restore has lost that revision. If it is absent or null, any store is
   * accepted.
   */
  readonly store?: StoreIdentity | null | undefined;
}

/** Made by `TypedClient.commandHandler`. Keep one for each decider. */
export class CommandHandler<State, Command, E extends DomainEvent> {
  readonly #parts: ClientParts;
  readonly #runner: DeciderRunner<State, Command, E>;
  readonly #shared: StreamParts<State, E>;
  readonly #attemptsMax: number;
  readonly #turns = new Turns();

  constructor(parts: ClientParts, runner: DeciderRunner<State, Command, E>, options: CommandHandlerOptions) {
    checkKeys(options, ['attemptsMax', 'cache', 'snapshots'], 'options');
    this.#attemptsMax = checkWhole(options.attemptsMax ?? 20, 'options.attemptsMax', 1);
    const cache = options.cache === undefined ? null : new CommandStateCache<State>(options.cache, parts);
    const snapshots =
      options.snapshots === undefined ? null : new CommandSnapshots<State>(options.snapshots, parts, runner);
    this.#parts = parts;
    this.#runner = runner;
    this.#shared = { client: parts.client, runner, cache, snapshots, lastStore: null };
  }

  /**
   * Folds a stream or a query, decides, and appends if nothing has changed; otherwise it decides
   * again. Rejects with what the decider throws, and with the last conflict after `attemptsMax`.
   * After DeadlineExceededError, UnavailableError or an abort, the command may have been applied:
   * repeat it with the same `commandId`.
   * @example await checkouts.handle('cart-1', 'check-out', { commandId: 'request-7' });
   */
  async handle(
    target: string | QueryTarget,
    command: Command,
    options: CommandOptions = {},
  ): Promise<CommandResult<State, E>> {
    const call = callOf(options, ['commandId', 'expectedVersion', 'store', 'metadata', 'causedBy']);
    const nextCall = this.#begin(call, 'the command');
    const { commandId = null, expectedVersion = 'any' } = options;
    if (commandId !== null && checkText(commandId, 'commandId') === '') {
      throw invalid('commandId', 'is empty', 'text that identifies the command, or none');
    }
    const { client, clock } = this.#parts;
    const boundary = this.#boundaryOf(target, nextCall);
    if (expectedMessage(expectedVersion) !== undefined && !boundary.isStream) {
      throw invalid('expectedVersion', 'is set for a query, whose state has no revision', 'only for a stream');
    }
    const trace = new CommandTrace(client, boundary.streamId, commandId ?? randomUUID(), nextCall);
    const execution = {
      command,
      runner: this.#runner,
      boundary,
      trace,
      hasId: commandId !== null,
      expectedVersion: asNumber(expectedVersion),
      checkOrigin: this.#originCheck(boundary.streamId, options, nextCall),
      metadata: metadataOf(options),
      attemptsMax: this.#attemptsMax,
      clock,
      nextCall,
    };
    return this.#inTurn(boundary, nextCall, () => runCommand(execution));
  }

  /** Returns the current state of a stream or a query. */
  async load(target: string | QueryTarget, options: CallOptions = {}): Promise<State> {
    return (await this.loadWithRevision(target, options)).state;
  }

  /** Like {@link load}, with the revision and its store, for an ETag and a later command. */
  async loadWithRevision(
    target: string | QueryTarget,
    options: CallOptions = {},
  ): Promise<LoadedState<State> & Pick<FoldedState<State>, 'store'>> {
    const boundary = this.#boundaryOf(target, this.#begin(options, 'the load'));
    boundary.cached();
    const folded = await boundary.load();
    return { ...loadedOf(this.#runner, boundary, folded), store: folded.last === null ? null : folded.store };
  }

  /**
   * Drops a stream's state from this handler's cache, and erases its snapshots. An erasure of
   * events erases the snapshots by itself, but a deletion does not. Resolves with the position for
   * `untilErased`, or with null if nothing was erased.
   */
  async forget(streamId: string, options: CallOptions = {}): Promise<number | null> {
    const nextCall = this.#begin(options, 'the erasure');
    checkText(streamId, 'streamId');
    const { cache, snapshots } = this.#shared;
    try {
      return snapshots === null ? null : await snapshots.forget(streamId, nextCall);
    } finally {
      // The cache is cleared last, because a load until now may have cached the snapshot.
      cache?.forget(streamId);
    }
  }

  #begin(options: CallOptions, what: string): NextCall {
    checkOptions(options, CALL_KEYS);
    const { signal, deadlineMillis = this.#parts.deadlineMillis } = options;
    const left = timeLeft(this.#parts.clock, { deadlineMillis }, what);
    return signal === undefined ? left : () => ({ signal, ...left() });
  }

  #boundaryOf(target: string | QueryTarget, nextCall: NextCall): Boundary<State> {
    if (typeof target !== 'object') return new StreamBoundary(this.#shared, checkText(target, 'streamId'), nextCall);
    const boundary = queryBoundary(this.#parts.client, this.#runner, target, nextCall);
    this.#parts.queries.ofQuery(target.query);
    return boundary;
  }

  #originCheck(
    streamId: string,
    options: CommandOptions,
    nextCall: NextCall,
  ): CommandExecution<State, Command, E>['checkOrigin'] {
    const store = checkStore(options.store);
    if (store === undefined) return null;
    const version = asNumber(options.expectedVersion);
    const from = typeof version === 'number' ? version : undefined;
    return async (folded) => {
      // The append names the store of the state, so only another store needs a read.
      if (folded.last !== null && folded.store !== null && isSameStore(store, folded.store)) return;
      await firstOf(this.#parts.client, streamId, { ...nextCall(), direction: 'backwards', from, store });
    };
  }

  async #inTurn<T>({ keys, streamId }: Boundary<State>, nextCall: NextCall, work: () => Promise<T>): Promise<T> {
    const { ready, end } = this.#turns.take(keys);
    try {
      if (ready !== null) {
        const { signal, deadlineMillis = Infinity } = nextCall();
        const message = `the command on stream "${streamId}" waited until its deadline for earlier commands`;
        await waitFor(
          () => ready,
          this.#parts.clock,
          deadlineMillis,
          signal,
          () => new DeadlineExceededError(message),
        );
      }
      return await work();
    } finally {
      end();
    }
  }
}
