/**
 * Time as a dependency. This is the only file that reads the real clock or starts a real timer.
 */

/** Cancels a timer. Does nothing if it was called before, or if the timer has fired. */
export type CancelTimer = () => void;

/** A source of time: real in production, simulated in tests. */
export interface Clock {
  /** Wall clock time in microseconds since the epoch. May go backwards. */
  nowMicros(): number;
  /** Milliseconds since an arbitrary start. Never goes backwards. */
  monotonicMillis(): number;
  /** Calls `callback` once, after at least `millis`. Does not keep the process alive. */
  setTimer(millis: number, callback: () => void): CancelTimer;
}

/** Node's timers have 31 bits. With a longer delay they fire at once. */
const LONGEST_TIMEOUT_MILLIS = 2 ** 31 - 1;

/** The system clock. */
export const systemClock: Clock = {
  nowMicros: () => Date.now() * 1000,
  monotonicMillis: () => performance.now(),
  setTimer: (millis, callback) => {
    let timer: NodeJS.Timeout;
    const wait = (left: number): void => {
      timer = setTimeout(
        () => {
          if (left > LONGEST_TIMEOUT_MILLIS) wait(left - LONGEST_TIMEOUT_MILLIS);
          else callback();
        },
        Math.min(left, LONGEST_TIMEOUT_MILLIS),
      );
      timer.unref();
    };
    wait(millis);
    return () => {
      clearTimeout(timer);
    };
  },
};

/** Resolves after `millis`. Rejects with the signal's reason if it is aborted first. */
export function delay(clock: Clock, millis: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      cancel();
      reject(signal?.reason as Error);
    };
    const cancel = clock.setTimer(millis, () => {
      signal?.removeEventListener('abort', abort);
      resolve();
    });
    if (signal?.aborted) abort();
    else signal?.addEventListener('abort', abort, { once: true });
  });
}

/** Lets the event loop run other work, including I/O, before the caller continues. */
export function yieldToEventLoop(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}

/**
 * Calls `next` in the same turn of the event loop, when no resolved promise is left to continue.
 */
export function afterMicrotasks(next: () => void): void {
  // Ticks queued by a tick run before promises continue; those queued by a microtask run after.
  queueMicrotask(() => {
    process.nextTick(next);
  });
}

/**
 * Returns a function that schedules `next` with {@link afterMicrotasks}, unless it is scheduled
 * already. `next` can handle everything that one callback of the event loop has produced. If
 * `expectsMore`, it also waits for the other callbacks that are ready.
 */
export function oncePerTurn(next: () => void, expectsMore?: () => boolean): () => void {
  let isScheduled = false;
  const run = (): void => {
    isScheduled = false;
    next();
  };
  return () => {
    if (isScheduled) return;
    isScheduled = true;
    if (expectsMore?.() === true) setImmediate(run);
    else afterMicrotasks(run);
  };
}

/**
 * Keeps the process alive until the returned function is called. Timers of a {@link Clock} do not.
 */
export function keepProcessAlive(): () => void {
  const timer = setInterval(() => undefined, 2 ** 30);
  return () => {
    clearInterval(timer);
  };
}
