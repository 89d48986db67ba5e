/**
 * Counts and limits the operations of one kind, and can end them all. An operation ends when its
 * caller aborts or the server stops. It then releases its resources at once, without waiting for
 * its caller.
 */
import { StoreError } from '../../domain/errors.ts';
import { SharedLimitError, signalOwners } from '../../domain/shared-limit.ts';

/** One operation in progress. */
export interface Operation {
  /** Aborted with the caller's reason, or with that of {@link Operations.endAll}. */
  readonly signal: AbortSignal;
  /** To be called when the work is done or abandoned. Calling it again does nothing. */
  end(): void;
}

/** The operations in progress of one kind. */
export class Operations {
  readonly #queue: string;
  readonly #limit: number;
  readonly #active = new Set<AbortController>();
  readonly #stopping = new AbortController();
  /** Operations that have no signal of their own. */
  #entered = 0;

  /** Allows `limit` operations at once. `queue` names their kind in OVERLOADED errors. */
  constructor(queue: string, limit: number) {
    this.#queue = queue;
    this.#limit = limit;
  }

  get active(): number {
    return this.#active.size + this.#entered;
  }

  /** Aborted by {@link stop}. */
  get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  /**
   * Counts a brief operation until {@link leave}. Throws like {@link begin}. The operation watches
   * `signal` and {@link stopping} itself.
   */
  enter(signal: AbortSignal): void {
    this.#admit(signal);
    this.#entered += 1;
  }

  leave(): void {
    this.#entered -= 1;
  }

  /**
   * Begins an operation. Throws the signal's reason when it is aborted, OVERLOADED beyond the
   * limit, and NOT_SERVING after {@link stop}.
   */
  begin(signal: AbortSignal): Operation {
    this.#admit(signal);
    const controller = new AbortController();
    signalOwners.set(controller.signal, signalOwners.get(signal));
    const abort = (): void => {
      controller.abort(signal.reason);
    };
    this.#active.add(controller);
    signal.addEventListener('abort', abort, { once: true });
    const end = (): void => {
      this.#active.delete(controller);
      signal.removeEventListener('abort', abort);
    };
    controller.signal.addEventListener('abort', end, { once: true });
    return { signal: controller.signal, end };
  }

  /** Ends all operations in progress with this reason. */
  endAll(reason: StoreError): void {
    for (const controller of [...this.#active]) controller.abort(reason);
  }

  /** Ends all operations with NOT_SERVING, and rejects new ones. */
  stop(): void {
    this.#stopping.abort(new StoreError('NOT_SERVING', 'the server is stopping', { reason: 'stopping' }));
    this.endAll(this.stopping.reason as StoreError);
  }

  #admit(signal: AbortSignal): void {
    signal.throwIfAborted();
    this.stopping.throwIfAborted();
    if (this.active < this.#limit) return;
    const message = `the server allows ${this.#limit} ${this.#queue} at once; try again later`;
    throw new SharedLimitError(message, { queue: this.#queue, limit: this.#limit }, () => [
      ...Array.from(this.#active, (one) => [signalOwners.get(one.signal), 1] as const),
      [undefined, this.#entered],
    ]);
  }
}
