/**
 * Opens connections to other members and greets them. Offers the cluster's key to a member that
 * does not have it yet.
 */
import type { Socket } from 'node:net';
import { withSubcode } from '../../domain/subcode.ts';
import type { ClusterCredentials } from '../membership/cluster-secrets.ts';
import type { Peer, TransportSelf } from '../transport.ts';
import { isStoreError, StoreError } from '../../domain/errors.ts';
import type { Clock } from '../../lib/clock.ts';
import type { TlsSource } from '../../runtime/net/tls/tls-source.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { dialTcp } from '../../runtime/net/dial.ts';
import { parseHostPort } from '../../runtime/net/host-port.ts';
import type { HostPort } from '../../runtime/net/host-port.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { RepeatedWarnings } from '../../runtime/telemetry/repeated-warnings.ts';
import type { GuestRequest, GuestResponse, Purpose } from '../../wire/gen/graveyar/raft/v1/peer.ts';
import { FrameConnection } from './frames/frame-connection.ts';
import { FrameError, HttpError } from './frames/frame.ts';
import { greet, WithoutCluster } from './handshake/greeting.ts';
import { answerToGuest } from './guest-requests.ts';
import { GUEST_PAYLOAD_MAX, HANDSHAKE_MILLIS } from './limits.ts';
import { secureOutgoing } from './handshake/secure-socket.ts';

export interface ConnectorOptions {
  /** Null: connections are not encrypted. */
  readonly tls: TlsSource | null;
  /** Connects without TLS to members that do not use it yet. Default false. */
  readonly tlsOptional?: boolean;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The election timeout, if connections must bear a longer silence than they do by default. */
  readonly electionMillis?: number;
}

type Request = NonNullable<GuestRequest['request']>;
type Response = NonNullable<GuestResponse['response']>;

export class Connector {
  readonly #options: ConnectorOptions;
  /**
   * Members that have proved that they know the key, and have stored it. They never lose it, so a
   * process in their place that does not have it is another one.
   */
  readonly #proven = new Set<number>();
  readonly #warnings: RepeatedWarnings;

  constructor(options: ConnectorOptions) {
    this.#options = options;
    this.#warnings = new RepeatedWarnings(options.logger, options.clock);
  }

  /**
   * Opens a connection for `purpose` to the member `peer`, which has accepted the greeting. The
   * caller closes it. Rejects with a StoreError that says why the member refuses, with another
   * error when it cannot be reached, and with the signal's reason.
   */
  async connect(self: TransportSelf, peer: Peer, purpose: Purpose, signal: AbortSignal): Promise<FrameConnection> {
    try {
      return await this.#greet(self, peer, purpose, signal);
    } catch (error) {
      // Offer the key only to members in the configuration, and only at the address that the
      // cluster knows.
      const { credentials, introduction } = self;
      if (!(error instanceof WithoutCluster) || credentials === null) throw error;
      if (!introduction.knownIds.includes(peer.id) || this.#proven.has(peer.id)) throw error;
      await this.#adopt(credentials, peer, signal);
      return this.#greet(self, peer, purpose, signal);
    }
  }

  /** Sends one request to a process that may not be a member. Rejects like {@link connect}. */
  async ask<K extends Response['$case']>(
    address: string,
    request: Extract<Request, { readonly $case: K }>,
    signal: AbortSignal,
  ): Promise<Extract<Response, { readonly $case: K }>> {
    const connection = await this.#open(address, signal);
    try {
      const response = await answerToGuest(connection, request, this.#options.clock, signal);
      if (response?.$case !== request.$case) throw refused(`the answer does not match the request (${request.$case})`);
      return response as Extract<Response, { readonly $case: K }>;
    } catch (error) {
      throw explain(error);
    } finally {
      connection.close(new Error('the request is answered'));
    }
  }

  async #greet(self: TransportSelf, peer: Peer, purpose: Purpose, signal: AbortSignal): Promise<FrameConnection> {
    // Only a greeting shows who listens at the last known address, so guests never use it.
    const connection = await this.#open(peer.address, signal, true);
    try {
      const expired = (): Error => new Error(`no answer to the handshake within ${describeDuration(HANDSHAKE_MILLIS)}`);
      const { keyIsProvisional } = await withDeadline(
        this.#options.clock,
        HANDSHAKE_MILLIS,
        signal,
        expired,
        (either) => greet(connection, self, peer.id, purpose, either),
      );
      if (!keyIsProvisional) this.#proven.add(peer.id);
      return connection;
    } catch (error) {
      const isCutOff = error === connection.end && !(error instanceof FrameError);
      const reason = isCutOff ? cutOff(error, this.#options.tls !== null) : explain(error);
      connection.close(reason);
      throw reason;
    }
  }

  async #adopt({ clusterId, key }: ClusterCredentials, { id, address }: Peer, signal: AbortSignal): Promise<void> {
    const adopt = { to: id, clusterId, clusterKey: Buffer.from(key) };
    await this.ask(address, { $case: 'adopt', adopt }, signal);
  }

  async #open(address: string, signal: AbortSignal, mayFallBack = false): Promise<FrameConnection> {
    const place = parseHostPort(address);
    if (place === null) throw refused(`${address} is not an address like 10.0.0.1:4002`);
    const { clock, tls, tlsOptional = false, electionMillis } = this.#options;
    if (tls !== null) {
      try {
        return await this.#openSecured(place, await dialTcp(place, { clock, signal }, mayFallBack), tls, signal);
      } catch (error) {
        if (!tlsOptional || !isStoreError(error)) throw error;
        this.#warnings.warn(address, 'connecting to a member without TLS', { address, reason: error.message });
      }
    }
    const socket = await dialTcp(place, { clock, signal }, mayFallBack);
    return new FrameConnection(socket, clock, GUEST_PAYLOAD_MAX, electionMillis);
  }

  async #openSecured(place: HostPort, socket: Socket, tls: TlsSource, signal: AbortSignal): Promise<FrameConnection> {
    const { clock, electionMillis } = this.#options;
    socket.on('error', () => undefined);
    const expired = (): Error =>
      withSubcode(new Error(`no TLS handshake within ${describeDuration(HANDSHAKE_MILLIS)}`), 'HANDSHAKE_FAILED');
    const secured = await withDeadline(clock, HANDSHAKE_MILLIS, signal, expired, (either) =>
      secureOutgoing(socket, place.host, tls.current, either),
    );
    return new FrameConnection(secured, clock, GUEST_PAYLOAD_MAX, electionMillis);
  }
}

/** A frame error means that something other than a member listens there. */
function explain(error: unknown): Error {
  if (error instanceof HttpError) {
    return refused(
      'the process at this address speaks gRPC: this is its port for clients instead of its peer port, or the process runs the first release of graveyar_db',
    );
  }
  if (error instanceof FrameError) return refused('this is not a peer port');
  return error instanceof Error ? error : new Error(String(error));
}

/** A TLS server that refuses its client only closes the connection, without giving a reason. */
function cutOff(cause: unknown, usesTls: boolean): Error {
  const suspicion = usesTls ? 'refuse the certificate of this member' : 'require TLS';
  const message = `the other side closed the connection during the handshake: it may ${suspicion}, see its log`;
  const error = new Error(message, { cause });
  return usesTls ? withSubcode(error, 'HANDSHAKE_FAILED') : error;
}

function refused(reason: string): StoreError {
  return new StoreError('MEMBERSHIP_REFUSED', reason, { reason });
}
