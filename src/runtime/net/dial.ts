/**
 * Opens TCP connections to a host with several addresses. Attempts overlap: the next address is
 * tried as soon as the previous attempt has failed or has had no answer for a moment, and the first
 * connection wins. Knows no protocol. Source: RFC 8305 (Happy Eyeballs), sections 4 and 5.
 *
 * Invariants: name resolution does not count towards the time limit. When the promise settles, all
 * other attempts have been closed.
 */
import { connect, isIPv4 } from 'node:net';
import type { Socket } from 'node:net';
import { yieldToEventLoop } from '../../lib/clock.ts';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { onAbort } from '../../lib/flow/abort.ts';
import type { HostPort } from './host-port.ts';
import { resolveHost } from './resolve-host.ts';

export interface DialOptions {
  readonly clock: Clock;
  /**
   * Time limit for one address, in milliseconds. Without it, the system would retry for two minutes
   * with growing pauses, and notice late that a host is back. Default 1,000.
   */
  readonly attemptMillis?: number;
  /** Aborting it rejects with its reason. */
  readonly signal?: AbortSignal;
}

/** The text for a host that does not answer. */
export const SILENCE = 'the connection attempt timed out';

/** No address answered in time. */
export class DialTimeout extends Error {
  override readonly name = 'DialTimeout';
}

/** How long to wait for one address before the next attempt starts. */
const STAGGER_MILLIS = 250;
/** The default of {@link DialOptions.attemptMillis}. */
export const ATTEMPT_MILLIS = 1_000;

/**
 * Opens a connection to `host`, with Nagle's algorithm disabled. The caller owns the socket, and
 * must add an error listener at once. Rejects with the system's error, with {@link DialTimeout}
 * when no address answered, or with the signal's reason. See {@link resolveHost} for `mayFallBack`.
 */
export async function dialTcp({ host, port }: HostPort, options: DialOptions, mayFallBack = false): Promise<Socket> {
  const { addresses, failure } = await resolveHost(host, options, mayFallBack);
  return dialAddresses(addresses, port, options).catch((error: unknown) => {
    throw options.signal?.aborted === true ? error : (failure ?? error);
  });
}

/** Like {@link dialTcp}, for IP addresses. The list must not be empty. */
export async function dialAddresses(addresses: readonly string[], port: number, options: DialOptions): Promise<Socket> {
  options.signal?.throwIfAborted();
  return new Race(interleaved(addresses), port, options).run();
}

/**
 * Alternates between the address families, starting with the family of the first address. So a
 * family without a route costs only one attempt.
 */
export function interleaved(addresses: readonly string[]): readonly string[] {
  const isFirstFamily = (address: string): boolean => isIPv4(address) === isIPv4(addresses[0] ?? '');
  const first = addresses.filter(isFirstFamily);
  const second = addresses.filter((address) => !isFirstFamily(address));
  return Array.from({ length: Math.max(first.length, second.length) }, (_, at) => [first[at], second[at]])
    .flat()
    .filter((address) => address !== undefined);
}

/** The attempts of one call. */
class Race {
  readonly #addresses: readonly string[];
  readonly #port: number;
  readonly #options: DialOptions;
  /** Each attempt with the function that cancels its timer. */
  readonly #attempts = new Map<Socket, CancelTimer>();
  readonly #settle = Promise.withResolvers<Socket>();
  #next = 0;
  #cancelStagger: CancelTimer = () => undefined;
  /** The first error that is not a timeout. */
  #failure: Error | null = null;

  constructor(addresses: readonly string[], port: number, options: DialOptions) {
    this.#addresses = addresses;
    this.#port = port;
    this.#options = options;
  }

  async run(): Promise<Socket> {
    const { signal } = this.#options;
    const forget = onAbort(signal, () => this.#settle.reject(signal?.reason as Error));
    this.#startNext();
    try {
      const winner = await this.#settle.promise;
      this.#attempts.get(winner)?.();
      this.#attempts.delete(winner);
      return winner;
    } finally {
      forget();
      this.#cancelStagger();
      for (const [socket, cancel] of this.#attempts) {
        cancel();
        socket.destroy();
      }
      this.#attempts.clear();
    }
  }

  #startNext(): void {
    this.#cancelStagger();
    const host = this.#addresses[this.#next];
    if (host === undefined) return;
    this.#next += 1;
    const { clock, attemptMillis = ATTEMPT_MILLIS } = this.#options;
    const socket = connect({ host, port: this.#port, noDelay: true });
    const failed = (error: Error | null): void => {
      socket.destroy();
      this.#failed(socket, error);
    };
    this.#attempts.set(
      socket,
      clock.setTimer(attemptMillis, () => {
        // After a pause of this process, timers fire before the loop sees that a socket has opened.
        void yieldToEventLoop().then(() => {
          if (this.#attempts.has(socket)) failed(null);
        });
      }),
    );
    socket.once('error', failed);
    socket.once('connect', () => {
      socket.off('error', failed);
      this.#settle.resolve(socket);
    });
    this.#cancelStagger = clock.setTimer(STAGGER_MILLIS, () => {
      this.#startNext();
    });
  }

  #failed(socket: Socket, error: Error | null): void {
    this.#attempts.get(socket)?.();
    if (!this.#attempts.delete(socket)) return;
    this.#failure ??= error;
    if (this.#next < this.#addresses.length) this.#startNext();
    else if (this.#attempts.size === 0) {
      this.#settle.reject(this.#failure ?? new DialTimeout(SILENCE));
    }
  }
}
