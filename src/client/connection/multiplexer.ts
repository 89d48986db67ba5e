/**
 * Decides for one connection and one method whether a request shares a call, and keeps that call.
 * Invariant: all requests of a call have the same headers.
 */
import type { Client } from '@grpc/grpc-js';
import type { Clock } from '../../lib/clock.ts';
import { MESSAGE_BYTES_MAX } from '../../wire/lists/requests.ts';
import { identity } from '../../wire/unary-call.ts';
import { callMetadata } from './call-metadata.ts';
import { IDLE_MILLIS, SharedCall } from './shared-call.ts';
import type { SharedMethod } from './shared-call.ts';

export class Multiplexer<Result> {
  readonly #client: Client;
  readonly #clock: Clock;
  readonly #method: SharedMethod<Result>;
  #usedAt = -Infinity;
  #pausedUntil = -Infinity;
  #call: SharedCall<Result> | null = null;
  #requiresLeader = false;
  #authorization: string | null = null;
  #silentSince = 0;

  constructor(client: Client, clock: Clock, method: SharedMethod<Result>) {
    this.#client = client;
    this.#clock = clock;
    this.#method = method;
  }

  /** When the current sequence of calls without any answer began. */
  get silentSince(): number {
    return this.#silentSince;
  }

  /** Whether a request that is made now should share a call. Ask once for each request. */
  admits(request: Uint8Array, ignoresPause = false): boolean {
    const now = this.#clock.monotonicMillis();
    // A single request is not worth a call that stays open.
    const isSingle = now - this.#usedAt >= IDLE_MILLIS && this.#call?.isOpen !== true;
    this.#usedAt = now;
    return !isSingle && (ignoresPause || now >= this.#pausedUntil) && request.length <= MESSAGE_BYTES_MAX;
  }

  /** Admits nothing for a while. */
  pause(millis: number): void {
    this.#pausedUntil = this.#clock.monotonicMillis() + millis;
  }

  /** Returns the open call if it has these headers, and otherwise opens a new call. */
  call(requiresLeader: boolean, authorization: string | null): SharedCall<Result> {
    const isAlike = this.#requiresLeader === requiresLeader && this.#authorization === authorization;
    if (this.#call?.isOpen === true && isAlike) return this.#call;
    if (this.#call?.isAnswered !== false) this.#silentSince = this.#clock.monotonicMillis();
    const metadata = callMetadata(requiresLeader, authorization);
    const call = this.#client.makeBidiStreamRequest(this.#method.path, identity, identity, metadata, {});
    this.#call = new SharedCall(call, this.#clock, this.#method);
    this.#requiresLeader = requiresLeader;
    this.#authorization = authorization;
    return this.#call;
  }
}

/** Returns a function that finds the Multiplexer of a gRPC client. Both live equally long. */
export function multiplexers<Result>(
  clock: Clock,
  method: SharedMethod<Result>,
): (client: Client) => Multiplexer<Result> {
  const byClient = new WeakMap<Client, Multiplexer<Result>>();
  const create = (client: Client): Multiplexer<Result> => new Multiplexer(client, clock, method);
  return (client) => byClient.getOrInsertComputed(client, create);
}
