/**
 * A client's connection to one address, opened when needed and reopened after it broke. Knows no
 * calls.
 *
 * grpc-js does not limit the time to connect, and the system waits longer before each retry. So
 * this file first finds an address that accepts connections, and then closes a connection that does
 * not become ready in time.
 *
 * A host that misses these limits may only be far away. So a slow attempt with longer limits then
 * runs beside the usual ones, and the first attempt that gets an answer wins.
 *
 * Invariants: at most one usual and one slow attempt at a time. Once the name is resolved, a caller
 * waits at most the time limit for all addresses plus {@link HANDSHAKE_MILLIS}. After
 * {@link Connection.close} no socket is left open. The last known address of a name gets no call
 * before its certificate or its cluster id has shown the same store.
 */
import { connectivityState } from '@grpc/grpc-js';
import type { ChannelOptions, Client } from '@grpc/grpc-js';
import { delay } from '../lib/clock.ts';
import type { Clock } from '../lib/clock.ts';
import { withDeadline } from '../lib/flow/deadline.ts';
import { dialFailure } from '../runtime/net/dial-failure.ts';
import { ATTEMPT_MILLIS, dialAddresses, SILENCE } from '../runtime/net/dial.ts';
import { printHostPort } from '../runtime/net/host-port.ts';
import type { HostPort } from '../runtime/net/host-port.ts';
import type { Proxy } from '../runtime/net/proxy.ts';
import { resolveHost, UNRESOLVED } from '../runtime/net/resolve-host.ts';
import { secureChannel } from './channel-tls.ts';
import type { ChannelTls } from './channel-tls.ts';
import { DrainingClient } from './draining-client.ts';
import { CLUSTER_SERVICE } from './headers.ts';
import { isServing } from './health-check.ts';
import { withTunnels } from './proxy-tunnels.ts';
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
  /** Returns the id of the cluster that the address should lead to, or '' if it is unknown. */
  readonly clusterId?: () => string;
}

/** There was no connection, so the call never started. The message says why. */
export class NotConnected extends Error {
  override readonly name = 'NotConnected';
}

/** Time limit for TCP, TLS and the first HTTP/2 frames, which take up to four round trips. */
const HANDSHAKE_MILLIS = 2_500;
/** The time limits of a slow attempt are this many times as long. */
const SLOW_FACTOR = 4;
const LOOKUP_PAUSE_MILLIS = 2_000;

/**
 * A keepalive ping queues behind the data of its connection. So on a slow link, a large message
 * makes the ping time out, and grpc-js does not show that bytes still arrive. If a ping fails that
 * was sent within this time after a retry began, the link counts as slow, and the replacement
 * connection gets a longer keepalive timeout.
 */
const FIRST_PINGS_MILLIS = 5_000;
const KEEPALIVE_MULTIPLIER_STEP = 4;
const KEEPALIVE_MULTIPLIER_MAX = 16;
/** The default keepalive timeout of grpc-js. */
const PING_MILLIS = 20_000;

const CLOSED = 'the client is closed';

/** The connection to one address. */
export class Connection {
  /** `host:port`. */
  readonly address: string;
  readonly #place: HostPort;
  readonly #options: ConnectionOptions;
  readonly #sockets = new SocketSignals();
  /** When the connection was opened or last answered, on the monotonic clock. */
  #heardAt = -Infinity;
  #keepaliveMultiplier = 1;
  #client: Client | null = null;
  #opening: Promise<Client> | null = null;
  #slowAttempt: Promise<unknown> | null = null;
  /** Ends the running attempts, because one of them has won or the connection is released. */
  #attempts = new AbortController();
  #resolving = false;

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

  get isResolving(): boolean {
    return this.#resolving;
  }

  /** Why {@link open} has not resolved yet, for an error message. */
  get pendingReason(): string {
    return this.#resolving ? UNRESOLVED : SILENCE;
  }

