/**
 * Frames, the unit of everything that members send each other: a kind and bytes.
 *
 * Layout, numbers big-endian: length of the payload (4 bytes), CRC-32 of kind and payload (4), kind
 * (1), payload. TCP's own checksum misses about one in ten thousand damaged segments.
 */
import { crc32 } from 'node:zlib';

/** What a frame's payload is. The messages are those of graveyar.raft.v1 (peer.proto). */
export const FrameKind = {
  /** Hello: first frame of a member. */
  Hello: 1,
  /** Welcome: the answer to it. */
  Welcome: 2,
  /** Proof: the answer to that. */
  Proof: 3,
  /** Failure: why the sender ends the connection. */
  Failure: 4,
  /** GuestRequest: first and only frame of a process that need not be a member. */
  GuestRequest: 5,
  /** GuestResponse: the answer to it. */
  GuestResponse: 6,
  /** RaftMessages. */
  Messages: 7,
  /** SnapshotStep, towards the receiver. */
  SnapshotStep: 8,
  /** SnapshotProgress, towards the sender. */
  SnapshotProgress: 9,
  /** MemberRequest. */
  MemberRequest: 10,
  /** MemberResponse: the answer to it. */
  MemberResponse: 11,
  /** Empty: the sender is alive. */
  Ping: 12,
  /** Empty: the handshake is complete. */
  Accepted: 13,
} as const;
export type FrameKind = (typeof FrameKind)[keyof typeof FrameKind];

export interface Frame {
  readonly kind: FrameKind;
  /** A view into the received bytes. */
  readonly payload: Buffer;
}

/** Bytes before the payload. */
export const FRAME_HEAD = 9;
const KINDS: ReadonlySet<number> = new Set(Object.values(FrameKind));

/**
 * The received bytes are not a valid frame, or the frame is longer than allowed. The connection
 * cannot continue.
 */
export class FrameError extends Error {
  override readonly name = 'FrameError';
}

/** The other side speaks HTTP, as clients and the port for clients do. */
export class HttpError extends FrameError {}

/** Fills in the head of a frame whose payload begins at {@link FRAME_HEAD} of `bytes`. */
export function sealFrame(kind: FrameKind, bytes: Buffer): Buffer {
  bytes.writeUInt32BE(bytes.length - FRAME_HEAD, 0);
  bytes[8] = kind;
  bytes.writeUInt32BE(crc32(bytes.subarray(8)), 4);
  return bytes;
}

/** A frame with a copy of the payload. */
export function encodeFrame(kind: FrameKind, payload: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(FRAME_HEAD + payload.length);
  bytes.set(payload, FRAME_HEAD);
  return sealFrame(kind, bytes);
}

/** Reassembles frames from the chunks in which they arrive. */
export class FrameReader {
  /** Limit on a payload, in bytes. May be changed between frames. */
  payloadMax: number;
  /** The received bytes of the next frame, while its head is incomplete. */
  #rest: Buffer = Buffer.alloc(0);
  /** The next frame, when its length is known but it is incomplete. */
  #partial: Buffer | null = null;
  #filled = 0;

  constructor(payloadMax: number) {
    this.payloadMax = payloadMax;
  }

  /** Whether a frame has begun to arrive, and is not complete yet. */
  get isWithinFrame(): boolean {
    return this.#partial !== null;
  }

  /**
   * Calls `take` with each frame that is complete now. Throws {@link FrameError}, and must not be
   * used after.
   */
  push(chunk: Buffer, take: (frame: Frame) => void): void {
    let bytes = chunk;
    if (this.#partial !== null) {
      const count = bytes.copy(this.#partial, this.#filled);
      this.#filled += count;
      if (this.#filled < this.#partial.length) return;
      const whole = this.#partial;
      this.#partial = null;
      take(open(whole));
      bytes = bytes.subarray(count);
    } else if (this.#rest.length > 0) {
      bytes = Buffer.concat([this.#rest, bytes]);
    }
    let at = 0;
    while (bytes.length - at >= FRAME_HEAD) {
      const length = this.#lengthOf(bytes, at);
      if (bytes.length - at < length) {
        // This allocates as much memory as the sender announces, before any of it arrives: hence
        // the limit.
        this.#partial = Buffer.allocUnsafeSlow(length);
        this.#filled = bytes.copy(this.#partial, 0, at);
        this.#rest = Buffer.alloc(0);
        return;
      }
      take(open(bytes.subarray(at, at + length)));
      at += length;
    }
    this.#rest = bytes.subarray(at);
  }

  /** Returns the length of the whole frame. */
  #lengthOf(bytes: Buffer, at: number): number {
    const length = bytes.readUInt32BE(at);
    const kind = bytes[at + 8] ?? 0;
    if (!KINDS.has(kind) && isHttp(bytes, at)) {
      throw new HttpError('the caller speaks gRPC: a client needs the port for clients');
    }
    if (!KINDS.has(kind)) throw new FrameError(`received a frame of the unknown kind ${kind}`);
    if (length > this.payloadMax)
      throw new FrameError(`received a frame of ${length} bytes, but at most ${this.payloadMax} are allowed`);
    return FRAME_HEAD + length;
  }
}

/**
 * Recognises a client's preface (RFC 9113, 3.4), a server's SETTINGS frame (6.5), and the HTTP/1
 * answer with which Node refuses TLS without ALPN. None of them has a known kind.
 */
function isHttp(bytes: Buffer, at: number): boolean {
  const head = bytes.toString('latin1', at, at + FRAME_HEAD);
  return head === 'PRI * HTT' || head.startsWith('HTTP/1.') || head.endsWith('\x04\0\0\0\0\0');
}

function open(bytes: Buffer): Frame {
  if (bytes.readUInt32BE(4) !== crc32(bytes.subarray(8)))
    throw new FrameError('received a frame with a wrong checksum');
  return { kind: (bytes[8] ?? 0) as FrameKind, payload: bytes.subarray(FRAME_HEAD) };
}
