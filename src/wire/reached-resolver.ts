/**
 * Makes grpc-js connect to one given address of a host, with a signal that closes the socket.
 * grpc-js does not limit the time to connect, leaks the socket when a channel is closed while
 * connecting, and accepts no existing socket. It passes the address object unchanged to
 * `net.connect`, which accepts a signal; a test checks that this still holds.
 *
 * Targets have the form `reached:host:port`, so the authority and the certificate's name are the
 * host's.
 */
import { experimental } from '@grpc/grpc-js';
import type { ChannelOptions } from '@grpc/grpc-js';
import type { HostPort } from '../runtime/net/host-port.ts';

type Listener = ConstructorParameters<Parameters<typeof experimental.registerResolver>[1]>[1];

/** Where to connect. Aborting `signal` destroys the socket, connected or not. */
export interface ReachedAddress extends HostPort {
  readonly signal: AbortSignal;
}

const SCHEME = 'reached';
const OPTION = 'graveyar.reached_address';

class ReachedResolver implements experimental.Resolver {
  readonly #listener: Listener;
  readonly #address: ReachedAddress;
  /** grpc-js requests another resolution after each answer, in an endless loop. */
  #answered = false;

  constructor(_target: unknown, listener: Listener, options: ChannelOptions) {
    this.#listener = listener;
    this.#address = options[OPTION] as ReachedAddress;
  }

  updateResolution(): void {
    if (this.#answered) return;
    this.#answered = true;
    process.nextTick(() => {
      this.#listener(experimental.statusOrFromValue([{ addresses: [this.#address] }]), {}, null, '');
    });
  }

  destroy(): void {
    this.#answered = false;
  }

  static getDefaultAuthority({ path }: { readonly path: string }): string {
    return path;
  }
}

experimental.registerResolver(SCHEME, ReachedResolver);

/** The target and the options of a channel to `hostPort`, which connects to `address`. */
export function reachedTarget(hostPort: string, address: ReachedAddress): { target: string; options: ChannelOptions } {
  const guarded: ReachedAddress = {
    ...address,
    // grpc-js repeats a failed attempt even after its channel was closed. With a signal that is
    // aborted already, `net.connect` reports an error, but connects and leaves the socket open.
    get signal() {
      return address.signal.aborted ? AbortSignal.timeout(0) : address.signal;
    },
  };
  return { target: `${SCHEME}:${hostPort}`, options: { [OPTION]: guarded } };
}
