/**
 * Finds the OpenTelemetry of the application without importing it. Every copy of
 * `@opentelemetry/api` 1.x finds the registered SDK and the active span under the two symbols
 * below, so that different versions work together. This file does the same, and declares the
 * little that it uses.
 */

const REGISTRY = Symbol.for('opentelemetry.js.api.1');
const ACTIVE_SPAN = Symbol.for('OpenTelemetry Context Key SPAN');

/** Values of `SpanKind`. */
export const KIND = { internal: 0, client: 2, producer: 3, consumer: 4 } as const;
const STATUS_ERROR = 2;

export type Attributes = Readonly<Record<string, string | number | undefined>>;

/** The fields in which a propagator writes a context, such as `traceparent`. */
export type Carrier = Record<string, unknown>;

interface Context {
  getValue(key: symbol): unknown;
  setValue(key: symbol, value: unknown): Context;
  deleteValue(key: symbol): Context;
}

interface ApiSpan {
  spanContext(): object;
  setAttributes(attributes: Attributes): unknown;
  setStatus(status: { code: number; message: string }): unknown;
  end(): void;
}

/** What an application has registered. */
export interface OpenTelemetry {
  readonly trace: {
    getTracer(name: string): { startSpan(name: string, options: object, parent?: Context): ApiSpan };
  };
  readonly context?: { active(): Context; with<T>(context: Context, run: () => T): T };
  readonly propagation?: {
    inject(context: Context, carrier: Carrier, setter: typeof ACCESS): void;
    extract(context: Context, carrier: Carrier, getter: typeof ACCESS): Context;
  };
}

/** Leaves out baggage: it may be personal data, and events are kept for good. */
const ACCESS = {
  keys: (carrier: Carrier): string[] => Object.keys(carrier),
  get: (carrier: Carrier, key: string): unknown =>
    typeof carrier[key] === 'string' && !isBaggage(key) ? carrier[key] : undefined,
  set: (carrier: Carrier, key: string, value: string): void => {
    if (!isBaggage(key)) carrier[key] = value;
  },
};

const isBaggage = (key: string): boolean => /baggage|^uberctx-/iu.test(key);

/**
 * Returns the application's OpenTelemetry, or null until the application registers a tracer
 * provider.
 */
export function findOpenTelemetry(): OpenTelemetry | null {
  const found = (globalThis as Record<symbol, Partial<OpenTelemetry> | undefined>)[REGISTRY];
  return found?.trace === undefined ? null : (found as OpenTelemetry);
}

/** A span that has started. */
export class TraceSpan {
  readonly #api: OpenTelemetry;
  readonly #span: ApiSpan;
  /** Undefined means that the application has no context manager. */
  readonly #context: Context | undefined;

  /**
   * If `from` carries a span, that span becomes the parent and a link. Otherwise the active span is
   * the parent.
   */
  constructor(api: OpenTelemetry, name: string, kind: number, attributes: Attributes, from: Carrier | null = null) {
    const active = api.context?.active();
    const sent = active && from && api.propagation?.extract(active.deleteValue(ACTIVE_SPAN), from, ACCESS);
    const producer = sent?.getValue(ACTIVE_SPAN) as ApiSpan | undefined;
    const parent = producer === undefined ? active : active?.setValue(ACTIVE_SPAN, producer);
    const links = producer === undefined ? [] : [{ context: producer.spanContext() }];
    this.#api = api;
    this.#span = api.trace.getTracer('graveyar-client').startSpan(name, { kind, attributes, links }, parent);
    this.#context = parent?.setValue(ACTIVE_SPAN, this.#span);
  }

  /**
   * Returns the span's context in the format of the application's propagator. The result is empty
   * if there is no context.
   */
  carrier(): Carrier {
    const carrier = {};
    if (this.#context !== undefined) this.#api.propagation?.inject(this.#context, carrier, ACCESS);
    return carrier;
  }

  /** Calls `run` with this span as the active one. Marks the span as failed if that fails. */
  async within<T>(run: () => T | Promise<T>): Promise<T> {
    const manager = this.#api.context;
    try {
      return await (manager === undefined || this.#context === undefined ? run() : manager.with(this.#context, run));
    } catch (error) {
      this.fail(error);
      throw error;
    }
  }

  set(attributes: Attributes): void {
    this.#span.setAttributes(attributes);
  }

  fail(error: unknown): void {
    const { code, name, message } = (error ?? {}) as Partial<Record<string, unknown>>;
    const [type = '_OTHER'] = [code, name].filter((one) => typeof one === 'string');
    this.set({ 'error.type': type });
    this.#span.setStatus({ code: STATUS_ERROR, message: typeof message === 'string' ? message : '' });
  }

  end(): void {
    this.#span.end();
  }
}
