/**
 * Lets short reads in quick succession share a LoadUnordered call, which costs a fraction of a call
 * for each. A read that gets no outcome of its own here is handed back, and makes its own call: it
 * is long, the server is silent, or the shared call broke. So its caller sees no
 * difference, and slow reads hold up no others. An idle shared call ends, because it would keep the
 * process alive.
 */
import type { Client } from '@grpc/grpc-js';
import type { Clock } from '../../lib/clock.ts';
import { EventStoreService } from '../../wire/gen/graveyar/v1/event_store.ts';
import { decodeLoadAnswers } from '../../wire/lists/loads.ts';
import type { LoadedResponse } from '../../wire/lists/loads.ts';
import type { SharedMethod } from '../connection/shared-call.ts';
import { multiplexers } from '../connection/multiplexer.ts';
import type { Multiplexer } from '../connection/multiplexer.ts';

/**
 * A shared load has its own time limit, because reads may have no deadline, and some proxies
 * forward nothing until a call ends.
 */
export const LOAD_SILENCE_MILLIS = 1_000;
/** How long reads make their own calls after the server did not greet a shared one. */
export const UNSHARED_MILLIS = 30_000;

const LOADS: SharedMethod<LoadedResponse> = {
  path: EventStoreService.loadUnordered.path,
  read: decodeLoadAnswers,
  fallback: { result: null, silenceMillis: LOAD_SILENCE_MILLIS },
};

/** One attempt to load. */
export interface LoadAttempt {
  /** A serialized ReadStreamRequest or ReadAllRequest. */
  readonly request: Uint8Array;
  /** The field of a Load that carries the request. */
  readonly tag: number;
  readonly signal: AbortSignal | undefined;
  /** Whether to share even if the last shared call got no greeting. The server was perhaps slow. */
  readonly insists: boolean;
}

export class SharedLoads {
  readonly #multiplexerOf: (client: Client) => Multiplexer<LoadedResponse>;

  constructor(clock: Clock) {
    this.#multiplexerOf = multiplexers(clock, LOADS);
  }

  /** Returns whether a read that begins now should {@link load}. */
  isShared(client: Client, { request, insists }: LoadAttempt): boolean {
    return this.#multiplexerOf(client).admits(request, insists);
  }

  /** Rejects with an error like that of the read's own call. */
  async load(
    client: Client,
    { request, tag, signal }: LoadAttempt,
    authorization: string | null,
  ): Promise<LoadedResponse> {
    const multiplexer = this.#multiplexerOf(client);
    const shared = multiplexer.call(false, authorization);
    const loaded = await shared.send(request, Infinity, signal, tag);
    if (!shared.isAnswered) multiplexer.pause(UNSHARED_MILLIS);
    return loaded;
  }
}
