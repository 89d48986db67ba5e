/**
 * A store for the tests of applications, with a client that is connected to it.
 */
import { checkKeys, checkOptionalWhole, invalid } from '../client/arguments.ts';
import { GraveyarClient } from '../client/index.ts';
import { parseDuration } from '../runtime/config/duration.ts';
import { systemClock } from '../lib/clock.ts';
import { untilIdle } from './until-idle.ts';

/** A running store. Leaving the scope of `await using` stops it. */
export interface TestStore extends AsyncDisposable {
  /** `127.0.0.1:port`, for further clients. They need neither TLS nor credentials. */
  readonly address: string;
  readonly client: GraveyarClient;
  /** Returns the time of the store's clock. */
  readonly now: () => Date;
  /**
   * Sets the store's clock ahead by milliseconds, or by a duration such as `14d`. That moves the
   * times of new events, expiry and due times, but no retry, time limit or signature of a webhook.
   */
  readonly advanceTime: (span: number | string) => Promise<void>;
  /**
   * Resolves when all consumer groups and server projections that are not stopped have handled what
   * is due. Rejects with the names of the busy ones after `deadlineMillis`, by default 4 s.
   */
  readonly untilIdle: (options?: { readonly deadlineMillis?: number }) => Promise<void>;
  /** Closes {@link client}, ends all calls and discards the events. Idempotent. */
  readonly stop: () => Promise<void>;
}

/** Test runners give up after 5 s, and would hide the error. */
const IDLE_MILLIS = 4_000;
/** The store takes no later time for that of a working clock. */
const LATEST_MILLIS = Date.UTC(2200, 0);

/**
 * Starts an empty store in this process: the real server, in memory, on a free port. Stores share
 * nothing, and keep the process alive only until they are stopped.
 */
export async function startTestStore(): Promise<TestStore> {
  // Tests that import this package only for deciders need not load the server.
  const { startMemoryServer } = await import('./memory-server.ts');
  let aheadMicros = 0;
  const clock = { ...systemClock, nowMicros: () => systemClock.nowMicros() + aheadMicros };
  const server = await startMemoryServer(clock);
  const client = new GraveyarClient(server.address, { discover: false });
  let stopped: Promise<void> | null = null;
  const stop = (): Promise<void> => {
    client.close();
    return (stopped ??= server.stop());
  };
  return {
    address: server.address,
    client,
    now: () => new Date(clock.nowMicros() / 1000),
    advanceTime: (span) =>
      Promise.try(() => {
        const millis = typeof span === 'string' ? parseDuration(span) : span;
        if (typeof millis !== 'number' || !(millis >= 0 && clock.nowMicros() / 1000 + millis < LATEST_MILLIS))
          throw invalid(
            'span',
            `is ${span}`,
            'milliseconds or a duration such as 14d, not negative, and not past the year 2200',
          );
        aheadMicros += Math.round(millis * 1000);
        server.wake();
      }),
    untilIdle: async (options = {}) => {
      checkKeys(options, ['deadlineMillis'], 'options');
      await untilIdle(client, server, checkOptionalWhole(options.deadlineMillis, 'deadlineMillis') ?? IDLE_MILLIS);
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}
