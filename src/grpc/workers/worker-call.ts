/**
 * One call in a worker. It passes the events of grpc-js to the main thread, and does what the main
 * thread says. It also validates canonical appends. Its counterpart is `relayed-call.ts`.
 *
 * Invariant: after the main thread has asked for a message, the worker reads at most
 * {@link READ_AHEAD_BYTES} and one message more.
 */
import type { OutgoingHttpHeaders, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { Metadata } from '@grpc/grpc-js';
import type { status as Code } from '@grpc/grpc-js';
import type { StoreError } from '../../domain/errors.ts';
import { isCallerGone, isKeptOpen } from '../calls/call-stream.ts';
import type { MessageDecoder, MethodShape } from '../calls/call.ts';
import type { LibraryCall } from '../grpc-js/library-call.ts';
import { MESSAGE_CHECKS } from '../native/append/canonical/checked-messages.ts';
import type { MessageCheck } from '../native/append/canonical/checked-messages.ts';
import type { IntakeCall, RequestIntake } from '../calls/limits/request-intake.ts';
import { MOVED_BYTES, surrender } from './link.ts';
import type { WorkerLink } from './link.ts';
import type { ToMain } from './protocol.ts';
import type { BorrowedBudget } from './shared-budget.ts';

/** Without reading ahead, a session would get one message for each turn of the main thread. */
const READ_AHEAD_BYTES = 64 * 1024;
/** The fixed cost of a message, as an equivalent number of bytes. */
const MESSAGE_BYTES = 1024;

const DROP_ALL: MessageDecoder = { write: () => [] };

/** What the calls of a worker share. */
export interface WorkerParts {
  readonly main: WorkerLink<ToMain>;
  readonly intake: RequestIntake;
  readonly budget: BorrowedBudget;
}

export class WorkerCall implements IntakeCall {
  readonly stream: ServerHttp2Stream;
  ended = false;
  readonly #id: number;
  readonly #base: LibraryCall;
  readonly #parts: WorkerParts;
  readonly #hasManyRequests: boolean;
  readonly #check: MessageCheck | undefined;
  /** How many more bytes may be read. */
  #credit = 0;
  #isHeldBack = false;
  #isAnswered = false;

  constructor(id: number, base: LibraryCall, method: MethodShape, parts: WorkerParts) {
    this.#id = id;
    this.#base = base;
    this.#parts = parts;
    this.#hasManyRequests = method.requestStream;
    this.#check = MESSAGE_CHECKS.get(method.path);
    this.stream = base.stream;
    parts.intake.follow(this.stream, this);
    if (!method.requestStream) return;
    const compare = (): void => {
      if (parts.intake.holdsBack(this.stream) === this.#isHeldBack) return;
      this.#isHeldBack = !this.#isHeldBack;
      parts.main.call('heldBack', id, this.#isHeldBack);
    };
    this.stream.on('data', compare).on('resume', compare);
  }

  /** The main thread asks for messages. */
  read(): void {
    this.#credit = this.#hasManyRequests ? READ_AHEAD_BYTES : 1;
    this.#base.startRead();
  }

  onReceiveMessage(message: Uint8Array): void {
    if (this.ended) return;
    this.#credit -= MESSAGE_BYTES + message.length;
    const { main, intake, budget } = this.#parts;
    const taken = budget.withhold(() => intake.delivered(this.stream));
    const isChecked = this.#check?.(message) ?? false;
    main.call('message', this.#id, surrender(message), this.#credit <= 0, taken, isChecked);
    if (this.#credit > 0) this.#base.startRead();
  }

  onReceiveHalfClose(): void {
    // The library also reports a half-close when the caller has gone away in mid-request.
    if (!this.ended && !isCallerGone(this.stream)) this.#parts.main.call('halfClose', this.#id);
  }

  onCancel(): void {
    this.#end();
    if (!this.stream.destroyed) this.report('finished', this.#id, isKeptOpen(this.stream));
  }

  /**
   * The main thread sends the status. Until then, the library must not assemble or inflate
   * anything.
   */
  refuse(error: StoreError<'OVERLOADED'>): void {
    this.ended = true;
    this.decodeWith(DROP_ALL);
    this.#parts.main.call('overloaded', this.#id, error.message, error.details);
  }

  decodeWith(decoder: MessageDecoder): void {
    this.#base.decodeWith(decoder);
  }

  /** Sends a response. Takes ownership of the bytes. */
  send(bytes: Uint8Array, isFramed: boolean): void {
    const flushed = (): void => {
      this.report('flushed', this.#id);
    };
    if (isFramed) {
      this.#base.sendFramed(bytes, flushed);
      return;
    }
    this.#base.sendMessage(bytes, flushed);
    // The library has made a copy. No account covers this one, so it is freed at once.
    if (bytes.length >= MOVED_BYTES) (bytes.buffer as ArrayBuffer).transfer(0);
  }

  sendStatus(code: Code, details: string, trailers: OutgoingHttpHeaders | null): void {
    const metadata = trailers === null ? null : Metadata.fromHttp2Headers(trailers as IncomingHttpHeaders);
    this.#isAnswered = true;
    this.#base.sendStatus({ code, details, metadata });
    this.#end();
  }

  /** Tells the main thread. Once it has sent the status, this can wait for the next batch. */
  report<Name extends 'flushed' | 'finished' | 'closed'>(name: Name, ...values: Parameters<ToMain[Name]>): void {
    if (this.#isAnswered) this.#parts.main.note(name, ...values);
    else this.#parts.main.call(name, ...values);
  }

  #end(): void {
    this.ended = true;
    this.#parts.intake.ended(this.stream);
  }
}
