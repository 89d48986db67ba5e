/**
 * Handles the commands of one decider. Commands of this handler on the same stream or query take
 * turns, because they could only make each other retry.
 */
import { randomUUID } from 'node:crypto';
import { withResolvers } from '../../lib/with-resolvers.ts';
import { checkKeys, checkText, checkWhole, invalid } from '../arguments.ts';
import type { CallOptions } from '../client-options.ts';
import { waitFor } from '../connection/pause.ts';
import { timeLeft } from '../connection/time-left.ts';
import { DeadlineExceededError } from '../errors.ts';
import type { DomainEvent } from '../typed/typed-event.ts';
import type { ClientParts } from '../typed/untyped-client.ts';
import type { Boundary, NextCall } from './boundary.ts';
import { runCommand } from './command-run.ts';
import type { CommandResult } from './command-run.ts';
import { CommandTrace } from './command-trace.ts';
import type { Rules } from './decider.ts';
import { queryBoundary } from './query-boundary.ts';
import type { QueryTarget } from './query-boundary.ts';
import { Snapshots } from './snapshots.ts';
import type { SnapshotOptions } from './snapshots.ts';
import { StateCache } from './state-cache.ts';
import type { CacheOptions } from './state-cache.ts';
import { StreamBoundary } from './stream-boundary.ts';
import type { StreamParts } from './stream-boundary.ts';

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
export interface CommandOptions extends CallOptions {
  /**
   * Any text that identifies the command in its stream, such as an idempotency key. Once it has
   * stored events, it stores no more, until the stream is deleted. Default, and null: none.
   */
  readonly commandId?: string | null | undefined;
}

/** Made by `TypedClient.commandHandler`. Keep one for each decider. */
export class CommandHandler<State, Command, E extends DomainEvent> {
  readonly #parts: ClientParts;
  readonly #rules: Rules<State, Command, E>;
  readonly #shared: StreamParts<State, E>;
  readonly #attemptsMax: number;
  /** For each key of a boundary: resolves when all commands so far have ended. */
  readonly #turns = new Map<string, Promise<unknown>>();

  constructor(parts: ClientParts, rules: Rules<State, Command, E>, options: CommandHandlerOptions) {
    checkKeys(options, ['attemptsMax', 'cache', 'snapshots'], 'options');
    this.#attemptsMax = checkWhole(options.attemptsMax ?? 20, 'options.attemptsMax', 1);
    const cache = options.cache === undefined ? null : new StateCache<State>(options.cache, parts.clock, parts.warn);
    const snapshots = options.snapshots === undefined ? null : new Snapshots<State>(options.snapshots, parts);
    this.#parts = parts;
    this.#rules = rules;
    this.#shared = { client: parts.client, rules, cache, snapshots };
  }

  /**
   * Folds a stream or a query, decides, and appends if nothing has changed; otherwise it decides
   * again. Rejects with what the decider throws, and with the last conflict after `attemptsMax`.
   * After DeadlineExceededError, UnavailableError or an abort, the command may have been applied:
   * repeat it with the same `commandId`.
   */
  async handle(
    target: string | QueryTarget,
    command: Command,
    options: CommandOptions = {},
  ): Promise<CommandResult<State, E>> {
    const nextCall = this.#begin(options, 'the command', ['commandId']);
    const { commandId = null } = options;
    if (commandId !== null && checkText(commandId, 'commandId') === '') {
      throw invalid('commandId', 'is empty', 'text that identifies the command, or none');
    }
    const { client, clock } = this.#parts;
    const boundary = this.#boundaryOf(target, nextCall);
    const trace = new CommandTrace(client, boundary.streamId, commandId ?? randomUUID(), nextCall);
    const run = { command, rules: this.#rules, boundary, trace, hasId: commandId !== null, clock, nextCall };
    return this.#inTurn(boundary, nextCall, () => runCommand({ ...run, attemptsMax: this.#attemptsMax }));
  }

  /** The current state of a stream or a query. */
  async load(target: string | QueryTarget, options: CallOptions = {}): Promise<State> {
    const boundary = this.#boundaryOf(target, this.#begin(options, 'the load'));
    boundary.cached();
    return (await boundary.load()).held.take();
  }

  /**
   * Drops a stream's state from this handler's cache, and erases its snapshots. Call it after you
   * have erased or deleted events. Resolves with the position for `untilErased`; null: no erasure.
   */
  async forget(streamId: string, options: CallOptions = {}): Promise<number | null> {
    const nextCall = this.#begin(options, 'the erasure');
    checkText(streamId, 'streamId');
    const { cache, snapshots } = this.#shared;
    try {
      return snapshots === null ? null : await snapshots.forget(streamId, nextCall);
    } finally {
      // Last, because a load until now may have cached the snapshot.
      cache?.forget(streamId);
    }
  }

  #begin(options: CallOptions, what: string, further: readonly string[] = []): NextCall {
    checkKeys(options, ['signal', 'deadlineMillis', ...further], 'options');
    const { signal, deadlineMillis = this.#parts.deadlineMillis } = options;
    const left = timeLeft(this.#parts.clock, { ...options, deadlineMillis }, what);
    return signal === undefined ? left : () => ({ signal, ...left() });
  }

  #boundaryOf(target: string | QueryTarget, nextCall: NextCall): Boundary<State> {
    return typeof target === 'object'
      ? queryBoundary(this.#parts.client, this.#rules, target, nextCall)
      : new StreamBoundary(this.#shared, checkText(target, 'streamId'), nextCall);
  }

  async #inTurn<T>({ key, streamId }: Boundary<State>, nextCall: NextCall, work: () => Promise<T>): Promise<T> {
    const earlier = this.#turns.get(key);
    const own = withResolvers<undefined>();
    const all = earlier?.then(() => own.promise) ?? own.promise;
    this.#turns.set(key, all);
    void all.then(() => this.#turns.get(key) === all && this.#turns.delete(key));
    try {
      if (earlier !== undefined) {
        const { signal, deadlineMillis = Infinity } = nextCall();
        const message = `the command waited until its deadline for earlier commands on stream "${streamId}"`;
        await waitFor(
          () => earlier,
          this.#parts.clock,
          deadlineMillis,
          signal,
          () => new DeadlineExceededError(message),
        );
      }
      return await work();
    } finally {
      own.resolve(undefined);
    }
  }
}
