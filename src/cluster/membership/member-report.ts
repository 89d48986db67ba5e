/**
 * What each member reports to the others about itself. It travels with the attestations, in both
 * directions: every few seconds, and at once after an important change
 * ({@link RollbackDetector.reportNow}).
 *
 * To report something new, add an optional field to {@link MEMBER_REPORT} and fill it in where
 * `assemble-member.ts` calls {@link MemberReports.reportAs}. A field needs a default, because
 * members of an earlier version do not send it.
 */
import * as z from 'zod';
import { FIRST_LEVEL } from '../../domain/feature-level.ts';
import { DISK_LEVELS, QUARANTINE_KINDS } from '../../storage/ports/member-health.ts';
import type { QuarantineKind } from '../../storage/ports/member-health.ts';

const isKnownKind = (kind: string): kind is QuarantineKind => (QUARANTINE_KINDS as readonly string[]).includes(kind);

/** See `Forecast.secondsLeft`. */
const SECONDS_LEFT = z.int().nonnegative().optional();

/** Fields of the attestation message. */
export const MEMBER_REPORT = {
  /**
   * Why the member is quarantined; null: it is not. A kind that only later versions know reads as
   * `damaged`.
   */
  quarantine: z
    .string()
    .transform((kind) => (isKnownKind(kind) ? kind : 'damaged'))
    .nullable(),
  /**
   * The version and commit that the member runs. They are only shown to people, because decisions
   * follow the feature level.
   */
  version: z.string().max(128).optional(),
  /** What the member can apply; see src/domain/feature-level.ts. */
  featureLevel: z.int().positive().default(FIRST_LEVEL),
  /**
   * Every erasure below this position is carried out: the erased content is in no file of the
   * member's data directory.
   */
  erasedThrough: z.int().nonnegative().default(0),
  /**
   * Approximate memory of the erasures that the member has not carried out, and the limit above
   * which the leader refuses new ones.
   */
  erasures: z.object({ bytes: z.int().nonnegative(), limit: z.int().positive() }).nullable().default(null),
  /** See `ErasureWork`. */
  erasureWork: z
    .object({ doneBytes: z.int().nonnegative(), totalBytes: z.int().nonnegative(), secondsLeft: SECONDS_LEFT })
    .optional(),
  /** Positions that its current pass of reclaiming space still has to look at. */
  reclaimRemaining: z.int().nonnegative().default(0),
  reclaimSecondsLeft: SECONDS_LEFT,
  /** Step of the newest cluster keys on its disk; see `ClusterSecrets.keyStep`. */
  keyStep: z.int().nonnegative().optional(),
  /** Why the member is stuck; see `STUCK_CAUSES`. Null: it is not. */
  stuck: z.string().max(64).nullable().default(null),
  /** See `CheckedClock.problem`. */
  clockProblem: z.string().max(256).optional(),
  /** See `StuckDetector.storageLagMillis`. */
  storageLagMillis: z.int().nonnegative().default(0),
  /** See `MemberContacts.reached`. */
  reached: z.array(z.int().nonnegative()).default([]),
  /** A leader hands over to a voter whose priority is higher than its own. */
  priority: z.int32().default(0),
  /** The progress of the snapshot that the member receives, in positions. Null: there is none. */
  snapshot: z
    .object({ received: z.int().nonnegative(), total: z.int().nonnegative(), secondsLeft: SECONDS_LEFT })
    .nullable()
    .default(null),
  /**
   * The member has used up its reserve, and asks for a new copy of the data if that takes at most
   * this many bytes. It is not `asksToRejoin`, which a leader may grant without this check.
   */
  roomForCopy: z.number().optional(),
  /** See `DiskReport`. Null: the member does not know. */
  disk: z
    .object({
      level: z.enum(DISK_LEVELS),
      path: z.string(),
      freeBytes: z.int().nonnegative(),
      reserveBytes: z.int().nonnegative(),
      totalBytes: z.number().optional(),
      slowSyncMillis: z.int().nonnegative().optional(),
    })
    .nullable()
    .default(null),
};

const REPORT = z.object(MEMBER_REPORT);
export type MemberReport = Readonly<z.infer<typeof REPORT>>;
/** A report without the fields that have a default. */
export type ReportedFields = Readonly<z.input<typeof REPORT>>;

/** The newest report of each member, in memory only. */
export class MemberReports {
  readonly #id: number;
  readonly #others = new Map<number, MemberReport>();
  #own: () => ReportedFields;

  /** @param own Returns the report of this member, `id`, as of the moment of the call. */
  constructor(id: number, own: () => ReportedFields = () => ({ quarantine: null })) {
    this.#id = id;
    this.#own = own;
  }

  /** Replaces the source of this member's own report. */
  reportAs(own: () => ReportedFields): void {
    this.#own = own;
  }

  get own(): MemberReport {
    return REPORT.parse(this.#own());
  }

  /** Null: the member has not reported yet. */
  of(id: number): MemberReport | null {
    return id === this.#id ? this.own : (this.#others.get(id) ?? null);
  }

  /** Whether the newest report of any other member satisfies the test. */
  some(test: (report: MemberReport) => boolean): boolean {
    for (const report of this.#others.values()) if (test(report)) return true;
    return false;
  }

  /** Takes a report of another member. Also accepts a message that contains it. */
  take(id: number, message: ReportedFields): void {
    this.#others.set(id, REPORT.parse(message));
  }

  /** Forgets members that are no longer in the cluster. Ids are never reused. */
  keepOnly(ids: ReadonlySet<number>): void {
    for (const id of this.#others.keys()) if (!ids.has(id)) this.#others.delete(id);
  }
}
