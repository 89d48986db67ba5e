/**
 * The addresses of a store's members, and which one to call next. Appends go to the current address
 * until it fails, then to the next one, round-robin; a redirect changes the current address to the
 * leader's. Reads use all addresses in turn, except those that failed recently. Each address has
 * one connection, opened on first use.
 */
import { setMaxListeners } from 'node:events';
import { isIP } from 'node:net';
import type { ChannelOptions } from '@grpc/grpc-js';
import { limits } from '../../domain/limits.ts';
import { hasSubcode } from '../../domain/subcode.ts';
import { defined } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { parseHostPort } from '../../runtime/net/host-port.ts';
import { isThisMachine, proxyFor } from '../../runtime/net/proxy.ts';
import { Connection } from '../../wire/connection.ts';
import { DeadlineExceededError, GraveyarError, NotLeaderError, UnavailableError } from '../errors.ts';
import type { OpenTls } from './open-tls.ts';
import { Reachability } from './members/reachability.ts';

/** How many connections are kept to leaders that are not among the configured addresses. */
const NAMED_LEADERS_MAX = 8;

/** How many discovered members are remembered. */
const DISCOVERED_MAX = 8;

/**
 * How long all calls skip a discovered member that could not be reached. The member may never be
 * reachable from here, but it may also be the only one that comes back after an outage.
 */
const SKIP_MILLIS = 10_000;

/** How long reads avoid a member that failed. The time doubles while it keeps failing. */
const AVOID_MILLIS = 2_000;
const AVOID_MILLIS_MAX = 32_000;

/**
 * How long members are asked to forward appends, after the leader that they named could not be
 * reached.
 */
const DETOUR_MILLIS = 30_000;

/**
 * How many bytes of a response stream the server may send ahead of the reader. The HTTP/2 default
 * of 64 KiB would be slow.
 */
const FLOW_CONTROL_WINDOW = 2 * 1024 * 1024;

const CHANNEL_OPTIONS: ChannelOptions = {
  'grpc.primary_user_agent': 'graveyar-client',
  'grpc.max_receive_message_length': limits.requestBytes,
  'grpc.max_send_message_length': limits.requestBytes,
  'grpc-node.flow_control_window': FLOW_CONTROL_WINDOW,
  // Together they detect a host that vanished silently, about when the others have elected a new
  // leader.
  'grpc.keepalive_time_ms': 1_000,
  'grpc.keepalive_timeout_ms': 1_500,
  // The caller decides about retries, because it knows which calls are safe to repeat.
  'grpc.enable_retries': 0,
  'grpc.enable_channelz': 0,
  'grpc.service_config_disable_resolution': 1,
  // Each client owns its connections and closes them.
  'grpc.use_local_subchannel_pool': 1,
};

/** What a call needs: the leader for an append, any member for a read. */
export type CallPurpose = 'append' | 'read';

/** Options of all connections of a client. */
export interface EndpointOptions {
  /** Closed with the connections. Null: they are not encrypted. */
  readonly tls: OpenTls | null;
  readonly clock: Clock;
  /** See {@link ClientOptions}. */
  readonly connectMillis: number;
  readonly discover: boolean;
  readonly useProxy: boolean;
}

/** The connections of one client. */
export class Endpoints {
  /** Whether the client should list the members, and pass them to {@link learn}. */
  readonly discovers: boolean;
  /** The id that the members have reported, or '' before the first listing. */
  clusterId = '';
  readonly #addresses: readonly string[];
  readonly #tls: OpenTls | null;
  readonly #clock: Clock;
  readonly #connections = new Map<string, Connection>();
  readonly #lastBreak = { at: -Infinity };
  readonly #reachability: Reachability;
  /** For each address that reads avoid: when that period ends, and its length in milliseconds. */
  readonly #avoided = new Map<string, { readonly until: number; readonly millis: number }>();
  /**
   * The discovered addresses, each with the time until which it is skipped. They are tried in this
   * order when the configured addresses fail.
   */
  #discovered = new Map<string, number>();
  readonly #useProxy: boolean;
  #current: string;
  /** The current address, if a redirect has named it and it has not answered since. */
  #named: string | null = null;
  #turn = 0;
  #detourUntil = -Infinity;
  #renewedAt = -Infinity;
  readonly #closing = new AbortController();

  /** `addresses`: at least one, as `host:port`. */
  constructor(addresses: readonly string[], { tls, clock, connectMillis, discover, useProxy }: EndpointOptions) {
    this.discovers = discover;
    this.#useProxy = useProxy;
    this.#addresses = addresses;
    this.#current = defined(addresses[0], 'an address');
    this.#tls = tls;
    this.#clock = clock;
    this.#reachability = new Reachability(clock, connectMillis);
    setMaxListeners(0, this.closed);
  }

