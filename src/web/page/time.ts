/**
 * The only file of the page that starts timers and reads clocks.
 */

/** Resolves after `millis`. Rejects with the signal's reason if it is aborted first. */
export function sleep(millis: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const abort = (): void => {
      clearTimeout(timer);
      reject(signal.reason as Error);
    };
    const timer = setTimeout(() => {
      signal.removeEventListener('abort', abort);
      resolve();
    }, millis);
    signal.addEventListener('abort', abort, { once: true });
  });
}

let memberAheadMillis = 0;

/** Takes the current time of the member, because the browser's clock may be wrong. */
export function setMemberTime(now: string): void {
  memberAheadMillis = Date.parse(now) - Date.now();
}

/** Returns the time of day by the member's clock, in milliseconds since the epoch. */
export function nowMillis(): number {
  return Date.now() + memberAheadMillis;
}

/** Returns a time for measuring durations, which nobody can set. */
export function monotonicMillis(): number {
  return performance.now();
}
