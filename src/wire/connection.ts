/**
 * A client's connection to one address, opened when needed and reopened after it broke. Knows no
 * calls.
 *
 * grpc-js does not limit the time to connect, and the system waits longer before each retry. So
 * this file first finds an address that accepts connections, and then closes a connection that does
 * not become ready in time.
 *
 * Invariants: at most one attempt at a time. Once the name is resolved, an attempt ends within the
 * time limit for all addresses plus {@link HANDSHAKE_MILLIS}. After {@link Connection.close} no
 * socket is left open.
 */
import { connectivityState } from '@grpc/grpc-js';
import type { ChannelOptions, Client } from '@grpc/grpc-js';
import type { Clock } from '../lib/clock.ts';
import { unlessAborted } from '../lib/flow/deadline.ts';
import { dialFailure } from '../net/dial-failure.ts';
import { dialAddresses, SILENCE } from '../net/dial.ts';
import { printHostPort } from '../net/host-port.ts';
import type { HostPort } from '../net/host-port.ts';
import type { Proxy } from '../net/proxy.ts';
import { resolveHost } from '../net/resolve-host.ts';
import { secureChannel } from './channel-tls.ts';
import type { ChannelTls } from './channel-tls.ts';
import { DrainingClient } from './draining-client.ts';
import { reachedTarget } from './reached-resolver.ts';
import { SocketSignals } from './socket-signals.ts';

export interface ConnectionOptions {
  /** Null: connections are not encrypted. */
  readonly tls: ChannelTls | null;
  readonly clock: Clock;
  readonly channel: ChannelOptions;
  /** Null to connect directly. */
  readonly proxy: Proxy | null;
  /** When a connection last broke. The connections among which retries move share this object. */
  readonly lastBreak?: { at: number };
}

/** There was no connection, so the call never started. The message says why. */
export class NotConnected extends Error {
  override readonly name = 'NotConnected';
}

/** Time limit for TCP, TLS and the first HTTP/2 frames, which take up to four round trips. */
const HANDSHAKE_MILLIS = 2_500;

/**
 * A ping waits behind the data of its connection, so on a long or thin link a large message looks
 * like silence, and grpc-js does not show that bytes arrive. A retry then fails on one of its first
 * pings: those within this time. The successor of its connection waits longer for pings.
 */
const FIRST_PINGS_MILLIS = 5_000;
const PATIENCE_STEP = 4;
const PATIENCE_MAX = 16;
/** The default of grpc-js. */
const PING_MILLIS = 20_000;

const CLOSED = 'the client is closed';

/** The connection to one address. */
export class Connection {
  /** `host:port`. */
  readonly address: string;
  readonly #place: HostPort;
  readonly #options: ConnectionOptions;
  readonly #closing = new AbortController();
  readonly #sockets = new SocketSignals();
  /** When the connection was opened or last answered, on the monotonic clock. */
  #heardAt = -Infinity;
  #patience = 1;
  #client: Client | null = null;
  #opening: Promise<Client> | null = null;
  #resolving = false;
  #closed = false;

  constructor(place: HostPort, options: ConnectionOptions) {
    this.address = printHostPort(place);
    this.#place = place;
    this.#options = options;
  }

  /** The gRPC client to make calls with; null while there is no connection. */
  get ready(): Client | null {
    const client = this.#client;
    return client?.getChannel().getConnectivityState(false) === connectivityState.READY ? client : null;
  }

  /** Why {@link open} has not resolved yet, for an error message. */
  get pendingReason(): string {
    return this.#resolving ? 'the name has not been resolved yet' : SILENCE;
  }

