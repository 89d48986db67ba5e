/**
 * The server on the peer port. An unauthenticated connection may send only one small frame: a
 * greeting, or the single request of a guest. So input from strangers reaches neither Raft nor the
 * disk, and invalid input ends only its own connection.
 */
import type { Socket } from 'node:net';
import type { PeerCertificate, TLSSocket } from 'node:tls';
import { isStoreError, StoreError } from '../../domain/errors.ts';
import { withSubcode } from '../../domain/subcode.ts';
import { InvariantViolation } from '../../lib/assert.ts';
import { ByteBudget } from '../../lib/flow/byte-budget.ts';
import type { Clock } from '../../lib/clock.ts';
import type { TlsSource } from '../../runtime/net/tls/tls-source.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { ConnectionGate } from '../../runtime/net/connection-gate.ts';
import { parseHostPort } from '../../runtime/net/host-port.ts';
import type { BoundAddress } from '../../runtime/net/listen.ts';
import { speaksTls } from '../../runtime/net/tls/speaks-tls.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { RepeatedWarnings } from '../../runtime/telemetry/repeated-warnings.ts';
import { Purpose } from '../../wire/gen/graveyar/raft/v1/peer.ts';
import { encodeFailure } from './frames/failure-codec.ts';
import { FrameConnection } from './frames/frame-connection.ts';
import { FrameError, FrameKind } from './frames/frame.ts';
import type { Greeting } from './handshake/greeting.ts';
import { answerGreeting } from './handshake/greeting.ts';
import type { PeerHost } from './guest-requests.ts';
import { answerGuest } from './guest-requests.ts';
import { receiveMessages } from './incoming-messages.ts';
import { receiveSnapshot } from './incoming-snapshot.ts';
import {
  CONTROL_PAYLOAD_MAX,
  GUEST_MILLIS,
  GUEST_PAYLOAD_MAX,
  HANDSHAKE_MILLIS,
  RECORDS_PAYLOAD_MAX,
} from './limits.ts';
import { answerMember } from './member-requests.ts';
import type { PeerAudit, RequestReceivers } from './member-requests.ts';
import { certificateProblem, clusterProblem } from './handshake/member-certificate.ts';
import { PeerRegistry } from './peer-registry.ts';
import { IncomingTls } from './handshake/secure-socket.ts';

export interface PeerServerOptions {
  readonly host: string;
  /** 0 chooses a free port. */
  readonly port: number;
  /** Null: connections are not encrypted. */
  readonly tls: TlsSource | null;
  /** Accepts members without TLS too, and connects to them. Default false. */
  readonly tlsOptional?: boolean;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The election timeout, if connections must bear a longer silence than they do by default. */
  readonly electionMillis?: number;
  /** Default 1,000. */
  readonly connectionsMax?: number;
  /** Memory for the snapshots that are being sent and received. Default 64 MiB. */
  readonly snapshotMemory?: ByteBudget;
  /** Called for each refused connection, with the reason. */
  readonly refused?: (kind: ConnectionRefusal) => void;
  /** Default: none. */
  readonly audit?: PeerAudit;
  /** Called with a broken invariant. It must end the process. */
  readonly onFatal: (error: InvariantViolation) => void;
}

/**
 * Why a connection was refused: too many connections, no valid member certificate, invalid frames,
 * or not a member of this cluster.
 */
export type ConnectionRefusal = 'places' | 'tls' | 'protocol' | 'membership';

const SNAPSHOT_MEMORY = 64 * 1024 * 1024;

/** The account of the options, or one with the default limit. */
export function snapshotMemoryOf({ snapshotMemory }: PeerServerOptions): ByteBudget {
  return snapshotMemory ?? new ByteBudget('snapshots', SNAPSHOT_MEMORY);
}

export class PeerServer {
  readonly #options: PeerServerOptions;
  readonly #gate: ConnectionGate;
  readonly #tls: IncomingTls | null;
  readonly #snapshotMemory: ByteBudget;
  readonly #registry = new PeerRegistry();
  readonly #warnings: RepeatedWarnings;
  #host: PeerHost | null = null;

