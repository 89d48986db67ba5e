/**
 * Keeps an object that this store does not accept from failing the whole move.
 */
import * as z from 'zod';
import { GraveyarError } from '../../../../client/index.ts';
import { isStoreError } from '../../../../domain/errors.ts';
import { CompatibleError } from '../../../../wire/kurrent/compatible-error.ts';
import type { TakeOverContext } from './context.ts';

/** The codes of permanent refusals: another attempt would fail in the same way. */
const REFUSALS: readonly string[] = ['INVALID_ARGUMENT', 'STREAM_TOMBSTONED'];

/** Runs `work`, and reports a refusal. `subject` names the object, and begins a sentence. */
export async function unlessRefused(
  context: TakeOverContext,
  kind: string,
  subject: string,
  work: () => Promise<void>,
): Promise<void> {
  context.progress();
  try {
    await work();
  } catch (error) {
    const cause = causeOf(error);
    if (cause === null) throw error;
    context.findings.needsAttention(kind, `${subject} cannot be taken over: ${cause}.`);
  }
}

function causeOf(error: unknown): string | null {
  if (error instanceof z.ZodError) return `the source has an invalid ${error.issues[0]?.path.join('.') || 'record'}`;
  if (error instanceof CompatibleError) return error.message;
  return (isStoreError(error) || error instanceof GraveyarError) && REFUSALS.includes(error.code)
    ? error.message
    : null;
}
