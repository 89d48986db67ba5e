/**
 * LoadUnordered: many short reads on one call. A load that fails does not end the call. A message
 * that cannot be decoded ends it at once.
 *
 * Invariants: a message is read only while fewer than {@link LOADS_MAX} loads wait for their answer
 * to be accepted by the transport, and answers that wait have at most {@link UNSENT_BYTES_MAX} of
 * events. After a half-close, the remaining loads are still answered.
 */
import { notServing } from '../../domain/errors.ts';
import type { StoreError } from '../../domain/errors.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { oncePerTurn } from '../../lib/clock.ts';
import { freeIfOwn } from '../../lib/free-buffer.ts';
import type { CallerPipeline } from '../../pipeline/event-pipeline.ts';
import { contentBytes, encodeLoadAnswers, failedAnswer, loadedAnswer } from '../../wire/lists/loads.ts';
import type { EncodedAnswer } from '../../wire/lists/loads.ts';
import { LIST_ITEMS_MAX } from '../../wire/lists/requests.ts';
import { asBuffer } from '../../wire/request-reader.ts';
import type { CallContext } from '../calls/call-context.ts';
import type { Call } from '../calls/call.ts';
import type { ServedCall } from '../calls/identified-call.ts';
import { RequestStreamCall } from '../calls/request-stream-call.ts';
import { readAllRequest, readLoads, readStreamRequest } from './read-request.ts';
import type { ListedLoad } from './read-request.ts';
import { storeField } from './store-identity.ts';

const LOADS_MAX = LIST_ITEMS_MAX;
/**
 * Beyond this, loads are sent to calls of their own, which wait for their client and for memory.
 */
export const UNSENT_BYTES_MAX = 8 * 1024 * 1024;
/** A message gets no further answer once it has this many bytes. */
const MESSAGE_BYTES = 64 * 1024;
const NO_EVENTS = new Uint8Array(0);

export class LoadCall extends RequestStreamCall {
  readonly #pipelineOf: (call: ServedCall) => CallerPipeline;
  /** The loads of a batch are answered in the same turn, and share a message. */
  readonly #sendSoon = oncePerTurn(() => {
    this.#sendAnswers();
  });
  #ready: EncodedAnswer[] = [];
  /** The events of ready answers that nothing else refers to. */
  readonly #own: Uint8Array[] = [];
  #readyBytes = 0;
  #unsentBytes = 0;
  /** Loads whose answers the transport has not accepted. */
  #inFlight = 0;
  #isReading = true;
  /**
   * This is set when no more messages are read. The call ends with `error` after the answers, or
   * with success if `error` is null.
   */
  #closing: { readonly error: StoreError | null } | null = null;

  constructor(base: Call, context: CallContext, method: string, pipelineOf: (call: ServedCall) => CallerPipeline) {
    super(base, context, method, context.clock.monotonicMillis());
    this.#pipelineOf = pipelineOf;
    context.add(this);
  }

  protected override begin(): void {
    // Tells the client that this server, and every proxy between them, can serve the call.
    this.send(NO_EVENTS, () => undefined);
    this.readOn();
  }

  onReceiveMessage(message: Uint8Array): void {
    // The loads copy what they need, and a message beyond the limit ends the call.
    this.requests.hold(message);
    this.#isReading = false;
    if (this.ended || this.#closing !== null) return;
    try {
      const loads = readLoads(message);
      const startedAt = this.context.clock.monotonicMillis();
      this.#inFlight += loads.length;
      for (const load of loads) void this.#load(load, startedAt);
      this.#advance();
    } catch (error) {
      this.fail(error);
    }
  }

  onReceiveHalfClose(): void {
    this.#close(null);
  }

  drain(): void {
    this.#close(notServing('the server is stopping'));
  }

  /** Never rejects. */
  async #load({ correlationId, stream, all }: ListedLoad, startedAt: number): Promise<void> {
    const { observer, clock } = this.context;
    let answer: EncodedAnswer;
    try {
      const pipeline = this.#pipelineOf(this);
      let loaded;
      if (stream !== null) {
        loaded = await pipeline.loadStream({ ...readStreamRequest(stream), mayBeLong: true }, this.signal);
      } else if (all !== null) {
        const read = readAllRequest(all);
        loaded = read.reportsPosition === true ? null : await pipeline.loadAll(read, this.signal);
      } else throw invalidArgument('read', 'has no field set', 'stream or all');
      const batch = loaded?.batch ?? null;
      answer = loadedAnswer(correlationId, batch === null ? [] : [batch.wire, storeField(pipeline.identity)]);
      if (batch?.isOwn === true) this.#own.push(batch.wire);
      const fits = loaded !== null && this.#unsentBytes + contentBytes(answer) <= UNSENT_BYTES_MAX;
      if (fits) observer.sharedLoadFinished(0, clock.monotonicMillis() - startedAt);
      else answer = loadedAnswer(correlationId, null);
    } catch (error) {
      if (this.ended) {
        this.fail(error);
        return;
      }
      const { code, message, status } = this.report(error);
      observer.sharedLoadFinished(code, clock.monotonicMillis() - startedAt);
      answer = failedAnswer(correlationId, { code, message, status: asBuffer(status) });
    }
    this.#ready.push(answer);
    this.#readyBytes += contentBytes(answer);
    this.#unsentBytes += contentBytes(answer);
    if (this.#readyBytes >= MESSAGE_BYTES) this.#sendAnswers();
    else this.#sendSoon();
  }

  #sendAnswers(): void {
    const count = this.#ready.length;
    const bytes = this.#readyBytes;
    if (count === 0) return;
    const message = encodeLoadAnswers(this.#ready);
    // Long answers leave so much garbage outside the heap that they would cause full collections.
    for (const wire of this.#own.splice(0)) freeIfOwn(wire);
    this.#ready = [];
    this.#readyBytes = 0;
    const sent = (): void => {
      this.#inFlight -= count;
      this.#unsentBytes -= bytes;
      this.#advance();
    };
    this.send(message, sent, true);
  }

  #close(error: StoreError | null): void {
    this.#closing ??= { error };
    this.#advance();
  }

  #advance(): void {
    if (this.ended) return;
    if (this.#closing === null) {
      if (this.#isReading || this.#inFlight >= LOADS_MAX) return;
      this.#isReading = true;
      this.readOn();
    } else if (this.#inFlight === 0) {
      if (this.#closing.error === null) this.succeed();
      else this.fail(this.#closing.error);
    }
  }
}