  constructor(options: PeerServerOptions) {
    const { tls, clock, logger, connectionsMax = 1_000 } = options;
    this.#options = options;
    this.#snapshotMemory = snapshotMemoryOf(options);
    this.#warnings = new RepeatedWarnings(logger, clock);
    this.#gate = new ConnectionGate({
      max: connectionsMax,
      clock,
      accepted: (socket) => {
        const isOptional = options.tlsOptional === true;
        if (this.#tls === null || (isOptional && !speaksTls(socket))) void this.#serve(socket, null);
        else this.#tls.take(socket);
      },
      refused: () => options.refused?.('places'),
    });
    this.#tls =
      tls === null
        ? null
        : new IncomingTls({
            tls,
            secured: (socket) => void this.#serve(socket, socket),
            refused: (address, reason) => {
              this.#refuse('tls', address, reason);
            },
          });
  }

  /**
   * Listens. Connections are refused until {@link start}. Rejects with the system's error
   * (EADDRINUSE).
   */
  listen(): Promise<BoundAddress> {
    return this.#gate.listen(this.#options.host, this.#options.port);
  }

  start(host: PeerHost): void {
    this.#host = host;
  }

  /** Ends all connections. */
  async stop(): Promise<void> {
    const closed = this.#gate.close();
    this.#tls?.close();
    this.#registry.close(new Error('the member is stopping'));
    this.#gate.cut();
    await closed;
  }

  /** Never rejects. */
  async #serve(socket: Socket, secured: TLSSocket | null): Promise<void> {
    const connection = new FrameConnection(
      socket,
      this.#options.clock,
      GUEST_PAYLOAD_MAX,
      this.#options.electionMillis,
    );
    const { remoteAddress } = connection;
    try {
      const host = this.#host;
      if (host === null) throw starting();
      const greeting = await this.#greet(host, connection, secured);
      if (greeting === null) return;
      // Members keep their connections, however many strangers connect.
      this.#gate.busy(socket);
      const receivers = { ...host.receivers, audit: this.#options.audit ?? null };
      await serveMember(connection, greeting, receivers, this.#snapshotMemory);
    } catch (error) {
      // The other side has already disconnected: there is no one to answer.
      if (connection.end !== null && !(connection.end instanceof FrameError)) return;
      this.#note(error, remoteAddress);
      connection.finish(FrameKind.Failure, encodeFailure(error));
    }
  }

  /**
   * Resolves with the greeting of an authenticated member, or with null after it has answered a
   * guest.
   */
  async #greet(host: PeerHost, connection: FrameConnection, secured: TLSSocket | null): Promise<Greeting | null> {
    const { clock } = this.#options;
    const never = new AbortController().signal;
    const first = await withDeadline(clock, HANDSHAKE_MILLIS, never, timedOut, (signal) => connection.next(signal));
    if (secured !== null) checkCluster(secured, host.self().introduction.member.peerAddress);
    if (first.kind === FrameKind.GuestRequest) {
      const answer = await withDeadline(clock, GUEST_MILLIS, never, timedOut, () =>
        answerGuest(first.payload, host, (address) => {
          this.#checkCertificate(secured, address);
        }),
      );
      connection.finish(FrameKind.GuestResponse, answer);
      return null;
    }
    if (first.kind !== FrameKind.Hello) throw new FrameError(`the connection began with a frame of kind ${first.kind}`);
    const greeting = await withDeadline(clock, HANDSHAKE_MILLIS, never, timedOut, (signal) =>
      answerGreeting(connection, first.payload, host.self(), signal),
    );
    this.#checkCertificate(secured, greeting.address);
    this.#registry.add(greeting, connection);
    host.receivers.discovery.greeted({ id: greeting.from, address: greeting.address });
    connection.send(FrameKind.Accepted, new Uint8Array(0));
    return greeting;
  }

  /** The certificate must be valid for the address that the member claims. */
  #checkCertificate(secured: TLSSocket | null, address: string): void {
    if (secured === null) return;
    const { host = '' } = parseHostPort(address) ?? {};
    refuseCertificate(certificateProblem(secured.getPeerCertificate(), host));
  }

  #note(error: unknown, address: string): void {
    if (error instanceof FrameError) {
      this.#refuse('protocol', address, error.message);
    } else if (isStoreError(error) && error.retryable) {
      // Each start and each handover causes these errors. The caller reports one that lasts.
      this.#options.logger.debug('asked a member to try again', { address, reason: error.message });
    } else if (isStoreError(error)) {
      this.#refuse('membership', address, error.message);
    } else {
      this.#options.logger.error('a connection on the peer port failed', { address, error });
      if (error instanceof InvariantViolation) this.#options.onFatal(error);
    }
  }

  #refuse(kind: ConnectionRefusal, address: string, reason: string): void {
    this.#options.audit?.refused(address, reason);
    this.#options.refused?.(kind);
    this.#warnings.warn(kind, 'refused a connection on the peer port', { address, reason });
  }
}

/**
 * Serves a member's connection according to its purpose. Settles when that is done, or when the
 * connection ends.
 */
async function serveMember(
  connection: FrameConnection,
  greeting: Greeting,
  receivers: RequestReceivers,
  snapshotMemory: ByteBudget,
): Promise<void> {
  const { purpose, from } = greeting;
  switch (purpose) {
    case Purpose.PURPOSE_APPENDS:
      return receiveMessages(connection, from, receivers.messages, RECORDS_PAYLOAD_MAX);
    case Purpose.PURPOSE_CONTROL:
      return receiveMessages(connection, from, receivers.messages, CONTROL_PAYLOAD_MAX);
    case Purpose.PURPOSE_SNAPSHOT:
      return receiveSnapshot(connection, from, receivers, snapshotMemory);
    case Purpose.PURPOSE_REQUEST:
      return answerMember(connection, greeting, receivers);
    default: {
      const reason = `this version does not support connections for purpose ${purpose}`;
      throw new StoreError('MEMBERSHIP_REFUSED', reason, { reason });
    }
  }
}

/** Applies to guests too: a member that waits for a cluster accepts the first offer. */
function checkCluster(secured: TLSSocket, ownAddress: string): void {
  const { host = '' } = parseHostPort(ownAddress) ?? {};
  const own = (secured.getCertificate() ?? {}) as Partial<PeerCertificate>;
  refuseCertificate(clusterProblem(own, host, secured.getPeerCertificate()));
}

function refuseCertificate(problem: string | null): void {
  if (problem === null) return;
  const reason = `the caller's certificate is refused: ${problem}`;
  throw withSubcode(new StoreError('MEMBERSHIP_REFUSED', reason, { reason }), 'HANDSHAKE_FAILED');
}

function timedOut(): Error {
  return new FrameError('the request timed out');
}

function starting(): StoreError {
  const reason = 'the member is starting';
  return new StoreError('NOT_SERVING', reason, { reason });
}
