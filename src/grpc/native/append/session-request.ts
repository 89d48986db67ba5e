/**
 * An AppendSessionRequest message, with one append or a list of them. The appends are read one by
 * one, so that the session begins no more of them than it has room for, however long the list is.
 * Knows the field numbers of AppendSessionRequest (event_store.proto); a test checks that it agrees
 * with the generated code.
 */
import type { Append, StreamAppend } from '../../../domain/append.ts';
import { StoreError } from '../../../domain/errors.ts';
import { validateStreamAppend } from '../../../domain/validate/validate-append.ts';
import { countText, invalidArgument } from '../../../domain/validate/validate-text.ts';
import { readVarint, varintEnd } from '../../../lib/varint.ts';
import { LIST } from '../../../wire/lists/requests.ts';
import { asBuffer, invalidRequest, RequestReader, skip } from '../../../wire/request-reader.ts';
import { readAppendTransaction, readStreamAppend } from './append-request.ts';
import type { AppendRequest } from './append-request.ts';
import { isCanonicalItem, isChecked } from './canonical/checked-messages.ts';
import { readCanonicalAppend } from './canonical/read-append.ts';
import { EVENT_PATHS, LARGE_REQUEST_BYTES, NOTHING_PREPARED, prepareEvents } from './prepared-events.ts';
import type { PreparedEvents } from './prepared-events.ts';

/** One append of a session: its correlation id, and the append or the error in it. */
export interface SessionAppend {
  readonly correlationId: number;
  /** Validated. */
  readonly append: AppendRequest | Error;
  readonly isTransaction: boolean;
}

const { correlationId: CORRELATION_ID, request: APPEND, items: APPENDS, otherRequest: TRANSACTION } = LIST;

export class SessionRequest {
  /** Whether the message is a list, even if of one append. */
  readonly isList: boolean;
  readonly #message: Buffer;
  /** Whether a worker has found all its appends canonical. */
  readonly #isChecked: boolean;
  readonly #reader: RequestReader;
  readonly #prefix: string;
  /** Offset after the current append, which begins at the position of the reader. */
  #end = 0;
  #begun = false;

  /**
   * `prefix` precedes the paths of fields in errors. Throws INVALID_ARGUMENT when the message
   * cannot be decoded, like the other methods.
   */
  constructor(message: Uint8Array, prefix: string) {
    this.#message = asBuffer(message);
    this.#isChecked = isChecked(message);
    this.#prefix = prefix;
    this.#reader = new RequestReader(message);
    this.isList = this.#decode(() => this.#nextField() === APPENDS);
    this.#reader.pos = 0;
  }

  /** Moves to the next append. False after the last one. */
  next(): boolean {
    const reader = this.#reader;
    if (!this.isList) {
      // The message itself has the fields of its one append.
      const isFirst = !this.#begun;
      this.#begun = true;
      this.#end = reader.len;
      return isFirst;
    }
    return this.#decode(() => {
      const tag = this.#nextField();
      if (tag === null) return false;
      if (tag !== APPENDS) throw mixed();
      this.#end = reader.nestedEnd(reader.len);
      return true;
    });
  }

  /** Whether the current append should be read with {@link readLarge}. */
  get isLarge(): boolean {
    return this.#end - this.#reader.pos >= LARGE_REQUEST_BYTES;
  }

  /** The current append. An append that breaks a rule is returned as an error. */
  read(): SessionAppend {
    return this.#readIfCanonical() ?? this.#read(this.#reader, this.#end, NOTHING_PREPARED);
  }

  /** Like {@link read}, for a large request. It does not block the event loop. */
  async readLarge(): Promise<SessionAppend> {
    const canonical = this.#readIfCanonical();
    if (canonical !== null) return canonical;
    const bytes = this.#message.subarray(this.#reader.pos, this.#end);
    const prepared = await prepareEvents(bytes, EVENT_PATHS.session);
    this.#reader.pos = this.#end;
    return this.#read(new RequestReader(bytes), bytes.length, prepared);
  }

  #readIfCanonical(): SessionAppend | null {
    const message = this.#message;
    const start = this.#reader.pos;
    const end = this.#end;
    if (!this.#isChecked && !isCanonicalItem(message, start, end)) return null;
    this.#reader.pos = end;
    const hasId = message[start] === CORRELATION_ID;
    const appendAt = varintEnd(message, (hasId ? varintEnd(message, start + 1) : start) + 1);
    return {
      correlationId: hasId ? readVarint(message, start + 1) : 0,
      append: readCanonicalAppend(message, appendAt, end),
      isTransaction: false,
    };
  }

  /** Skips unknown fields. Returns the tag of the next known one; null at the end. */
  #nextField(): number | null {
    const reader = this.#reader;
    while (reader.pos < reader.len) {
      const tag = reader.uint32();
      if (tag === CORRELATION_ID || tag === APPEND || tag === APPENDS) return tag;
      skip(reader, tag);
    }
    return null;
  }

  #read(reader: RequestReader, end: number, prepared: PreparedEvents): SessionAppend {
    return this.#decode(() => {
      let correlationId = 0;
      let append: StreamAppend | Error | null = null;
      let transaction: Uint8Array | null = null;
      while (reader.pos < end) {
        const tag = reader.uint32();
        if (tag === CORRELATION_ID) correlationId = reader.safeInteger();
        else if (tag === APPEND) append = this.#readAppend(reader, reader.nestedEnd(end), prepared);
        else if (tag === TRANSACTION && this.isList) transaction = reader.bytes();
        else if (tag === APPENDS && !this.isList) throw mixed();
        else skip(reader, tag);
      }
      reader.expectEnd(end);
      if (transaction !== null) {
        return { correlationId, append: readTransaction(transaction, append !== null), isTransaction: true };
      }
      append ??= invalidArgument('append', 'must be set');
      const validated = append instanceof Error ? append : this.#validated(append, prepared);
      return { correlationId, append: validated, isTransaction: false };
    });
  }

  #readAppend(reader: RequestReader, end: number, prepared: PreparedEvents): StreamAppend | Error {
    try {
      return readStreamAppend(reader, end, this.#prefix, prepared);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      reader.pos = end;
      return error;
    }
  }

  #validated(append: StreamAppend, { checked }: PreparedEvents): Append | Error {
    try {
      return { streams: [validateStreamAppend(append, this.#prefix, checked)], condition: null };
    } catch (error) {
      return error as Error;
    }
  }

  #decode<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      throw invalidRequest(error);
    }
  }
}

/** A large transaction would hold up the event loop, and gains nothing from sharing a call. */
function readTransaction(message: Uint8Array, hasAppend: boolean): AppendRequest | Error {
  if (hasAppend) return invalidArgument('transaction', 'is set together with append', 'only one of them');
  if (message.length >= LARGE_REQUEST_BYTES) {
    const limit = `${countText(LARGE_REQUEST_BYTES - 1)} bytes in an append session; send a larger transaction with AppendTransaction`;
    return invalidArgument('transaction', `has ${countText(message.length)} bytes`, limit);
  }
  try {
    return readAppendTransaction(message);
  } catch (error) {
    return error as Error;
  }
}

function mixed(): Error {
  return invalidArgument('appends', 'is set together with append', 'only one of them');
}
