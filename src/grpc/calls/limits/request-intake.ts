/**
 * Limits the memory of arriving requests. The library buffers each message until it is complete,
 * without a limit over all calls. This class counts each message from its first bytes, by its
 * announced length, and pauses its stream until there is room. HTTP/2 flow control then holds the
 * client back.
 *
 * Counting only the bytes that have arrived would let all requests block each other half-way.
 * Compressed requests are accepted, because clients enable compression for all servers at once;
 * until they are inflated, they count with the maximum expansion of DEFLATE.
 *
 * Invariants: an uncompressed message that arrives in one chunk costs one comparison; for any other
 * message, either its bytes are counted in the budget, or its stream is paused. Once a call has
 * received a message, the call counts its memory (ServerCall). Source: gRPC over HTTP/2,
 * "Length-Prefixed-Message".
 */
import { constants } from 'node:http2';
import type { ServerHttp2Stream } from 'node:http2';
import { StoreError } from '../../../domain/errors.ts';
import type { ByteBudget } from '../../../lib/flow/byte-budget.ts';
import type { CancelTimer, Clock } from '../../../lib/clock.ts';
import { describeDuration } from '../../../lib/text/quantities.ts';
import { PREFIX_BYTES } from '../../../wire/message-prefix.ts';
import type { MessageDecoder } from '../call.ts';
import { CHUNK_MESSAGES_MAX, MessageAssembler } from './message-assembler.ts';

/** The call that the requests belong to. */
export interface IntakeCall {
  /** Whether the call has ended. Then arriving data is dropped. */
  readonly ended: boolean;
  /** Ends the call with this error. */
  refuse(error: StoreError<'OVERLOADED'>): void;
  /** Assembles the messages of the call with `decoder` from now on. */
  decodeWith(decoder: MessageDecoder): void;
  /** See `HeldRequests.mayOverdraw`. */
  mayOverdraw?(bytes: number, undelivered: number): boolean;
}

/** The account for requests. */
export type IntakeBudget = Pick<ByteBudget, 'limit' | 'waiting' | 'take' | 'charge' | 'wait' | 'release'>;

export interface RequestIntakeOptions {
  readonly budget: IntakeBudget;
  readonly clock: Clock;
  /** The library rejects larger messages itself. */
  readonly messageBytesMax: number;
}

/** The maximum expansion of DEFLATE is 1,032 to 1. */
const EXPANSION_MAX = 1_032;
/**
 * A message is in memory twice: first as chunks and as the complete message, later decoded and
 * encoded again.
 */
export const COPIES = 2;
const SWEEP_MILLIS = 1_000;
/** How long a request may wait for memory, in milliseconds. */
const WAIT_MILLIS = 10_000;
/**
 * While others wait, a message that receives less than this in {@link SLOW_SWEEPS} sweeps is
 * rejected.
 */
const SLOW_BYTES = 128 * 1024;
const SLOW_SWEEPS = 2;

const CALL = Symbol('the call of a stream');
/** Set once messages of the stream are assembled by {@link MessageAssembler}. */
const ASSEMBLED = Symbol('whether a stream has an assembler');
type FollowedStream = ServerHttp2Stream & { [CALL]?: IntakeCall; [ASSEMBLED]?: true };

/** The messages of one stream that are incomplete, compressed or not yet delivered to the call. */
interface Arrival {
  readonly header: Buffer;
  headerBytes: number;
  /** Bytes of the current message that have not arrived yet. */
  missing: number;
  /**
   * Bytes taken from the budget: `reserved` for the current message, `whole` for complete messages
   * that were not delivered yet.
   */
  reserved: number;
  whole: number;
  /** Set while the message waits for memory. */
  waiting: { readonly since: number; readonly bytes: number; readonly cancel: () => void } | null;
  /** Bytes that have arrived since the last check of the speed, and the sweeps since then. */
  recentBytes: number;
  sweeps: number;
}

export class RequestIntake {
  readonly #budget: IntakeBudget;
  readonly #clock: Clock;
  readonly #messageBytesMax: number;
  readonly #arrivals = new Map<FollowedStream, Arrival>();
  readonly #listener: (this: FollowedStream, chunk: Buffer) => void;
  #cancelSweep: CancelTimer | null = null;

