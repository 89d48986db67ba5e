/**
 * Requests between members, besides Raft messages.
 */
import type { TransportReceivers } from '../transport.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { MemberRequest, MemberResponse } from '../../wire/gen/graveyar/raft/v1/peer.ts';
import type { AuditEntry } from '../../wire/gen/graveyar/raft/v1/peer.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import type { FrameConnection } from './frames/frame-connection.ts';
import { FrameKind } from './frames/frame.ts';
import type { Greeting } from './handshake/greeting.ts';
import { expect } from './handshake/greeting.ts';
import { toMember } from './handshake/introduction-codec.ts';
import { REQUEST_PAYLOAD_MAX } from './limits.ts';

type Request = NonNullable<MemberRequest['request']>;

/** The audit log of this member. */
export interface PeerAudit {
  /** Records that a connection was refused. */
  refused(address: string, reason: string): void;
  /** Stores the entries of another member. Durable when it resolves. */
  store(entries: readonly AuditEntry[]): Promise<void>;
}

/** The handlers of the requests. */
export type RequestReceivers = TransportReceivers & { readonly audit: PeerAudit | null };

/** Answers the single request of an authenticated member. */
export async function answerMember(
  connection: FrameConnection,
  greeting: Greeting,
  receivers: RequestReceivers,
): Promise<void> {
  connection.payloadMax = REQUEST_PAYLOAD_MAX;
  connection.keepAlive();
  const { payload } = expect(await connection.next(), FrameKind.MemberRequest);
  const { request } = decodeRequest(MemberRequest, payload);
  connection.finish(
    FrameKind.MemberResponse,
    MemberResponse.encode(await answerTo(request, greeting, receivers)).finish(),
  );
}

async function answerTo(
  request: Request | undefined,
  { from, startId }: Greeting,
  { joins, attestation, audit }: RequestReceivers,
): Promise<MemberResponse> {
  switch (request?.$case) {
    case 'describe': {
      const member = toMember(request.describe);
      if (member.id !== from) throw invalidArgument('describe.id', `is ${member.id}`, `the caller, ${from}`);
      await joins.describe(member, startId);
      return { attest: Buffer.alloc(0) };
    }
    case 'attest':
      return { attest: Buffer.from(await attestation.attest(from, request.attest)) };
    case 'audit':
      await audit?.store(request.audit.entries);
      return { attest: Buffer.alloc(0) };
    case undefined:
      throw invalidArgument('request', 'must be set', 'describe, attest or audit');
  }
}

/**
 * Sends a request on a connection that was opened for one. Rejects with the other member's error,
 * or when the connection ends.
 */
export async function requestOf(
  connection: FrameConnection,
  request: Request,
  signal: AbortSignal,
): Promise<MemberResponse> {
  connection.payloadMax = REQUEST_PAYLOAD_MAX;
  connection.keepAlive();
  connection.send(FrameKind.MemberRequest, MemberRequest.encode({ request }).finish());
  const { payload } = expect(await connection.next(signal), FrameKind.MemberResponse);
  return decodeRequest(MemberResponse, payload);
}
