/**
 * The checkpoint from which a later run of a move goes on. It is stored as JSON.
 *
 * Invariant: the checkpoints of all releases stay valid, so a new member must be optional.
 */
import * as z from 'zod';
import type { TimeChanges } from '../event-times.ts';
import type { Finding } from './findings.ts';

const POSITION = z.object({ commit: z.number(), prepare: z.number() });
const ANCHOR = z.object({ id: z.string(), streamId: z.string(), revision: z.number(), sourcePosition: POSITION });

/** Identifies an event of the source, so that another source is not taken for the same one. */
export type Anchor = Readonly<z.infer<typeof ANCHOR>>;

/** Checks the members on which the import decides. The others are only reported. */
export const MOVE_CHECKPOINT = z.object({
  /** The last event that was read, of any stream. */
  seen: ANCHOR.nullable(),
  /** The last event that was copied. */
  copied: ANCHOR.nullable(),
  /** The position here after the last copied event. */
  end: z.number(),
  /** The number of copied events. */
  events: z.number(),
  /** The number of comparisons of stream reads while the events were copied. */
  sampled: z.number(),
  /** The furthest tags of the projections' output among the first `events` events. */
  output: z.object({ events: z.number(), tags: z.array(z.looseObject({ $v: z.string() })) }).optional(),
  times: z.custom<TimeChanges>(),
  exclude: z.array(z.string()),
  originalTimes: z.boolean(),
  /** Metadata may have been written with the current time, so later events may lose their times. */
  isFinishing: z.boolean(),
  /** The outcome of the last step, once that has ended. */
  finished: z
    .object({
      tookOver: z.boolean(),
      /** The last position of the source before the step began. */
      at: POSITION.nullable(),
      differences: z.number(),
      /** The first of the differences, which later runs report again. */
      examples: z.array(z.custom<Finding>()),
    })
    .nullable(),
});

/** All events of the source up to `seen` are stored here and verified. */
export type MoveCheckpoint = Readonly<z.infer<typeof MOVE_CHECKPOINT>>;

/** The checkpoint before the first event of an import without flags. */
export const EMPTY_CHECKPOINT: MoveCheckpoint = {
  seen: null,
  copied: null,
  end: 0,
  events: 0,
  sampled: 0,
  times: { retimed: 0, timeChanges: [] },
  exclude: [],
  originalTimes: false,
  isFinishing: false,
  finished: null,
};
