/**
 * Waits for a condition to hold. Code that changes it calls {@link ConditionWaiters.changed}.
 */
export class ConditionWaiters {
  /** The checks of pending waits. */
  readonly #waiting = new Set<() => void>();

  /** Checks the conditions of all pending waits. */
  changed(): void {
    if (this.#waiting.size === 0) return;
    for (const check of [...this.#waiting]) check();
  }

  /**
   * Resolves with the first result of `check` that is not null. `check` runs now, and at each
   * change. Rejects with what `check` throws, or with the signal's reason.
   */
  until<T>(check: () => T | null, signal: AbortSignal): Promise<T> {
    const now = check();
    if (now !== null) return Promise.resolve(now);
    if (signal.aborted) return Promise.reject(signal.reason as Error);
    return new Promise((resolve, reject) => {
      const end = (): void => {
        this.#waiting.delete(look);
        signal.removeEventListener('abort', abort);
      };
      const abort = (): void => {
        end();
        reject(signal.reason as Error);
      };
      const look = (): void => {
        try {
          const found = check();
          if (found === null) return;
          end();
          resolve(found);
        } catch (error) {
          end();
          reject(error instanceof Error ? error : new Error(String(error)));
        }
      };
      this.#waiting.add(look);
      signal.addEventListener('abort', abort, { once: true });
    });
  }
}
