/**
 * HTTP requests to the API server, with authentication and deadlines. The only file that uses
 * `@kubernetes/client-node`.
 *
 * A request ends with its response, its deadline or its signal; a stream also when it is idle for
 * too long. Its connection is closed then. Requests are not retried here.
 *
 * The library creates a connection pool for each request and never closes it. Instead, one pool
 * serves all requests, and is replaced after a connection failure (certificates may have changed)
 * or ten minutes.
 *
 * The library's generated calls are not used, because they take no deadline and turn timestamps
 * into objects.
 */
import type { DispatcherOptions, ResponseContext } from '@kubernetes/client-node';
import type { Clock } from '../../src/lib/clock.ts';
import { onAbort } from '../../src/lib/flow/abort.ts';
import { withDeadline } from '../../src/lib/flow/deadline.ts';
import { describeDuration } from '../../src/lib/text/quantities.ts';
import { ApiError, errorFromAnswer } from './api-error.ts';
import { createConfiguration, KubeConfig, RequestContext } from './client-library.ts';
import { readLines } from './line-reader.ts';

/** An HTTP request. */
export interface ApiRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  /** Sent as JSON. */
  readonly body?: unknown;
  /** Content type of the body; `application/json` by default. */
  readonly contentType?: string;
}

/** Limits of a request. */
export interface RequestLimits {
  readonly signal: AbortSignal;
  readonly deadlineMillis: number;
}

/** The longest time without data, including the wait for the response. */
export interface StreamLimits {
  readonly signal: AbortSignal;
  readonly inactivityMillis: number;
}

type Dispatcher = NonNullable<ReturnType<RequestContext['getDispatcher']>>;

const POOL_MILLIS = 10 * 60_000;
const transport = createConfiguration().httpApi;

/**
 * A configuration whose connections use HTTP/1.1, at the cost of a connection for each watch. A
 * request that misses its deadline then takes its dead connection with it, and Node's HTTP/2 client
 * can hang in a native loop. A kubeconfig without any TLS setting keeps the library's default.
 */
class Http1Config extends KubeConfig {
  override createDispatcherOptions(...args: Parameters<KubeConfig['createDispatcherOptions']>): DispatcherOptions {
    const options = super.createDispatcherOptions(...args);
    const http1: object = { allowH2: false };
    if (options.type === 'agent') return { ...options, connect: { ...options.connect, ...http1 } };
    return options.type === 'none' ? options : { ...options, requestTls: { ...options.requestTls, ...http1 } };
  }
}

/**
 * Reads a kubeconfig file, or with null the pod's service account, `KUBECONFIG` or
 * `~/.kube/config`.
 */
export function loadKubeConfig(path: string | null): KubeConfig {
  const config = new Http1Config();
  if (path !== null) config.loadFromFile(path);
  else if ((process.env['KUBERNETES_SERVICE_HOST'] ?? '') !== '') config.loadFromCluster();
  else config.loadFromDefault();
  if (config.getCurrentCluster() === null) throw new Error(`no current cluster in ${path ?? 'the kubeconfig'}`);
  return config;
}

/** Returns the namespace of the current context, or null if the context names none. */
export function namespaceOf(config: KubeConfig): string | null {
  return config.getContextObject(config.getCurrentContext())?.namespace ?? null;
}

/** Sends requests. Calls can run in parallel. */
export class ApiConnection {
  readonly #config: KubeConfig;
  readonly #clock: Clock;
  readonly #userAgent: string;
  readonly #onDate: ((date: string | undefined) => void) | undefined;
  #pool: { readonly dispatcher: Dispatcher; readonly since: number } | null = null;
  #closed = false;

  /** `onDate` gets the header `Date` of each response. */
  constructor(config: KubeConfig, clock: Clock, userAgent: string, onDate?: (date: string | undefined) => void) {
    this.#config = config;
    this.#clock = clock;
    this.#userAgent = userAgent;
    this.#onDate = onDate;
  }