  /** Is aborted by {@link close}, with the error CLOSED. */
  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  /** The connection for the next call. Throws CLOSED after {@link close}. */
  next(purpose: CallPurpose, chosen?: Connection): Connection {
    if (this.closed.aborted) throw closedError();
    // A read that was handed back keeps its member, or members would not take turns evenly.
    const connection = this.#connection(chosen?.address ?? (purpose === 'append' ? this.#current : this.#reader()));
    connection.renewIfSuspect();
    return connection;
  }

  /**
   * Whether there is no other address to try. For a leader that was named in a redirect, there is:
   * the configured one.
   */
  isOnly({ address }: Connection): boolean {
    return [...this.#addresses, ...this.#discovered.keys()].every((other) => other === address);
  }

  /**
   * The other members for a read, beginning with the configured ones. `withAvoided` includes those
   * that have failed lately. A closed client has none, so that it opens no further connection.
   */
  otherReaders({ address }: Connection, withAvoided: boolean): Connection[] {
    if (this.closed.aborted) return [];
    // A redirect can name the leader before the members are listed.
    return [...new Set([...this.#addresses, ...this.#learned, ...(this.discovers ? [this.#current] : [])])]
      .filter((other) => other !== address && (withAvoided || !this.#isAvoided(other)))
      .map((other) => this.#connection(other));
  }

  /** Makes reads avoid the member for a while. */
  avoid({ address }: Connection): void {
    const now = this.#clock.monotonicMillis();
    const last = this.#avoided.get(address);
    if (last !== undefined && now < last.until) return;
    const isLasting = last !== undefined && now < last.until + AVOID_MILLIS_MAX;
    const millis = isLasting ? Math.min(2 * last.millis, AVOID_MILLIS_MAX) : AVOID_MILLIS;
    this.#avoided.set(address, { until: now + millis, millis });
  }

  /** Whether there is another address, and some member has answered before. */
  hasDetour(connection: Connection): boolean {
    return this.#reachability.everReached && !this.isOnly(connection);
  }

  /** Without TLS, only the cluster's id makes the last known address of a name usable. */
  get needsClusterId(): boolean {
    return this.#tls === null && this.#addresses.some((address) => isIP(parseHostPort(address)?.host ?? '') === 0);
  }

  /**
   * Whether a follower should refuse an append. False while the leader is unreachable from here:
   * then followers should forward appends.
   */
  get requiresLeader(): boolean {
    return this.#clock.monotonicMillis() >= this.#detourUntil;
  }

  /** Whether to stop retrying: no address was ever reached within the time limit for that. */
  get givenUp(): boolean {
    return this.#reachability.givenUp;
  }

  /** Whether the address comes from a list of members, and not from the application. */
  isDiscovered(address: string): boolean {
    return this.#discovered.has(address);
  }

  /** Records that the member answered. */
  answered({ address }: Connection): void {
    this.#reachability.reached(address);
    if (address === this.#named) this.#named = null;
  }

  /**
   * Stores the client addresses of the members, as the cluster reported them over this connection.
   * Ignores addresses like `127.0.0.1:4000` and `[::]:4000`, unless the connection uses one of the
   * addresses: behind a tunnel or on another machine, they lead to another store.
   */
  learn(addresses: readonly string[], { address: used }: Connection): void {
    // A member that has lost its data knows no others, although they still serve.
    if (addresses.length === 0 || !this.discovers) return;
    const isSameMachine = addresses.map(numeric).includes(numeric(used));
    const configured = this.#addresses.map(numeric);
    const others = addresses.filter(
      (address) => isAddress(address) && (isSameMachine || !isLocal(address)) && !configured.includes(numeric(address)),
    );
    this.#discovered = new Map(others.slice(0, DISCOVERED_MAX).map((address) => [address, -Infinity]));
  }

  /**
   * Records that a connection failed for `reason`, and chooses the next address. Returns `failure`
   * with a message that names the unreachable addresses.
   */
  unreachable(connection: Connection, reason: string, failure: Error): Error {
    const { address } = connection;
    const late = failure instanceof DeadlineExceededError;
    if (late) {
      this.#reachability.late(address, reason);
      this.failed(connection, failure);
    } else this.#reachability.failed(address, reason);
    const message = this.#reachability.message;
    const options = { cause: failure.cause };
    if (late) {
      return new DeadlineExceededError(`no answer within the deadline: ${message}`, false, options);
    }
    // The address moves to the end, so that all others are tried before it.
    if (this.#discovered.delete(address)) this.#discovered.set(address, this.#clock.monotonicMillis() + SKIP_MILLIS);
    const unreachable = new UnavailableError('UNAVAILABLE', message, options);
    this.failed(connection, unreachable);
    return unreachable;
  }

  /**
   * Records a failed call and chooses the next address, unless another call has chosen one already.
   */
  failed(connection: Connection, error: Error): void {
    // The member is sound, and a new connection would interrupt the other consumers.
    if (hasSubcode(error, 'GROUP_CHANGED')) return;
    const { address } = connection;
    const now = this.#clock.monotonicMillis();
    if (isNoReader(error)) this.avoid(connection);
    // A follower cannot forward the calls of a user whom only a certificate identifies.
    const cannotForward = error instanceof NotLeaderError && !this.requiresLeader;
    if (cannotForward || (error instanceof UnavailableError && error.code === 'NOT_SERVING'))
      this.#rebalance(connection, now);
    if (!(error instanceof UnavailableError) || address !== this.#current) return;
    const named = error instanceof NotLeaderError ? error.endpoint : null;
    // A local address of another machine would lead to another store.
    const leader = named !== null && isAddress(named) && (isLocal(address) || !isLocal(named)) ? named : null;
    const isLeaderUnreachable =
      error.code === 'UNAVAILABLE' && (address === this.#named || !this.#addresses.includes(address));
    this.#named = leader;
    if (isLeaderUnreachable || leader !== named) this.#detourUntil = now + DETOUR_MILLIS;
    this.#current = leader ?? this.#following();
    this.#forgetNamedLeaders();
  }

  /** Closes the connections. Open calls fail. */
  close(): void {
    this.#closing.abort(closedError());
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
    this.#tls?.close();
  }

  /** The discovered addresses that are not skipped now. */
  get #learned(): readonly string[] {
    const now = this.#clock.monotonicMillis();
    return [...this.#discovered].filter(([, skippedUntil]) => skippedUntil <= now).map(([address]) => address);
  }

  #connection(address: string): Connection {
    return this.#connections.getOrInsertComputed(address, () => {
      const place = defined(parseHostPort(address), 'an address that was checked');
      return new Connection(place, {
        tls: this.#tls,
        clock: this.#clock,
        channel: CHANNEL_OPTIONS,
        lastBreak: this.#lastBreak,
        clusterId: () => this.clusterId,
        proxy: this.#useProxy ? proxyFor(place, process.env) : null,
      });
    });
  }

  #isAvoided(address: string): boolean {
    return (this.#avoided.get(address)?.until ?? -Infinity) > this.#clock.monotonicMillis();
  }

  /** A single address may be a balancer's, which leads only a new connection to a ready member. */
  #rebalance(connection: Connection, now: number): void {
    if (this.#addresses.some((address) => address !== connection.address)) return;
    if (connection.ready === null || now < this.#renewedAt + AVOID_MILLIS) return;
    this.#renewedAt = now;
    connection.renew();
  }

  #reader(): string {
    for (let tried = 0; tried < this.#addresses.length; tried++) {
      const address = this.#turnOf(this.#addresses);
      if (!this.#isAvoided(address)) return address;
    }
    // All configured addresses failed recently.
    const learned = this.#learned;
    const usable = learned.filter((address) => !this.#isAvoided(address));
    return this.#turnOf([...(usable.length > 0 ? usable : learned), ...this.#addresses]);
  }

  #turnOf(addresses: readonly string[]): string {
    return defined(addresses[this.#turn++ % addresses.length], 'an address');
  }

  #following(): string {
    const all = [...this.#addresses, ...this.#learned];
    return defined(all[(all.indexOf(this.#current) + 1) % all.length], 'an address');
  }

  #forgetNamedLeaders(): void {
    for (const [address, connection] of this.#connections) {
      if (this.#connections.size <= this.#addresses.length + NAMED_LEADERS_MAX) return;
      if (address === this.#current || this.#addresses.includes(address)) continue;
      connection.release();
      this.#connections.delete(address);
      this.#avoided.delete(address);
    }
  }
}

function closedError(): Error {
  return new GraveyarError('CLOSED', 'the client is closed', false);
}

function isAddress(text: string): boolean {
  return parseHostPort(text) !== null;
}

/** People write `localhost` for the address that a member reports as `127.0.0.1`. */
function numeric(address: string): string {
  return address.replace(/^localhost:/u, '127.0.0.1:');
}

function isLocal(address: string): boolean {
  return isThisMachine(parseHostPort(address)?.host ?? '');
}

/**
 * Whether reads should avoid the member for a while: it did not answer (in time), or knows no
 * leader.
 */
function isNoReader(error: Error): boolean {
  if (error instanceof NotLeaderError) return error.leaderId === null;
  return error instanceof UnavailableError || error instanceof DeadlineExceededError;
}