  /**
   * Resolves with the gRPC client once there is a connection. Rejects with {@link NotConnected}.
   * Also resolves when the TLS handshake fails: the first call then reports the reason.
   * `patience` multiplies the time limit of pings.
   */
  open(patience = 1): Promise<Client> {
    this.#opening ??= this.#open(patience).finally(() => {
      this.#opening = null;
    });
    return this.#opening;
  }

  /** Allows no new calls; open calls may finish. */
  release(): void {
    this.#closed = true;
    this.renew();
  }

  /** Makes the next call open a new connection; open calls may finish. */
  renew(): void {
    const client = this.#client;
    // The field is cleared first, so that the end of this channel does not count as a break.
    this.#client = null;
    client?.close();
  }

  /** Records that the server has answered a call. */
  answered(): void {
    this.#heardAt = this.#options.clock.monotonicMillis();
  }

  /**
   * Renews the connection if it was silent while another one broke. Connections often die together,
   * as when a NAT forgets them, and a new connection takes less time than a ping that fails.
   */
  renewIfSuspect(): void {
    const brokeAt = this.#options.lastBreak?.at ?? -Infinity;
    if (brokeAt - this.#heardAt < this.#pingMillis) return;
    // A connection on a slow link would lose its longer time limit for pings.
    if (this.#patience === 1 && this.#opening === null && this.ready !== null) this.renew();
  }

  /** Closes the connection and fails its calls. */
  close(): void {
    this.release();
    const reason = new NotConnected(CLOSED);
    this.#closing.abort(reason);
    this.#sockets.abort(reason);
  }

  get #pingMillis(): number {
    return this.#patience * (this.#options.channel['grpc.keepalive_timeout_ms'] ?? PING_MILLIS);
  }

  async #open(patience: number): Promise<Client> {
    this.#patience = patience;
    const pingMillis = this.#pingMillis;
    const address = await this.#reach();
    // A disconnected client would wait before it reconnects.
    this.renew();
    if (this.#closed) throw new NotConnected(CLOSED);
    const client = this.#createClient(address, pingMillis);
    this.#client = client;
    if (!(await this.#settled(client))) throw new NotConnected(this.#closing.signal.aborted ? CLOSED : SILENCE);
    const { clock, lastBreak = { at: -Infinity } } = this.#options;
    const openedAt = clock.monotonicMillis();
    this.#heardAt = openedAt;
    this.ready?.getChannel().watchConnectivityState(connectivityState.READY, Infinity, () => {
      if (client !== this.#client) return;
      const now = clock.monotonicMillis();
      const pingedAt = now - pingMillis;
      // A successor lies unused until the retry has failed at the other members. For any other
      // connection, a row of breaks more likely means a partition.
      const retryTimes = patience === 1 ? [openedAt] : [openedAt, lastBreak.at];
      const isEarly = retryTimes.some((at) => pingedAt >= at && pingedAt < at + FIRST_PINGS_MILLIS);
      lastBreak.at = now;
      if (!isEarly || pingedAt < openedAt) return;
      // Only an attempt at this moment tells a slow link from a host that is gone. If it fails, the
      // next call makes its own attempt, and reports why that fails.
      this.open(Math.min(PATIENCE_STEP * patience, PATIENCE_MAX)).catch(() => undefined);
    });
    return client;
  }

  /** Finds an address of the host, or of its proxy, that accepts connections. */
  async #reach(): Promise<HostPort> {
    const { clock, proxy } = this.#options;
    const { signal } = this.#closing;
    const { host, port } = proxy ?? this.#place;
    try {
      this.#resolving = true;
      const addresses = await unlessAborted(signal, () => resolveHost(host)).finally(() => {
        this.#resolving = false;
      });
      const socket = await dialAddresses(addresses, port, { clock, signal });
      const { remoteAddress, remotePort } = socket;
      socket.on('error', () => undefined).destroy();
      if (remoteAddress !== undefined && remotePort !== undefined) return { host: remoteAddress, port: remotePort };
    } catch (error) {
      throw error instanceof NotConnected ? error : new NotConnected(dialFailure(error));
    }
    throw new NotConnected('connection reset');
  }

  #createClient(address: HostPort, pingMillis: number): Client {
    const { tls, channel, proxy } = this.#options;
    const { credentials, options: names } = secureChannel(tls, this.#place.host);
    const socket = this.#sockets.create();
    const { target, options } = reachedTarget(this.address, { ...address, signal: socket.signal });
    const settings = {
      ...channel,
      'grpc.keepalive_timeout_ms': pingMillis,
      ...names,
      ...options,
      // grpc-js would use a proxy for this machine's own addresses too.
      'grpc.enable_http_proxy': 0,
      ...(proxy === null ? {} : { 'grpc.http_connect_target': `dns:${this.address}` }),
      ...(proxy?.credentials == null ? {} : { 'grpc.http_connect_creds': proxy.credentials }),
    };
    return new DrainingClient(target, credentials, settings, () => socket.abort());
  }

  /**
   * True once the connection is ready or has failed. False after {@link HANDSHAKE_MILLIS}: the
   * socket has been closed.
   */
  async #settled(client: Client): Promise<boolean> {
    const channel = client.getChannel();
    const cancel = this.#options.clock.setTimer(HANDSHAKE_MILLIS, () => {
      this.#client = null;
      client.close();
      // The host does not answer, so close the sockets of earlier connections too.
      this.#sockets.abort(new NotConnected(SILENCE));
    });
    const { READY, TRANSIENT_FAILURE, SHUTDOWN } = connectivityState;
    for (;;) {
      // Asking a closed channel to connect would reopen it.
      const state = channel.getConnectivityState(client === this.#client);
      if (state === READY || state === TRANSIENT_FAILURE || state === SHUTDOWN) {
        cancel();
        return state !== SHUTDOWN;
      }
      await new Promise<void>((resolve) => {
        channel.watchConnectivityState(state, Infinity, () => {
          resolve();
        });
      });
    }
  }
}