  /** The JSON response. Rejects with {@link ApiError} or the signal's reason. */
  request(request: ApiRequest, { signal, deadlineMillis }: RequestLimits): Promise<unknown> {
    const what = describe(request);
    const expired = (): Error =>
      new ApiError('DEADLINE', `${what}: no response within ${describeDuration(deadlineMillis)}`);
    // Otherwise a fast response could win against an expired timer.
    if (deadlineMillis <= 0) return Promise.reject(expired());
    return withDeadline(this.#clock, deadlineMillis, signal, expired, async (ended) => {
      const response = await this.#send(request, ended);
      const text = await this.#reading(what, ended, () => response.body.text());
      if (!isSuccess(response)) throw failureOf(what, response, text);
      return parse(what, text);
    });
  }

  /**
   * The JSON values of a streamed response, one per line. Rejects like {@link request}, and with
   * DEADLINE after `inactivityMillis` without data. Ending the iteration closes the connection.
   */
  async *stream(
    request: ApiRequest,
    { signal, inactivityMillis }: StreamLimits,
  ): AsyncGenerator<unknown, void, undefined> {
    const what = describe(request);
    const ended = new AbortController();
    signal.throwIfAborted();
    const forget = onAbort(signal, () => ended.abort(signal.reason));
    const silent = (): void => {
      ended.abort(new ApiError('DEADLINE', `${what}: no data for ${describeDuration(inactivityMillis)}`));
    };
    let cancel = this.#clock.setTimer(inactivityMillis, silent);
    try {
      const response = await this.#send(request, ended.signal);
      if (!isSuccess(response)) {
        const text = await this.#reading(what, ended.signal, () => response.body.text());
        throw failureOf(what, response, text);
      }
      const lines = readLines(response.body.stream());
      for (;;) {
        const next = await this.#reading(what, ended.signal, () => lines.next());
        if (next.done === true) return;
        // The consumer's own delay does not count.
        cancel();
        if (next.value.length > 0) yield parse(what, next.value);
        cancel = this.#clock.setTimer(inactivityMillis, silent);
      }
    } finally {
      cancel();
      forget();
      ended.abort(new Error('the stream was closed'));
    }
  }

  /** Closes all connections. Running requests fail. */
  close(): void {
    this.#closed = true;
    const pool = this.#pool;
    this.#pool = null;
    void pool?.dispatcher.destroy();
  }

  async #send(request: ApiRequest, signal: AbortSignal): Promise<ResponseContext> {
    const what = describe(request);
    const context = this.#context(request);
    context.setSignal(signal);
    try {
      await this.#config.applySecurityAuthentication(context);
    } catch (error) {
      throw new ApiError('UNAUTHORIZED', `${what}: no credentials: ${messageOf(error)}`, null, { cause: error });
    }
    signal.throwIfAborted();
    const dispatcher = this.#pooled(context.getDispatcher());
    if (dispatcher !== undefined) context.setDispatcher(dispatcher);
    try {
      const response = await transport.send(context).toPromise();
      this.#onDate?.(response.headers['date']);
      return response;
    } catch (error) {
      signal.throwIfAborted();
      if (this.#pool?.dispatcher === dispatcher) this.#retirePool();
      throw new ApiError('UNAVAILABLE', `${what}: ${messageOf(error)}`, null, { cause: error });
    }
  }

  #context({ method, path, query = {}, body, contentType = 'application/json' }: ApiRequest): RequestContext {
    const server = (this.#config.getCurrentCluster()?.server ?? '').replace(/\/+$/, '');
    const context = new RequestContext(server + path, method);
    for (const [name, value] of Object.entries(query)) context.setQueryParam(name, value);
    context.setHeaderParam('Accept', 'application/json');
    context.setHeaderParam('User-Agent', this.#userAgent);
    if (body !== undefined) {
      context.setHeaderParam('Content-Type', contentType);
      context.setBody(JSON.stringify(body));
    }
    return context;
  }

  /** The shared pool. `made` is a new pool that the library has created for a single request. */
  #pooled(made: Dispatcher | undefined): Dispatcher | undefined {
    if (made === undefined || this.#closed) return made;
    const now = this.#clock.monotonicMillis();
    if (this.#pool !== null && now - this.#pool.since > POOL_MILLIS) this.#retirePool();
    this.#pool ??= { dispatcher: made, since: now };
    return this.#pool.dispatcher;
  }

  /** Running requests finish first. */
  #retirePool(): void {
    const pool = this.#pool;
    this.#pool = null;
    void pool?.dispatcher.close();
  }

  async #reading<T>(what: string, signal: AbortSignal, read: () => Promise<T>): Promise<T> {
    try {
      return await read();
    } catch (error) {
      signal.throwIfAborted();
      throw new ApiError('UNAVAILABLE', `${what}: the response is incomplete: ${messageOf(error)}`, null, {
        cause: error,
      });
    }
  }
}

function describe({ method, path }: ApiRequest): string {
  return `${method} ${path}`;
}

function isSuccess({ httpStatusCode }: ResponseContext): boolean {
  return httpStatusCode >= 200 && httpStatusCode < 300;
}

function failureOf(what: string, response: ResponseContext, text: string): ApiError {
  return errorFromAnswer(what, response.httpStatusCode, text, response.headers['retry-after']);
}

function parse(what: string, text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new ApiError('UNAVAILABLE', `${what}: the response is not JSON: ${messageOf(error)}`, null, { cause: error });
  }
}

/** The messages of an error and its causes: fetch itself only reports that it failed. */
function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { cause } = error;
  return cause instanceof Error ? `${error.message}: ${cause.message}` : error.message;
}
