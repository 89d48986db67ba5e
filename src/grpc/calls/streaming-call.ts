/**
 * Calls with one request and a stream of responses. At most one response is being sent while the
 * next one is produced, so a slow client uses bounded memory.
 */
import { notServing } from '../../domain/errors.ts';
import type { Filter } from '../../domain/query/filter.ts';
import { fieldsOf } from '../../domain/query/query.ts';
import type { Search, SearchCondition } from '../../domain/query/search.ts';
import type { CallContext } from './call-context.ts';
import { ServerCall } from './server-call.ts';
import type { ServedCall } from './identified-call.ts';
import type { Call } from './call.ts';

/**
 * A type or tag of a compiled query takes as much memory as a message of this length. So do four
 * characters of the key of a field.
 */
const QUERY_WORD_BYTES = 100;

/** A method with a stream of responses. */
export interface StreamingMethod<Request, Message> {
  /** Decodes and validates. Throws StoreError. */
  readonly read: (message: Uint8Array) => Request;
  /**
   * Produces a message when the call asks for it. Rejects with the signal's reason when it is
   * aborted.
   */
  readonly run: (request: Request, signal: AbortSignal, call: ServedCall) => AsyncIterable<Message>;
  /** The filter of a request, which the call keeps. Omit it if requests have no filter. */
  readonly filter?: (request: Request) => Filter | Search | null;
  readonly encode: (message: Message) => Uint8Array;
  /** Whether `encode` adds the gRPC prefix, which saves a copy. Default: false. */
  readonly framed?: boolean;
  /** Whether the stream has no end of its own. The server then ends the call when it stops. */
  readonly endless: boolean;
}

/** One call of a streaming method. */
export class StreamingCall<Request, Message> extends ServerCall {
  readonly #definition: StreamingMethod<Request, Message>;

  constructor(base: Call, context: CallContext, method: string, definition: StreamingMethod<Request, Message>) {
    super(base, context, method, context.clock.monotonicMillis());
    this.#definition = definition;
    context.add(this);
  }

  onReceiveMessage(message: Uint8Array): void {
    this.requests.hold(message);
    try {
      const request = this.#definition.read(message);
      this.#count(this.#definition.filter?.(request) ?? null);
      this.requests.keep(message, !this.#definition.endless);
      void this.#pump(request);
    } catch (error) {
      this.fail(error);
    }
  }

  onReceiveHalfClose(): void {
    this.failWithoutRequest();
  }

  drain(): void {
    if (!this.#definition.endless) return;
    this.fail(notServing('the server is stopping'));
  }

  #count(filter: Search | SearchCondition | null): void {
    if (filter?.kind === 'search') for (const condition of filter.conditions) this.#count(condition);
    if (filter?.kind !== 'query') return;
    const words = filter.query.items.reduce((sum, { types, tags }) => sum + types.length + tags.length, 0);
    const keys = filter.query.items.flatMap(fieldsOf).flatMap(({ key }) => key);
    this.requests.collectDecoded((words + Math.ceil(keys.join('').length / 4)) * QUERY_WORD_BYTES);
    this.requests.checkMemory();
  }

  /** Never rejects. */
  async #pump(request: Request): Promise<void> {
    try {
      const { run, encode, framed } = this.#definition;
      await this.sendAll(run(request, this.signal, this), encode, framed);
    } catch (error) {
      this.fail(error);
    }
  }
}