  /**
   * Resolves with the gRPC client once there is a connection. Rejects with {@link NotConnected}.
   * Also resolves when the TLS handshake fails: the first call then reports the reason. The
   * keepalive timeout is multiplied by `keepaliveMultiplier`.
   */
  open(keepaliveMultiplier = 1): Promise<Client> {
    this.#opening ??= this.#open(keepaliveMultiplier).finally(() => {
      this.#opening = null;
    });
    return this.#opening;
  }

  /** Allows no new calls; open calls may finish. */
  release(): void {
    this.#attempts.abort(new NotConnected(CLOSED));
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
   * Replaces this connection if another connection has broken, and this one had been silent for a
   * keepalive timeout by then. Connections often die together, as when a NAT forgets them, and
   * reconnecting is faster than waiting for a ping to fail.
   */
  renewIfSuspect(): void {
    const brokeAt = this.#options.lastBreak?.at ?? -Infinity;
    if (brokeAt - this.#heardAt < this.#pingMillis(this.#keepaliveMultiplier)) return;
    // A connection on a slow link would lose its longer time limit for pings.
    if (this.#keepaliveMultiplier === 1 && this.#opening === null && this.ready !== null) this.renew();
  }

  /** Closes the connection and fails its calls. */
  close(): void {
    this.release();
    this.#sockets.abort(new NotConnected(CLOSED));
  }

  #pingMillis(keepaliveMultiplier: number): number {
    return keepaliveMultiplier * (this.#options.channel['grpc.keepalive_timeout_ms'] ?? PING_MILLIS);
  }

  async #open(keepaliveMultiplier: number): Promise<Client> {
    const { signal } = this.#attempts;
    try {
      return await this.#attempt(keepaliveMultiplier, 1);
    } catch (error) {
      // The slow attempt has won.
      if (signal.aborted && this.#client !== null) return this.#client;
      // The silence may be a partition, so this slow attempt gets the usual keepalive timeout.
      if (error instanceof NotConnected && error.message === SILENCE) this.#openSlowly(1);
      throw error;
    }
  }

  /** No call waits for this attempt. The usual attempts report why the host cannot be reached. */
  #openSlowly(keepaliveMultiplier: number): void {
    const ended = (): null => (this.#slowAttempt = null);
    this.#slowAttempt ??= this.#attempt(keepaliveMultiplier, SLOW_FACTOR).then(ended, ended);
  }

  /** `factor` multiplies the time limits for connecting. */
  async #attempt(keepaliveMultiplier: number, factor: number, mayFallBack = true): Promise<Client> {
    const { clock, proxy } = this.#options;
    const { signal } = this.#attempts;
    const [address, isFallback] = await this.#reach(factor * ATTEMPT_MILLIS, signal, mayFallBack);
    signal.throwIfAborted();
    // A disconnected client would wait before it reconnects.
    this.renew();
    const socket = new AbortController();
    const client = this.#createClient(address, this.#pingMillis(keepaliveMultiplier), socket);
    const connect = (): Promise<void> => settled(client, socket.signal);
    const silence = (): Error => new NotConnected(SILENCE);
    const reachedAt = clock.monotonicMillis();
    let isTrusted: boolean;
    try {
      isTrusted = await withDeadline(clock, factor * HANDSHAKE_MILLIS, signal, silence, async (own) => {
        await (proxy === null ? connect() : withTunnels(this.address, socket.signal, connect));
        return !isFallback || this.#isSameStore(client, own);
      });
      signal.throwIfAborted();
    } catch (error) {
      client.close();
      // The host does not answer, so close the sockets of earlier connections too.
      if (!signal.aborted) this.#sockets.abort(silence());
      throw error;
    }
    if (!isTrusted) {
      client.close();
      return this.#attempt(keepaliveMultiplier, factor, false);
    }
    this.#attempts.abort(new NotConnected('connection reset'));
    this.#attempts = new AbortController();
    this.#sockets.add(socket);
    // A slow attempt also wins when a partition ends, but its handshake is then quick.
    const isDistant = factor > 1 && clock.monotonicMillis() - reachedAt > ATTEMPT_MILLIS;
    this.#use(client, keepaliveMultiplier, isDistant);
    if (isFallback) void this.#followName(client, address.host);
    return client;
  }

  /** Sends no credentials. Stores may share a certificate, so another id outweighs TLS. */
  async #isSameStore(client: Client, signal: AbortSignal): Promise<boolean> {
    const isCertified =
      this.#options.tls !== null && client.getChannel().getConnectivityState(false) === connectivityState.READY;
    const id = this.#options.clusterId?.() ?? '';
    if (id === '') return isCertified;
    // A proxy may not route health checks.
    return isServing(client, CLUSTER_SERVICE + id, Infinity, signal).catch(() => isCertified);
  }

  /** Repeats the lookup until it succeeds, and gives up the client if the address has changed. */
  async #followName(client: Client, address: string): Promise<void> {
    const { clock, proxy } = this.#options;
    for (;;) {
      await delay(clock, LOOKUP_PAUSE_MILLIS);
      if (this.ready !== client) return;
      const answer = await resolveHost((proxy ?? this.#place).host, { clock }).catch(() => null);
      if (answer?.addresses.includes(address) === false && this.ready === client) this.renew();
      if (answer !== null) return;
    }
  }

  /** Makes the client the current one, and watches for its break. */
  #use(client: Client, keepaliveMultiplier: number, isDistant: boolean): void {
    this.#client = client;
    this.#keepaliveMultiplier = keepaliveMultiplier;
    const pingMillis = this.#pingMillis(keepaliveMultiplier);
    const { clock, lastBreak = { at: -Infinity } } = this.#options;
    const openedAt = clock.monotonicMillis();
    this.#heardAt = openedAt;
    this.ready?.getChannel().watchConnectivityState(connectivityState.READY, Infinity, () => {
      if (client !== this.#client) return;
      const now = clock.monotonicMillis();
      const pingedAt = now - pingMillis;
      // A replacement connection is unused until the retry has failed at the other members, so the
      // last break also counts as the start of a retry. For other connections, repeated breaks more
      // likely mean a partition.
      const retryTimes = keepaliveMultiplier === 1 ? [openedAt] : [openedAt, lastBreak.at];
      const isEarly = retryTimes.some((at) => pingedAt >= at && pingedAt < at + FIRST_PINGS_MILLIS);
      lastBreak.at = now;
      if (!isEarly || pingedAt < openedAt) return;
      // Only an attempt at this moment tells a slow link from a host that is gone. If it fails, the
      // next call makes its own attempt, and reports why that fails.
      const longer = Math.min(KEEPALIVE_MULTIPLIER_STEP * keepaliveMultiplier, KEEPALIVE_MULTIPLIER_MAX);
      this.open(longer).catch(() => undefined);
      if (isDistant) this.#openSlowly(longer);
    });
  }

  /** Finds an address of the host, or of its proxy, that accepts connections. */
  async #reach(
    attemptMillis: number,
    signal: AbortSignal,
    mayFallBack: boolean,
  ): Promise<[HostPort, isFallback: boolean]> {
    const { clock, proxy } = this.#options;
    const { host, port } = proxy ?? this.#place;
    let failure: unknown;
    try {
      this.#resolving = true;
      const found = await resolveHost(host, { clock, signal }, mayFallBack).finally(() => {
        this.#resolving = false;
      });
      failure = found.failure;
      const socket = await dialAddresses(found.addresses, port, { clock, signal, attemptMillis });
      const { remoteAddress, remotePort } = socket;
      socket.on('error', () => undefined).destroy();
      if (remoteAddress !== undefined && remotePort !== undefined)
        return [{ host: remoteAddress, port: remotePort }, failure !== undefined];
    } catch (error) {
      throw error instanceof NotConnected ? error : new NotConnected(dialFailure(failure ?? error));
    }
    throw new NotConnected('connection reset');
  }

  #createClient(address: HostPort, pingMillis: number, socket: AbortController): Client {
    const { tls, channel, proxy } = this.#options;
    const { credentials, options: names } = secureChannel(tls, this.#place.host);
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
}

/** Connects, and resolves once the channel is ready, has failed or is closed. */
async function settled(client: Client, closed: AbortSignal): Promise<void> {
  const channel = client.getChannel();
  // Asking a closed channel to connect would reopen it.
  while (!closed.aborted) {
    const state = channel.getConnectivityState(true);
    if (state === connectivityState.READY || state === connectivityState.TRANSIENT_FAILURE) return;
    await new Promise((resolve) => {
      channel.watchConnectivityState(state, Infinity, resolve);
    });
  }
}
