/**
 * The part of a call that knows its headers and its caller. It admits the call before a request is
 * read.
 */
import type { Metadata } from '@grpc/grpc-js';
import { isSet, textOf } from '../../wire/call-facts.ts';
import type { CallFacts } from '../../wire/call-facts.ts';
import { AUTHORIZATION, CLIENT, FORWARDED, FORWARDED_FOR, REQUIRE_LEADER } from '../../wire/headers.ts';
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
  abstract readonly deadline: number;
  abstract readonly host: string;
  #metadata: Metadata | null = null;
  #admitted: AdmittedCall | null = null;

  /** The caller may call the method, and has not gone away. */
  protected abstract begin(): void;

  /** Ends the call with the error. */
  protected abstract fail(error: unknown): void;

  /** Whether the call has ended. */
  abstract get ended(): boolean;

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
    return this.forwarded ? readAddress(textOf(this.#metadata, CLIENT)) : (this.#admitted?.caller?.address ?? null);
  }

  /** Takes the headers, and begins the call if the gate admits it. No gate admits every call. */
  protected receive(metadata: Metadata, gate: CallGate | null, method: string, base: Call): void {
    this.#metadata = metadata;
    if (gate === null) {
      this.begin();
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
      this.begin();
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
