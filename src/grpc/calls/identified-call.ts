/**
 * The part of a call that knows its headers and its caller. It admits the call before a request is
 * read.
 */
import type { Metadata } from '@grpc/grpc-js';
import type { Caller } from '../../security/caller.ts';
import { isSet, textOf } from '../../wire/call-facts.ts';
import type { CallFacts } from '../../wire/call-facts.ts';
import {
  AUTHORIZATION,
  CLIENT,
  FORWARDED,
  FORWARDED_FOR,
  LIBRARY,
  REQUIRE_LEADER,
  USER_AGENT,
} from '../../wire/headers.ts';
import { callStatus } from '../../wire/status.ts';
import type { CallStatus, EncodedFailure } from '../../wire/status.ts';
import type { AdmittedCall, CallGate } from '../access/call-gate.ts';
import type { MethodRule } from '../access/method-rules.ts';
import type { Call } from './call.ts';

/** A call, as the functions of methods see it. */
export interface ServedCall extends CallFacts {
  /** Who calls, and what it may use. Null: callers need not authenticate. */
  readonly admitted: AdmittedCall | null;
  /** What the call is about, for the audit. */
  target: string;
  /** The text of a header; null: it is missing. */
  header(name: string): string | null;
  /** The `host:port` that the client has called, as it wrote it. The port may be missing. */
  readonly host: string;
  /** Counts a failure against the client, for a method that answers it as a result. */
  countFailure(error: unknown): void;
}

/** The status with which a call ends because of `error`. Clients may see what `failure` says. */
export type ErrorStatus = (error: unknown, failure: EncodedFailure) => CallStatus;

const ownStatus: ErrorStatus = (_, failure) => callStatus(failure);

/** The base of all calls. */
export abstract class IdentifiedCall implements ServedCall {
  /** What callers need to call the method. Null: no caller may. */
  rule: MethodRule | null = null;
  errorStatus = ownStatus;
  target = '';
  /** The gate sets it, also for a caller who may not call the method. */
  caller: Caller | null = null;
  abstract readonly deadline: number;
  abstract readonly host: string;
  #metadata: Metadata | null = null;
  #hasGate = true;
  #admitted: AdmittedCall | null = null;

  /** The caller may call the method, and has not gone away. */
  protected abstract enter(): void;

  /** Ends the call with the error. */
  protected abstract fail(error: unknown): void;

  /** Whether the call has ended. */
  abstract get ended(): boolean;

  /** The address and port of the connection's other end. */
  protected abstract get peer(): string;

  abstract countFailure(error: unknown): void;

  get user(): string {
    return this.caller?.user ?? '';
  }

  /** Anybody can claim to forward a call, so the address of the connection stays visible. */
  get address(): string {
    const own = this.caller?.address ?? this.peer.replace(/:\d+$/, '');
    return this.forwarded ? `${this.client ?? 'unknown'} via ${own}` : own;
  }

  get library(): string {
    return this.header(this.forwarded ? LIBRARY : USER_AGENT) ?? '';
  }

  get admitted(): AdmittedCall | null {
    return this.#admitted;
  }

  header(name: string): string | null {
    return textOf(this.#metadata, name);
  }

  get authorization(): string | null {
    return this.header(AUTHORIZATION);
  }

  get forwardedFor(): string | null {
    return this.header(FORWARDED_FOR);
  }

  get isBoundToConnection(): boolean {
    return this.#admitted?.caller?.by === 'certificate';
  }

  get requiresLeader(): boolean {
    return isSet(this.#metadata, REQUIRE_LEADER);
  }

  get forwarded(): boolean {
    return isSet(this.#metadata, FORWARDED);
  }

  get client(): string | null {
    if (this.forwarded) return readAddress(textOf(this.#metadata, CLIENT));
    return this.#hasGate ? (this.#admitted?.caller?.address ?? null) : this.address;
  }

  /** Takes the headers, and begins the call if the gate admits it. No gate admits every call. */
  protected receive(metadata: Metadata, gate: CallGate | null, method: string, base: Call): void {
    this.#metadata = metadata;
    if (gate === null) {
      this.#hasGate = false;
      this.enter();
      return;
    }
    const begin = (admitted: AdmittedCall): void => {
      this.#admitted = admitted;
      if (this.ended) return;
      try {
        admitted.enter(base.stream.session ?? null);
      } catch (error) {
        refuse(error);
        return;
      }
      admitted.follow(refuse);
      this.enter();
    };
    const refuse = (error: unknown): void => {
      this.fail(error);
    };
    try {
      const admitted = gate.admit(this, method, base);
      if (admitted instanceof Promise) admitted.then(begin, refuse);
      else begin(admitted);
    } catch (error) {
      refuse(error);
    }
  }
}

/** Null: the text cannot be an address. Any client may send the header. */
function readAddress(text: string | null): string | null {
  return text !== null && /^[\w.:%[\]-]{1,64}$/.test(text) ? text : null;
}
