/**
 * Isolates runs: a run must not influence the next one, and nothing outside may influence a run.
 *
 * Invariants: an unhandled rejection is a violation of the run in which it occurs. Code that waits
 * for the event loop waits for the next simulated event instead. Random ids are the same in every
 * run.
 */
import crypto from 'node:crypto';
import type { UUID } from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { SeededRandom } from '../../../support/seeded-random.ts';
import { eventLoopTurn } from './scheduler.ts';
import type { Scheduler } from './scheduler.ts';

/** Runs `run`. Passes unhandled rejections to `violated` before it resolves. */
export async function isolated(
  scheduler: Scheduler,
  violated: (error: unknown) => void,
  run: () => Promise<void>,
): Promise<void> {
  process.on('unhandledRejection', violated);
  // Long scans yield to the event loop (lib/clock.ts). Here they yield to the next event, at the
  // same virtual time.
  const realImmediate = globalThis.setImmediate;
  globalThis.setImmediate = ((callback: () => void) => {
    scheduler.after(0, callback);
  }) as unknown as typeof setImmediate;
  const realIds = crypto.randomUUID;
  useIds(equalIds());
  try {
    await run();
    await eventLoopTurn();
  } finally {
    useIds(realIds);
    globalThis.setImmediate = realImmediate;
    process.off('unhandledRejection', violated);
  }
}

/** Replaces the function in all modules that import it. */
function useIds(randomUUID: typeof crypto.randomUUID): void {
  crypto.randomUUID = randomUUID;
  syncBuiltinESMExports();
}

/** Ids of version 4 that are equal in each run: the event id index depends on them. */
function equalIds(): () => UUID {
  const random = new SeededRandom(0, 'ids');
  return () => {
    const hex = Array.from({ length: 4 }, () => random.next().toString(16).padStart(8, '0')).join('');
    return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-a${hex.slice(17, 20)}-${hex.slice(20)}`;
  };
}

/**
 * Makes the real clocks, timers and random numbers of this process throw. The returned function
 * lists the calls since its last invocation. Only for processes that do nothing but simulate.
 */
export function forbidRealWorld(): () => readonly string[] {
  let asked: string[] = [];
  const forbid = (owner: object, name: string): void => {
    const ask = (): never => {
      const error = new Error(`simulated code called ${name}`);
      asked.push(error.stack ?? error.message);
      throw error;
    };
    Object.defineProperty(owner, name, { value: ask, configurable: true, writable: true });
  };
  forbid(Date, 'now');
  forbid(performance, 'now');
  forbid(Math, 'random');
  forbid(globalThis, 'setTimeout');
  forbid(globalThis, 'setInterval');
  forbid(AbortSignal, 'timeout');
  forbid(AbortSignal, 'any');
  return () => {
    const since = asked;
    asked = [];
    return since;
  };
}
