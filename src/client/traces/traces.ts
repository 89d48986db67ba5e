/**
 * The spans of a client, by OpenTelemetry's conventions for messaging. Names contain no stream,
 * because there are too many. The stream is in `messaging.destination.name`, and the code of an
 * error in `error.type`. A `process` span is a child of the span that appended its event, and also
 * links to that span.
 *
 * Invariant: without OpenTelemetry, each method does one look-up and allocates nothing.
 */
import { StreamNotFoundError } from '../errors.ts';
import { addContext, carrierIn } from './event-context.ts';
import type { EncodedPart, GivenPart } from './event-context.ts';
import { findOpenTelemetry, KIND, TraceSpan } from './open-telemetry.ts';
import type { Attributes, OpenTelemetry } from './open-telemetry.ts';

/** An event that was read, typed or not. */
export interface TracedEvent {
  readonly id: string;
  readonly type: string;
  readonly streamId: string;
  readonly position: number;
  readonly metadata: unknown;
}

/** The span of an append with all its retries. */
export interface AppendSpan {
  /** Adds the span's context to the encoded events. */
  stamp(parts: readonly EncodedPart[], given: readonly GivenPart[]): void;
  /** Ends the span when `result` settles, and settles like it. */
  endWith<T>(result: Promise<T>): Promise<T>;
}

const COUNT = 'messaging.batch.message_count';

/** Each method makes a span only if the application uses OpenTelemetry at that moment. */
export class Traces {
  readonly #isOn: boolean;
  /** The spans of the events that loops are handling, by position: typed events are copies. */
  readonly #iterated = new Map<number, TraceSpan>();

  constructor(isOn: boolean) {
    this.#isOn = isOn;
  }

  /** Returns null if there is no span. */
  startAppend(name: 'append' | 'transaction', streamId?: string): AppendSpan | null {
    const api = this.#api();
    if (api === null) return null;
    const span = new TraceSpan(api, name, KIND.producer, messaging(name, 'send', streamId));
    return {
      stamp: (parts, given) => {
        span.set({ [COUNT]: parts.reduce((count, { events }) => count + events.length, 0) });
        addContext(parts, given, span.carrier());
      },
      endWith: (result) => runIn(span, () => result),
    };
  }

  /**
   * Returns the same batches, in a span from the first request for one until the iteration ends.
   */
  read<B extends readonly unknown[]>(
    batches: AsyncGenerator<B, void, undefined>,
    streamId?: string,
  ): AsyncGenerator<B, void, undefined> {
    const api = this.#api();
    return api === null ? batches : tracedRead(api, batches, streamId);
  }

  /** Runs the handler of an event in an active span, which continues the producer's trace. */
  handle<T>(event: TracedEvent, handler: () => T | Promise<T>, group?: string): T | Promise<T> {
    const span = this.#startProcess(event, group);
    return span === null ? handler() : runIn(span, handler);
  }

  /**
   * Starts the span of an event that is yielded to a loop, and returns the function that ends it.
   * A generator cannot make it active in the loop's body; {@link continue} does.
   */
  startIteration(event: TracedEvent, group?: string): (() => void) | null {
    const span = this.#startProcess(event, group);
    if (span === null) return null;
    this.#iterated.set(event.position, span);
    return () => {
      if (this.#iterated.get(event.position) === span) this.#iterated.delete(event.position);
      span.end();
    };
  }

  /** Like {@link handle}, but uses the span of {@link startIteration} while that is open. */
  continue<T>(event: TracedEvent, handler: () => T | Promise<T>): T | Promise<T> {
    return this.#iterated.get(event.position)?.within(handler) ?? this.handle(event, handler);
  }

  /** Runs work of several calls, such as a command, in an active span. */
  around<T>(name: string, attributes: Attributes, work: () => Promise<T>): Promise<T> {
    const api = this.#api();
    return api === null ? work() : runIn(new TraceSpan(api, name, KIND.internal, attributes), work);
  }

  #startProcess(event: TracedEvent, group: string | undefined): TraceSpan | null {
    const api = this.#api();
    if (api === null) return null;
    const attributes = {
      ...messaging('process', 'process', event.streamId),
      'messaging.consumer.group.name': group,
      'messaging.message.id': event.id,
      'graveyar.event.type': event.type,
      'graveyar.event.position': event.position,
    };
    return new TraceSpan(api, 'process', KIND.consumer, attributes, carrierIn(event.metadata));
  }

  #api(): OpenTelemetry | null {
    return this.#isOn ? findOpenTelemetry() : null;
  }
}

function runIn<T>(span: TraceSpan, work: () => T | Promise<T>): Promise<T> {
  return span.within(work).finally(() => span.end());
}

async function* tracedRead<B extends readonly unknown[]>(
  api: OpenTelemetry,
  batches: AsyncGenerator<B, void, undefined>,
  streamId: string | undefined,
): AsyncGenerator<B, void, undefined> {
  const span = new TraceSpan(api, 'read', KIND.client, messaging('read', 'receive', streamId));
  let count = 0;
  try {
    for await (const batch of batches) {
      count += batch.length;
      yield batch;
    }
  } catch (error) {
    // Every new aggregate begins with a stream that does not exist.
    if (!(error instanceof StreamNotFoundError)) span.fail(error);
    throw error;
  } finally {
    span.set({ [COUNT]: count });
    span.end();
  }
}

function messaging(name: string, type: string, streamId: string | undefined): Attributes {
  return {
    'messaging.system': 'graveyar',
    'messaging.operation.name': name,
    'messaging.operation.type': type,
    'messaging.destination.name': streamId,
  };
}
