/**
 * Requests that a process may send without proving that it is a member: ask who this member is, ask
 * to be added, and offer a cluster. `src/cluster` decides whether to grant them.
 */
import type { TransportReceivers, TransportSelf } from '../transport.ts';
import { StoreError } from '../../domain/errors.ts';
import { invalidArgument, validateText } from '../../domain/validate/validate-text.ts';
import type { Clock } from '../../lib/clock.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import {
  GuestRequest,
  GuestResponse,
  Introduction as IntroductionMessage,
} from '../../wire/gen/graveyar/raft/v1/peer.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import type { FrameConnection } from './frames/frame-connection.ts';
import { FrameKind } from './frames/frame.ts';
import { expect } from './handshake/greeting.ts';
import { toIntroduction, toIntroductionMessage } from './handshake/introduction-codec.ts';
import { GUEST_MILLIS } from './limits.ts';
import { NONCE_BYTES, prove } from './handshake/proof.ts';
import { OWN_WINDOW, windowProblem } from './handshake/protocol-window.ts';

/** The member that serves the connections. */
export interface PeerHost {
  readonly receivers: TransportReceivers;
  readonly self: () => TransportSelf;
}

/** Maximum length of an invitation's token, in bytes. */
const TOKEN_MAX = 256;
const KEY_BYTES = 32;
const CLUSTER_ID_MAX = 63;

/**
 * Returns the payload of the answer. `checkCaller` throws when the caller may not claim this
 * address. Rejects with INVALID_ARGUMENT, MEMBERSHIP_REFUSED and so on.
 */
export async function answerGuest(
  payload: Uint8Array,
  { self, receivers }: PeerHost,
  checkCaller: (address: string) => void,
): Promise<Uint8Array> {
  const message = decodeRequest(GuestRequest, payload);
  const reason = windowProblem(message);
  if (reason !== null) throw new StoreError('MEMBERSHIP_REFUSED', reason, { reason });
  const { request } = message;
  switch (request?.$case) {
    case 'introduce':
      return answer({ $case: 'introduce', introduce: introduce(request.introduce.nonce, self()) });
    case 'join': {
      const joining = toIntroduction(request.join.joining);
      validateText(request.join.token, 0, TOKEN_MAX, () => 'token');
      checkCaller(joining.member.peerAddress);
      const leaderAddress = (await receivers.joins.join(joining, request.join.token)) ?? '';
      return answer({ $case: 'join', join: { leaderAddress } });
    }
    case 'adopt': {
      const { to, clusterId, clusterKey } = request.adopt;
      const own = self().introduction.member.id;
      if (to !== own) throw invalidArgument('to', `is ${to}`, `this member, ${own}`);
      if (clusterKey.length !== KEY_BYTES)
        throw invalidArgument('cluster_key', 'has the wrong length', `${KEY_BYTES} bytes`);
      validateText(clusterId, 1, CLUSTER_ID_MAX, () => 'cluster_id');
      await receivers.adoption.adopt({ clusterId, key: clusterKey });
      return answer({ $case: 'adopt', adopt: {} });
    }
    case undefined:
      throw invalidArgument('request', 'must be set', 'introduce, join or adopt');
  }
}

/**
 * Sends a request as a guest, and resolves with the answer. Rejects with the other side's error,
 * when the connection ends, after {@link GUEST_MILLIS}, and with the signal's reason.
 */
export async function answerToGuest(
  connection: FrameConnection,
  request: GuestRequest['request'],
  clock: Clock,
  signal: AbortSignal,
): Promise<GuestResponse['response']> {
  connection.send(FrameKind.GuestRequest, GuestRequest.encode({ ...OWN_WINDOW, request }).finish());
  // A machine that loses power does not close its connections, and guests send no pings.
  const expired = (): Error => new Error(`no answer within ${describeDuration(GUEST_MILLIS)}`);
  const frame = await withDeadline(clock, GUEST_MILLIS, signal, expired, (either) => connection.next(either));
  return decodeRequest(GuestResponse, expect(frame, FrameKind.GuestResponse).payload).response;
}

function introduce(nonce: Uint8Array, self: TransportSelf): { introduction: Buffer; proof: Buffer } {
  if (nonce.length !== NONCE_BYTES) throw invalidArgument('nonce', 'has the wrong length', `${NONCE_BYTES} bytes`);
  const introduction = Buffer.from(IntroductionMessage.encode(toIntroductionMessage(self.introduction)).finish());
  const { credentials } = self;
  const proof = credentials === null ? Buffer.alloc(0) : prove(credentials.key, 'introduction', nonce, introduction);
  return { introduction, proof };
}

function answer(response: NonNullable<GuestResponse['response']>): Uint8Array {
  return GuestResponse.encode({ response }).finish();
}
