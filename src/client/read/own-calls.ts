/**
 * Limits the reads that have calls of their own and no answer yet. Such a call costs several times
 * as much as a shared load, and the server refuses reads beyond its limit. So in a burst, the other
 * reads wait here, where they cost nothing.
 */
import { ByteBudget } from '../../lib/flow/byte-budget.ts';
import type { Connection } from '../../wire/connection.ts';

/** This is half of the reads that a server allows at once. */
export const UNANSWERED_MAX = 512;

const budgets = new WeakMap<Connection, ByteBudget>();

/** One read's permission to make a call. */
export interface Turn {
  readonly hasWaited: boolean;
  /** Call this with the first answer, or when the call ends. Further calls do nothing. */
  end(): void;
}

/** Resolves when this member may get another call. Rejects with the signal's reason. */
export async function takeTurn(connection: Connection, signal: AbortSignal | undefined): Promise<Turn> {
  const budget = budgets.getOrInsertComputed(connection, () => new ByteBudget('calls', UNANSWERED_MAX));
  const hasWaited = !budget.take(1);
  if (hasWaited) await grantOf(budget, signal);
  let isOver = false;
  const end = (): void => {
    if (!isOver) budget.release(1);
    isOver = true;
  };
  return { hasWaited, end };
}

function grantOf(budget: ByteBudget, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => {
      cancel();
      reject(signal?.reason as Error);
    };
    const cancel = budget.wait(1, () => {
      signal?.removeEventListener('abort', abort);
      resolve();
    });
    signal?.addEventListener('abort', abort, { once: true });
  });
}
