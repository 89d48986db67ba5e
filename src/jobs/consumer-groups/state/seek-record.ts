/**
 * What the definition of a consumer group keeps of its seeks.
 */
import * as z from 'zod';

const count = z.int().nonnegative();

export const STORED_SEEK = z.object({
  /** The id of the last request, so that a repeated one is recognised, and its answer. */
  id: z.string(),
  outcome: z.object({
    after: count.nullable(),
    dueFrom: z.string().optional(),
    repeatedMax: count,
    skippedMax: count,
    parkedKept: count,
    parkedAgain: count,
  }),
  /**
   * The passed places above `after`, up to `upTo`, whose events were not all delivered. In a gap
   * that is `unknown`, some events were handled. The first gap with a place decides.
   */
  gaps: z.array(z.object({ after: z.int(), upTo: z.int(), state: z.enum(['before-start', 'skipped', 'unknown']) })),
});

export type StoredSeek = z.output<typeof STORED_SEEK>;
