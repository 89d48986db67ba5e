/**
 * Turns the error of an action into plain data for the next plan.
 */
import { subcodeOf } from '../../src/client/error-from-status.ts';
import { errorMessage } from '../../src/lib/error-message.ts';
import type { ObservedFailure } from '../plan/observed.ts';

/** `action` is the kind of the action. The caller adds the member, if there is one. */
export function observeFailure(action: string, error: unknown): ObservedFailure {
  return { action, member: null, message: errorMessage(error), subcode: subcodeOf(error) };
}
