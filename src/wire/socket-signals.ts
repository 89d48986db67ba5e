/**
 * The signals that close the sockets of a connection's channels. `net.connect` never removes its
 * listener from a signal, so a signal keeps its sockets in memory, with their TLS contexts. Each
 * channel therefore gets its own signal.
 *
 * Invariant: only its channel and its open sockets keep a signal alive. A closed channel may still
 * finish calls, and grpc-js does not tell when its socket closes.
 */

/** The signals of one connection. */
export class SocketSignals {
  readonly #signals = new Set<WeakRef<AbortSignal>>();
  /** Asking each reference whether it is dead would keep it alive during a garbage collection. */
  readonly #collected = new FinalizationRegistry<WeakRef<AbortSignal>>((weak) => this.#signals.delete(weak));
  readonly #controllers = new WeakMap<AbortSignal, AbortController>();

  /** Takes the controller of a new channel's signal. */
  add(controller: AbortController): void {
    this.#controllers.set(controller.signal, controller);
    const weak = new WeakRef(controller.signal);
    this.#signals.add(weak);
    this.#collected.register(controller.signal, weak);
  }

  /** Aborts all signals that were added until now. */
  abort(reason: Error): void {
    for (const weak of this.#signals) {
      const signal = weak.deref();
      if (signal !== undefined) this.#controllers.get(signal)?.abort(reason);
    }
  }
}
