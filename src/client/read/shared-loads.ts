/**
 * Lets short reads in quick succession share a LoadUnordered call, which costs a fraction of a call
 * for each. A read that gets no outcome of its own here is handed back, and makes its own call: it
 * is long, the server is older or silent, or the shared call broke. So its caller sees no
 * difference, and slow reads hold up no others. An idle shared call ends, because it would keep the
 * process alive.
 */
import type { Client } from '@grpc/grpc-js';
import type { Clock } from '../../lib/clock.ts';
import { EventStoreService } from '../../wire/gen/graveyar/v1/event_store.ts';
import { decodeLoadAnswers } from '../../wire/lists/loads.ts';
import type { Loaded } from '../../wire/lists/loads.ts';
import { MESSAGE_BYTES_MAX } from '../../wire/lists/requests.ts';
import { identity } from '../../wire/unary-call.ts';
import { callMetadata } from '../connection/call-metadata.ts';
import { IDLE_MILLIS, SharedCall } from '../connection/shared-call.ts';
import type { SharedMethod } from '../connection/shared-call.ts';

/** Reads may have no deadline, and some proxies forward nothing until a call ends. */
export const LOAD_SILENCE_MILLIS = 1_000;
/** How long reads make their own calls after the server did not greet a shared one. */
export const UNSHARED_MILLIS = 30_000;

const LOADS: SharedMethod<Loaded> = {
  read: decodeLoadAnswers,
  handsBack: { result: null, silenceMillis: LOAD_SILENCE_MILLIS },
};

/** One attempt to load. */
export interface LoadAttempt {
  /** A serialized ReadStreamRequest or ReadAllRequest. */
  readonly request: Uint8Array;
  /** Its field in a Load. */
  readonly tag: number;
  readonly signal: AbortSignal | undefined;
}

/** What is known about a connection. */
interface Line {
  usedAt: number;
  unsharedUntil: number;
  shared: SharedCall<Loaded> | null;
  /** The header of the shared call. Reads with other credentials begin another one. */
  authorization: string | null;
}

export class SharedLoads {
  readonly #clock: Clock;
  readonly #lines = new WeakMap<Client, Line>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a read that begins now should {@link load}. */
  isShared(client: Client, { request }: LoadAttempt): boolean {
    const now = this.#clock.monotonicMillis();
    const line = this.#line(client);
    // A single read is not worth a call that stays open.
    const isSingle = now - line.usedAt >= IDLE_MILLIS && line.shared?.isOpen !== true;
    line.usedAt = now;
    return !isSingle && now >= line.unsharedUntil && request.length <= MESSAGE_BYTES_MAX;
  }

  /** Rejects with an error like that of the read's own call. */
  async load(client: Client, { request, tag, signal }: LoadAttempt, authorization: string | null): Promise<Loaded> {
    const line = this.#line(client);
    if (line.shared?.isOpen !== true || line.authorization !== authorization) {
      const { path } = EventStoreService.loadUnordered;
      const call = client.makeBidiStreamRequest(path, identity, identity, callMetadata(false, authorization), {});
      line.shared = new SharedCall(call, this.#clock, LOADS);
      line.authorization = authorization;
    }
    const { shared } = line;
    const loaded = await shared.send(request, Infinity, signal, tag);
    if (!shared.isAnswered) line.unsharedUntil = this.#clock.monotonicMillis() + UNSHARED_MILLIS;
    return loaded;
  }

  #line(client: Client): Line {
    let line = this.#lines.get(client);
    if (line === undefined) {
      line = { usedAt: -Infinity, unsharedUntil: -Infinity, shared: null, authorization: null };
      this.#lines.set(client, line);
    }
    return line;
  }
}
