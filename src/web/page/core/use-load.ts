/**
 * Keeps the data of a view current. A load starts again after a transient error, after a change,
 * and when its tab becomes visible; a hidden tab costs the server nothing.
 */
import { useEffect, useState } from 'preact/hooks';
import { monotonicMillis, sleep } from '../time.ts';
import { HttpApiError, isTransient, RETRY_MILLIS } from './api.ts';
import { REFRESH } from './refresh.ts';

/** The last value stays while the next one loads, and during transient errors. */
export interface LoadState<T> {
  readonly value?: T | undefined;
  readonly error?: Error | undefined;
  /** Whether the value belongs to earlier inputs. */
  readonly isStale: boolean;
}

type Feed<T> = (signal: AbortSignal, show: (value: T) => void) => Promise<void>;

/** Runs `feed`, which may show many values, until the JSON of `inputs` changes. */
export function useFeed<T>(feed: Feed<T>, inputs: unknown): LoadState<T> {
  const key = JSON.stringify(inputs);
  const [state, setState] = useState<{ key?: string; value?: T | undefined; error?: Error }>({});
  useEffect(() => {
    const run = async (signal: AbortSignal): Promise<void> => {
      for (;;) {
        try {
          await feed(signal, (value) => {
            if (!signal.aborted) setState({ key, value });
          });
          return;
        } catch (error) {
          if (signal.aborted) return;
          const keeps = isTransient(error);
          setState((last) => ({
            key,
            error: error as Error,
            value: keeps && last.key === key ? last.value : undefined,
          }));
          // A missing object may still be created, and some proxies answer 404 while no member is
          // ready.
          const isMissing = error instanceof HttpApiError && error.status === 404;
          if (!keeps && !isMissing) return;
          await sleep(RETRY_MILLIS, signal);
        }
      }
    };
    let running = new AbortController();
    const restart = (): void => {
      running.abort();
      running = new AbortController();
      if (!document.hidden) run(running.signal).catch(() => undefined);
    };
    const left = new AbortController();
    for (const name of [REFRESH, 'visibilitychange']) document.addEventListener(name, restart, { signal: left.signal });
    restart();
    return () => {
      left.abort();
      running.abort();
    };
  }, [key]);
  return { ...state, isStale: state.key !== key };
}

/** Loads one value, and again after each pause. A function gets the duration of the last load. */
export function useLoad<T>(
  load: (signal: AbortSignal) => Promise<T>,
  inputs: unknown,
  everyMillis?: number | ((tookMillis: number) => number),
): LoadState<T> {
  return useFeed<T>(async (signal, show) => {
    for (;;) {
      const startedAt = monotonicMillis();
      show(await load(signal));
      if (everyMillis === undefined) return;
      await sleep(typeof everyMillis === 'number' ? everyMillis : everyMillis(monotonicMillis() - startedAt), signal);
    }
  }, inputs);
}
