/** Tells a broken promise of the store from any other error, which is a failure of the test. */
import { GraveyarError } from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';

/** The store has lost, changed or brought back something, or needs more than a restart. */
export class Violation extends Error {
  override readonly name = 'Violation';
}

/** No power loss explains these answers to a client that does everything right. */
const WRONG_ANSWER = /VERSION|CONFLICT|CORRUPT|INTERNAL|STORE_CHANGED|BEYOND|INVALID/;

/** Whether the error is the store's fault. */
export function isViolation(error: unknown): boolean {
  return error instanceof Violation || (error instanceof GraveyarError && WRONG_ANSWER.test(error.code));
}

/** Whether a call has failed in a way that is to be expected while members are down or starting. */
export function isOutage(error: unknown): boolean {
  return error instanceof GraveyarError && !isViolation(error);
}

/** Waits for something that the store owes. It is a violation if that takes more than a minute. */
export async function owed(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  let failure: { readonly error: unknown } | undefined;
  let outage = '';
  const isSettled = async (): Promise<boolean> => {
    try {
      return await condition();
    } catch (error) {
      if (isOutage(error)) outage = `; a call has failed with ${String(error)}`;
      else failure = { error };
      return failure !== undefined;
    }
  };
  await eventually(what, isSettled).catch((error: unknown) => {
    throw new Violation(`${(error as Error).message}${outage}`);
  });
  if (failure !== undefined) throw failure.error;
}
