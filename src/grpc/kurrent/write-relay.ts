/**
 * Writes at a follower. It relays them to the leader, undecoded. The client gets the leader's
 * status with all its trailers.
 *
 * Invariant: the leader gets {@link END_OF_REQUESTS} only if the client has completed its call.
 * Otherwise it would store the first events of an append whose other events never arrived.
 */
import { status as Code } from '@grpc/grpc-js';
import type { ServiceError } from '@grpc/grpc-js';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { ErrorStatus } from '../calls/identified-call.ts';
import type { MethodShape } from '../calls/call.ts';
import { isServiceError } from '../calls/forwarder.ts';
import type { Forwarder } from '../calls/forwarder.ts';
import { SessionRelay } from '../native/append/session-relay.ts';
import type { CallFactory } from '../calls/unary-call.ts';
import { ProtocolError } from '../../wire/status.ts';
import type { CallStatus } from '../../wire/status.ts';
import { END_OF_REQUESTS } from './collecting-call.ts';
import { requiresLeader } from './parts.ts';

/**
 * Creates calls with `local` while this member leads, or has no cluster (`forwarder` null). A
 * follower relays a call, or redirects its client if that requires the leader.
 */
export function leaderWrites(local: CallFactory, method: MethodShape, forwarder: Forwarder | null): CallFactory {
  return relayed(local, method, forwarder, true);
}

/**
 * Like {@link leaderWrites}, but a follower relays also for a client that requires the leader. It
 * is for multi-stream appends, whose redirections some clients do not follow.
 */
export function forwardedWrites(local: CallFactory, method: MethodShape, forwarder: Forwarder | null): CallFactory {
  return relayed(local, method, forwarder, false);
}

function relayed(
  local: CallFactory,
  method: MethodShape,
  forwarder: Forwarder | null,
  redirects: boolean,
): CallFactory {
  if (forwarder === null) return local;
  const { path, requestStream, responseStream } = method;
  class Relay extends (requestStream && !responseStream ? CollectedRelay : WriteRelay) {
    override get requiresLeader(): boolean {
      return redirects && requiresLeader(this);
    }
  }
  return (base, context, name) =>
    forwarder.leads ? local(base, context, name) : new Relay(base, context, name, path, forwarder, !responseStream);
}

/** Like `own`, but the statuses of the leader stay as they are. */
export function withLeaderStatus(own: ErrorStatus): ErrorStatus {
  return (error, failure) => (error instanceof LeaderFailure ? error.status : own(error, failure));
}

class LeaderFailure extends ProtocolError {
  readonly status: CallStatus;

  constructor({ code, details, metadata }: ServiceError) {
    // Clients must reconnect and repeat the write when the call to the leader broke.
    const isCut = code === Code.CANCELLED || details.startsWith('Received RST_STREAM');
    super(isCut ? Code.UNAVAILABLE : code, details);
    // A status that came without a response has the headers of HTTP too.
    for (const header of ['content-type', 'date']) metadata.remove(header);
    this.status = { code: this.code, details, metadata };
  }
}

class WriteRelay extends SessionRelay {
  protected override failureOf(error: unknown): unknown {
    return isServiceError(error) ? new LeaderFailure(error) : error;
  }
}

/** For a stream of requests with one response. */
class CollectedRelay extends WriteRelay {
  override onReceiveMessage(message: Uint8Array): void {
    if (message.length === 0) this.fail(invalidArgument('request', 'is empty'));
    else super.onReceiveMessage(message);
  }

  override onReceiveHalfClose(): void {
    // The library reports a half-close too when the client has cancelled the call.
    if (this.isCallerGone) return;
    super.onReceiveMessage(END_OF_REQUESTS);
    super.onReceiveHalfClose();
  }
}