  constructor({ budget, clock, messageBytesMax }: RequestIntakeOptions) {
    this.#budget = budget;
    this.#clock = clock;
    this.#messageBytesMax = messageBytesMax;
    const arrived = this.#arrived.bind(this);
    this.#listener = function (chunk) {
      arrived(this, chunk);
    };
  }

  /** Counts all data of the stream. To be called before anything is read from it. */
  follow(stream: ServerHttp2Stream, call: IntakeCall): void {
    (stream as FollowedStream)[CALL] = call;
    // Runs before the library's own listener, which may inflate a message at once.
    stream.prependListener('data', this.#listener);
  }

  /**
   * Records that the call has received the complete messages. From now on, the call counts their
   * memory.
   */
  delivered(stream: ServerHttp2Stream): void {
    if (this.#arrivals.size === 0) return;
    const arrival = this.#arrivals.get(stream);
    if (arrival === undefined) return;
    this.#budget.release(arrival.whole);
    arrival.whole = 0;
    this.#forgetIfIdle(stream, arrival);
  }

  /** Records that a request waits for memory in another thread. Slow ones here must give way. */
  contended(): void {
    this.#cancelSweep ??= this.#sweepLater();
  }

  /** Whether a message of the stream waits for memory. */
  holdsBack(stream: ServerHttp2Stream): boolean {
    return (this.#arrivals.get(stream)?.waiting ?? null) !== null;
  }

  /**
   * Records that the call has ended and its status was sent. A client that is still sending a
   * message is told to stop.
   */
  ended(stream: ServerHttp2Stream): void {
    if (this.#arrivals.size > 0 && this.#arrivals.has(stream)) this.#stop(stream);
  }

  #arrived(stream: FollowedStream, chunk: Buffer): void {
    const arrival = this.#arrivals.size === 0 ? undefined : this.#arrivals.get(stream);
    if (arrival === undefined && hasWholeMessages(chunk)) return;
    const call = stream[CALL];
    if (call === undefined || call.ended) return;
    this.#count(stream, call, arrival ?? this.#begin(stream, call), chunk);
  }

  #begin(stream: FollowedStream, call: IntakeCall): Arrival {
    const arrival: Arrival = {
      header: Buffer.alloc(PREFIX_BYTES),
      headerBytes: 0,
      missing: 0,
      reserved: 0,
      whole: 0,
      waiting: null,
      recentBytes: 0,
      sweeps: 0,
    };
    this.#arrivals.set(stream, arrival);
    // A session begins an arrival for each chunk that ends within a message.
    if (stream[ASSEMBLED] === true) return arrival;
    stream[ASSEMBLED] = true;
    // The library's decoder is between messages: it gets this chunk only after this listener.
    const assembler = new MessageAssembler(this.#messageBytesMax);
    call.decodeWith(assembler);
    stream.once('close', () => {
      assembler.discard();
      this.#forget(stream);
    });
    return arrival;
  }

  #count(stream: FollowedStream, call: IntakeCall, arrival: Arrival, chunk: Buffer): void {
    arrival.recentBytes += chunk.length;
    for (let at = 0, messages = 0; at < chunk.length; messages++) {
      if (messages === CHUNK_MESSAGES_MAX) {
        // The library resumes the stream when the call has taken these.
        stream.pause().unshift(chunk.subarray(at));
        break;
      }
      if (arrival.headerBytes < PREFIX_BYTES) {
        const copied = chunk.copy(arrival.header, arrival.headerBytes, at);
        arrival.headerBytes += copied;
        at += copied;
        if (arrival.headerBytes < PREFIX_BYTES) return;
        arrival.missing = arrival.header.readUInt32BE(1);
        // The library rejects the message when it sees this chunk.
        if (arrival.missing > this.#messageBytesMax) return;
        if (!this.#admit(stream, call, arrival, chunk.length - at)) return;
      }
      const here = Math.min(arrival.missing, chunk.length - at);
      arrival.missing -= here;
      at += here;
      if (arrival.missing === 0) this.#completed(arrival);
    }
    if (arrival.waiting !== null) stream.pause();
    this.#forgetIfIdle(stream, arrival);
  }

  /**
   * Reserves memory for the message whose header has arrived, or makes it wait. Returns false when
   * the message was rejected.
   */
  #admit(stream: FollowedStream, call: IntakeCall, arrival: Arrival, present: number): boolean {
    const length = arrival.missing;
    const compressed = arrival.header[0] !== 0;
    const whole = length <= present;
    if (whole && !compressed) return true;
    const inflated = compressed ? Math.min(this.#messageBytesMax, length * EXPANSION_MAX) : length;
    const bytes = COPIES * inflated + (compressed ? length : 0);
    if (this.#budget.take(bytes) || this.#overdraw(call, arrival, bytes)) {
      arrival.reserved = bytes;
      return true;
    }
    if (whole) {
      // The library inflates a message as soon as it is complete, so it cannot wait.
      this.#refuse(stream, call, 'this request needs some of that memory to be decompressed');
      return false;
    }
    const cancel = this.#budget.wait(bytes, () => {
      resume(stream, arrival, bytes);
    });
    arrival.waiting = { since: this.#clock.monotonicMillis(), bytes, cancel };
    this.#cancelSweep ??= this.#sweepLater();
    return true;
  }

  #overdraw(call: IntakeCall, { whole }: Arrival, bytes: number): boolean {
    if (call.mayOverdraw?.(bytes, whole) !== true) return false;
    this.#budget.charge(bytes);
    return true;
  }

  #completed(arrival: Arrival): void {
    arrival.headerBytes = 0;
    if (arrival.waiting !== null) {
      // The rest of the message arrived before the pause took effect.
      arrival.waiting.cancel();
      arrival.reserved = arrival.waiting.bytes;
      this.#budget.charge(arrival.reserved);
      arrival.waiting = null;
    }
    arrival.whole += arrival.reserved;
    arrival.reserved = 0;
  }

  #refuse(stream: FollowedStream, call: IntakeCall, why: string, isOwn = false): void {
    const { limit } = this.#budget;
    const message = `the memory for requests (${limit} bytes) is full and ${why}; nothing was done, try again later`;
    call.refuse(new StoreError('OVERLOADED', message, { queue: 'memory for requests, in bytes', limit, isOwn }));
    this.#stop(stream);
  }

  /** Tells the client to stop sending on this stream, after it has received the call's status. */
  #stop(stream: FollowedStream): void {
    this.#forget(stream);
    const close = (): void => {
      stream.close(constants.NGHTTP2_NO_ERROR);
    };
    if (stream.writableFinished || stream.destroyed) close();
    else stream.once('finish', close);
  }

  #forgetIfIdle(stream: FollowedStream, { headerBytes, whole }: Arrival): void {
    if (headerBytes === 0 && whole === 0) this.#arrivals.delete(stream);
  }

  #forget(stream: FollowedStream): void {
    const arrival = this.#arrivals.get(stream);
    if (arrival === undefined) return;
    this.#arrivals.delete(stream);
    arrival.waiting?.cancel();
    this.#budget.release(arrival.reserved + arrival.whole);
  }

  /** Schedules the sweep that runs while requests wait for memory. */
  #sweepLater(): CancelTimer {
    return this.#clock.setTimer(SWEEP_MILLIS, () => {
      const now = this.#clock.monotonicMillis();
      for (const [stream, arrival] of [...this.#arrivals]) this.#check(stream, arrival, now);
      this.#cancelSweep = this.#budget.waiting > 0 ? this.#sweepLater() : null;
    });
  }

  /**
   * Rejects a request that has waited too long, and one that holds memory but arrives too slowly
   * while others wait.
   */
  #check(stream: FollowedStream, arrival: Arrival, now: number): void {
    const call = stream[CALL];
    if (call === undefined) return;
    if (arrival.waiting !== null) {
      const { since, bytes, cancel } = arrival.waiting;
      if (this.#overdraw(call, arrival, bytes)) {
        cancel();
        resume(stream, arrival, bytes);
      } else if (now - since >= WAIT_MILLIS) {
        this.#refuse(stream, call, `this request has waited ${describeDuration(WAIT_MILLIS)} for free memory`);
      }
      return;
    }
    if (arrival.reserved === 0) return;
    arrival.sweeps += 1;
    if (arrival.sweeps < SLOW_SWEEPS) return;
    if (arrival.recentBytes < SLOW_BYTES) this.#refuse(stream, call, 'this request arrives too slowly', true);
    else arrival.recentBytes = arrival.sweeps = 0;
  }
}

/** Ends the wait of a message that has got its memory. */
function resume(stream: FollowedStream, arrival: Arrival, bytes: number): void {
  arrival.waiting = null;
  arrival.reserved = bytes;
  arrival.recentBytes = arrival.sweeps = 0;
  stream.resume();
}

/** Whether the chunk is a few complete, uncompressed messages, which is the common case. */
function hasWholeMessages(chunk: Buffer): boolean {
  let at = 0;
  for (let count = 0; count < CHUNK_MESSAGES_MAX && at + PREFIX_BYTES <= chunk.length && chunk[at] === 0; count++) {
    at += PREFIX_BYTES + chunk.readUInt32BE(at + 1);
  }
  return at === chunk.length;
}
