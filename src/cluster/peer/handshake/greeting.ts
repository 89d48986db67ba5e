/**
 * The handshake between two members, before anything else is read: each side identifies itself, and
 * proves that it knows the key of the same cluster. It consists of four small frames: Hello,
 * Welcome, Proof, Accepted.
 *
 * It keeps out processes that can merely reach the port. Only TLS protects against an attacker who
 * can read or change the traffic between members.
 */
import { randomBytes } from 'node:crypto';
import type { TransportSelf } from '../../transport.ts';
import { StoreError } from '../../../domain/errors.ts';
import { invalidArgument, validateText } from '../../../domain/validate/validate-text.ts';
import { Hello, Proof, Purpose, Welcome } from '../../../wire/gen/graveyar/raft/v1/peer.ts';
import { decodeRequest } from '../../../wire/request-reader.ts';
import { decodeFailure } from '../frames/failure-codec.ts';
import type { FrameConnection } from '../frames/frame-connection.ts';
import { FrameKind } from '../frames/frame.ts';
import type { Frame } from '../frames/frame.ts';
import { NONCE_BYTES, prove, provenKey } from './proof.ts';
import { OWN_WINDOW, windowProblem } from './protocol-window.ts';

/** An authenticated member, and the purpose of its connection. */
export interface Greeting {
  readonly purpose: Purpose;
  readonly from: number;
  readonly startId: string;
  /** Where it listens for members. */
  readonly address: string;
}

/** The contacted member belongs to no cluster yet, and waits for an offer. */
export class WithoutCluster extends Error {
  override readonly name = 'WithoutCluster';
}

/** Maximum length of an address and of a start's id, in bytes. */
const TEXT_MAX = 260;

/**
 * Greets the member `to`. After it resolves, the other side accepts what is sent as this member's.
 * Rejects with the error of the other side, such as MEMBERSHIP_REFUSED, with
 * {@link WithoutCluster}, and when the connection ends. The result says whether the other side
 * would lose the key if it restarted.
 */
export async function greet(
  connection: FrameConnection,
  self: TransportSelf,
  to: number,
  purpose: Purpose,
  signal: AbortSignal,
): Promise<Pick<Welcome, 'keyIsProvisional'>> {
  const { introduction, credentials } = self;
  if (credentials === null) throw refused('this member belongs to no cluster yet');
  const hello = Hello.encode({
    ...OWN_WINDOW,
    purpose,
    clusterId: credentials.clusterId,
    from: introduction.member.id,
    to,
    startId: introduction.startId,
    peerAddress: introduction.member.peerAddress,
    nonce: randomBytes(NONCE_BYTES),
  }).finish();
  connection.send(FrameKind.Hello, hello);
  const { payload } = expect(await connection.next(signal), FrameKind.Welcome);
  const { startId, nonce, proof, keyIsProvisional } = decodeRequest(Welcome, payload);
  if (proof.length === 0) throw new WithoutCluster(`member ${to} belongs to no cluster yet`);
  // While the key is rotated, the other side may prefer another key: prove that one.
  const key = provenKey(proof, credentials, 'server', hello, Buffer.from(startId), nonce);
  if (key === null) throw refused(`the process there does not know the key of cluster ${credentials.clusterId}`);
  connection.send(FrameKind.Proof, Proof.encode({ proof: prove(key, 'client', hello, payload) }).finish());
  expect(await connection.next(signal), FrameKind.Accepted);
  return { keyIsProvisional };
}

/**
 * Answers a Hello. Rejects when the caller is not a member of this member's cluster, or wants to
 * reach another member. After it resolves, the caller still waits for an Accepted frame.
 */
export async function answerGreeting(
  connection: FrameConnection,
  hello: Uint8Array,
  self: TransportSelf,
  signal: AbortSignal,
): Promise<Greeting> {
  const message = decodeRequest(Hello, hello);
  const refusal = refusalOfHello(message, self);
  if (refusal !== null) throw refusal;
  const { credentials, introduction } = self;
  const { startId } = introduction;
  const nonce = randomBytes(NONCE_BYTES);
  const proof = credentials === null ? NO_PROOF : prove(credentials.key, 'server', hello, Buffer.from(startId), nonce);
  const welcome = Welcome.encode({ startId, nonce, proof, keyIsProvisional: introduction.clusterId === null }).finish();
  if (credentials === null) {
    connection.finish(FrameKind.Welcome, welcome);
    throw refused('this member belongs to no cluster yet');
  }
  connection.send(FrameKind.Welcome, welcome);
  const answer = expect(await connection.next(signal), FrameKind.Proof);
  const { proof: given } = decodeRequest(Proof, answer.payload);
  if (provenKey(given, credentials, 'client', hello, welcome) === null) {
    throw refused('the caller does not know the key of the cluster');
  }
  const { purpose, from, peerAddress } = message;
  return { purpose, from, startId: message.startId, address: peerAddress };
}

const NO_PROOF = Buffer.alloc(0);

/**
 * Returns why a Hello is refused before any proof, or null when the caller may prove that it knows
 * the key.
 */
export function refusalOfHello(hello: Hello, { introduction, credentials }: TransportSelf): StoreError | null {
  const { purpose, clusterId, from, to, startId, peerAddress, nonce } = hello;
  const own = introduction.member.id;
  const problem = windowProblem(hello);
  if (problem !== null) return refused(problem);
  if (purpose === Purpose.PURPOSE_UNSPECIFIED) return invalidArgument('purpose', 'must be set');
  if (nonce.length !== NONCE_BYTES)
    return invalidArgument('nonce', `has ${nonce.length} bytes`, `${NONCE_BYTES} bytes`);
  validateText(startId, 0, TEXT_MAX, () => 'start_id');
  validateText(clusterId, 0, TEXT_MAX, () => 'cluster_id');
  validateText(peerAddress, 0, TEXT_MAX, () => 'peer_address');
  if (to !== own) return refused(`the caller wants to reach member ${to}, but this is member ${own}`);
  if (from === 0) return refused('the caller has no member id');
  if (from === own) return refused(`the caller has the id of this member, ${own}: is its directory a copy?`);
  if (credentials !== null && clusterId !== credentials.clusterId) {
    return refused(`the caller belongs to cluster ${clusterId}, this member to ${credentials.clusterId}`);
  }
  return null;
}

/**
 * Returns the frame if it is of the expected kind. Throws the error in a Failure frame, and
 * MEMBERSHIP_REFUSED for any other kind.
 */
export function expect(frame: Frame, kind: FrameKind): Frame {
  if (frame.kind === kind) return frame;
  if (frame.kind === FrameKind.Failure) throw decodeFailure(frame.payload);
  throw refused(`the other side sent a frame of kind ${frame.kind} instead of ${kind}`);
}

function refused(reason: string): StoreError {
  return new StoreError('MEMBERSHIP_REFUSED', reason, { reason });
}
