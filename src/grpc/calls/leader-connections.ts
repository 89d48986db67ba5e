/**
 * Connections to the client ports of other members, for forwarded calls. A connection is opened
 * when it is first needed.
 */
import { Metadata } from '@grpc/grpc-js';
import type { ChannelOptions, Client, ClientDuplexStream } from '@grpc/grpc-js';
import { limits } from '../../domain/limits.ts';
import type { Clock } from '../../lib/clock.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { parseHostPort, printHostPort } from '../../runtime/net/host-port.ts';
import type { HostPort } from '../../runtime/net/host-port.ts';
import { podAddressIn } from '../../runtime/net/pod-host.ts';
import { resolveHost } from '../../runtime/net/resolve-host.ts';
import type { TlsSource } from '../../runtime/net/tls/tls-source.ts';
import type { ClusterAdmin } from '../../storage/ports/cluster-admin.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { RepeatedWarnings } from '../../runtime/telemetry/repeated-warnings.ts';
import type { CallFacts } from '../../wire/call-facts.ts';
import { AUTHORIZATION, CLIENT, FORWARDED, LIBRARY } from '../../wire/headers.ts';
import { Connection } from '../../wire/connection.ts';
import { isServing } from '../../wire/health-check.ts';
import { callOnce, identity } from '../../wire/unary-call.ts';

/** A bidirectional stream of undecoded messages. */
export type RawDuplex = ClientDuplexStream<Buffer, Buffer>;

const never = new AbortController().signal;
/** The number of connections that are kept, as leadership moves between members. */
const KEPT = 8;
const PREPARE_MILLIS = 5_000;

const channelOptions: ChannelOptions = {
  'grpc.max_receive_message_length': limits.requestBytes,
  'grpc.max_send_message_length': limits.requestBytes,
  'grpc-node.flow_control_window': 2 * 1024 * 1024,
  // A leader that has vanished must not block calls for long.
  'grpc.keepalive_time_ms': 2_000,
  'grpc.keepalive_timeout_ms': 2_000,
  'grpc.enable_retries': 0,
  'grpc.enable_channelz': 0,
  'grpc.service_config_disable_resolution': 1,
  'grpc.use_local_subchannel_pool': 1,
};

export class LeaderConnections {
  /** What to try, in order. Null: a connection without TLS. */
  readonly #ways: readonly (TlsSource | null)[];
  readonly #stopFollowing: (() => void) | null;
  readonly #clock: Clock;
  readonly #warnings: RepeatedWarnings;
  /** By address and whether they use TLS, the most recently used last. */
  readonly #connections = new Map<string, Connection>();
  #clusterId = (): string => '';
  #stopPreparing = (): void => undefined;
  #isClosed = false;

