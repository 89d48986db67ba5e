/**
 * The port through which the API layer reports its calls. Metrics implement it. Implementations
 * must be fast and must not throw, because they run in every call.
 */

/** Gets the start and the end of every call, and refused connections. */
export interface CallObserver {
  /**
   * A call has arrived. `method` is its full name, for example
   * "graveyar.v1.EventStore/AppendEvent".
   */
  callStarted(method: string): void;
  /**
   * A call has ended after `millis`. `code` is the canonical gRPC code: 0 is OK, and 1, CANCELLED,
   * also means that the caller went away.
   */
  callFinished(method: string, code: number, millis: number): void;
  /** An append of a session was answered. A session is one call with many appends. */
  sessionAppendFinished(code: number, millis: number): void;
  /** A load of a LoadUnordered call was answered with its events or its error. */
  sharedLoadFinished(code: number, millis: number): void;
  /** A connection was refused because the connection limit was reached. */
  connectionRefused(): void;
}

/** Observes nothing. */
export const noCallObserver: CallObserver = {
  callStarted: () => undefined,
  callFinished: () => undefined,
  sessionAppendFinished: () => undefined,
  sharedLoadFinished: () => undefined,
  connectionRefused: () => undefined,
};