  /**
   * `tls`: the certificate of this member, and the authorities for the certificates of the others.
   * `tlsOptional`: also connects to members that do not use TLS yet.
   */
  constructor(tls: TlsSource | null, clock: Clock, logger: Logger, tlsOptional = false) {
    this.#ways = tls !== null && tlsOptional ? [tls, null] : [tls];
    this.#clock = clock;
    this.#warnings = new RepeatedWarnings(logger, clock);
    this.#stopFollowing =
      tls?.onChange(() => {
        // Calls on the old connections finish.
        for (const connection of this.#connections.values()) connection.release();
        this.#connections.clear();
      }) ?? null;
  }

  /** Keeps resolving the members' names, so that a later leader is reached even without DNS. */
  prepareFor(admin: Pick<ClusterAdmin, 'status'>): void {
    this.#clusterId = () => admin.status().clusterId ?? '';
    for (const { host } of admin.status().members.flatMap(({ clientAddress }) => parseHostPort(clientAddress) ?? []))
      // A name may be valid only at another site. `reach` logs the failure if it matters.
      resolveHost(podAddressIn(host) ?? host, { clock: this.#clock }).catch(() => undefined);
    this.#stopPreparing = this.#clock.setTimer(PREPARE_MILLIS, () => this.prepareFor(admin));
  }

  /** A client for the member at `address`. If none connects in time, logs why and returns null. */
  async reach(address: string, millis: number, whom = 'the leader'): Promise<Client | null> {
    const place = parseHostPort(address);
    if (place === null || this.#isClosed) return null;
    const connections = this.#ways.map((tls) => this.#connection(place, tls));
    const until = this.#clock.monotonicMillis() + millis;
    const late = (): Error => new Error('no connection in time');
    const reasons: string[] = [];
    for (const connection of connections) {
      const ready = connections.find((one) => one.ready !== null)?.ready ?? null;
      if (ready !== null) return ready;
      const left = Math.max(0, until - this.#clock.monotonicMillis());
      // The attempt continues for later calls. It has its own time limit.
      await withDeadline(this.#clock, left, never, late, (signal) => open(connection, signal)).catch((error: unknown) =>
        reasons.push(errorMessage(error)),
      );
    }
    const client = connections.find((one) => one.ready !== null)?.ready ?? null;
    if (client === null)
      this.#warnings.warn(address, `cannot forward calls to ${whom}`, { address, reason: reasons[0] });
    return client;
  }

  /** Closes all connections for good, because a late one would keep the process alive. */
  close(): void {
    this.#isClosed = true;
    this.#stopFollowing?.();
    this.#stopPreparing();
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }

  #connection(place: HostPort, tls: TlsSource | null): Connection {
    const key = `${printHostPort(place)} ${tls === null ? 'without' : 'with'} TLS`;
    const connection = this.#connections.get(key) ?? this.#create(place, tls);
    this.#connections.delete(key);
    this.#connections.set(key, connection);
    for (const [oldest, old] of this.#connections) {
      if (this.#connections.size <= KEPT) break;
      this.#connections.delete(oldest);
      old.release();
    }
    return connection;
  }

  /** A pod whose name contains its IP address is reached without DNS. */
  #create({ host, port }: HostPort, source: TlsSource | null): Connection {
    const tls = source && {
      serverName: host,
      get current() {
        return source.current;
      },
    };
    const place = { host: podAddressIn(host) ?? host, port };
    const clusterId = this.#clusterId;
    return new Connection(place, { tls, clock: this.#clock, channel: channelOptions, proxy: null, clusterId });
  }
}

/** Rejects with the cause if it cannot connect. grpc-js tells only a call why TLS has failed. */
async function open(connection: Connection, signal: AbortSignal): Promise<void> {
  const client = await connection.open();
  if (connection.ready !== null || signal.aborted) return;
  await isServing(client, '', Infinity, signal);
}

/** A forwarded call. */
export interface PassedCall {
  readonly path: string;
  /** In the form that grpc-js expects. */
  readonly deadline: number;
  /** The leader authenticates the caller itself. */
  readonly facts: Pick<CallFacts, 'authorization' | 'client' | 'library'>;
}

/** Resolves to the response as bytes. Rejects with the ServiceError. Aborting cancels the call. */
export function passUnary(
  client: Client,
  { path, deadline, facts }: PassedCall,
  request: Uint8Array,
  signal: AbortSignal,
): Promise<Buffer> {
  return callOnce(client, path, request, forwarded(facts), deadline, signal);
}

/** Opens a bidirectional call. */
export function passDuplex(client: Client, { path, deadline, facts }: PassedCall): RawDuplex {
  return client.makeBidiStreamRequest(path, identity, identity, forwarded(facts), { deadline });
}

function forwarded({ authorization, client, library = '' }: PassedCall['facts']): Metadata {
  const metadata = new Metadata();
  metadata.set(FORWARDED, 'true');
  if (authorization !== null) metadata.set(AUTHORIZATION, authorization);
  if (client !== null) metadata.set(CLIENT, client);
  // A long text could make the headers too large for the leader.
  if (library !== '') metadata.set(LIBRARY, library.slice(0, 128));
  return metadata;
}
