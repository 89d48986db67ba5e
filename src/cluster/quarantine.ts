/**
 * Quarantine: a member whose data differs from the cluster's must not serve or lead. Its process
 * keeps running, so that it can report the reason and be healed.
 *
 * Invariant: a running member never leaves quarantine. A new member with a fresh copy of the data
 * replaces it.
 */
import { isStoreError, StoreError } from '../domain/errors.ts';
import { STUCK_CAUSES } from '../domain/stuck-member.ts';
import type { QuarantineKind, QuarantineReason } from '../storage/ports/member-health.ts';
import { isDamage } from '../storage/record/corruption.ts';
import type { ClusterObserver } from '../runtime/telemetry/cluster-observer.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';

/** Kinds of members whose log is not the one that the other members know. */
const WITHOUT_LOG: ReadonlySet<QuarantineKind> = new Set(['set-back', 'diverged-log', 'unreadable', 'disk-full']);

/**
 * Kinds that are always recorded, because the next start may not detect them again: the other
 * members record each new start, and no longer contradict it.
 */
const LASTING = ['set-back', 'diverged-log', 'diverged-state'] as const satisfies readonly QuarantineKind[];

function isLasting(kind: QuarantineKind): boolean {
  return (LASTING as readonly string[]).includes(kind);
}

/** The text for `Identity.damage`: the kind, unless it is `damaged`, and the finding. */
function encodeReason({ kind, finding }: QuarantineReason): string {
  return isLasting(kind) ? `${kind}: ${finding}` : finding;
}

/** Decodes the text. Text without a kind is from `damaged`. */
export function decodeReason(text: string): QuarantineReason {
  const kind = LASTING.find((one) => text.startsWith(`${one}: `));
  return kind === undefined ? { kind: 'damaged', finding: text } : { kind, finding: text.slice(kind.length + 2) };
}

export interface QuarantineParts {
  /**
   * Whether there are other voters. Without them the member keeps serving, because no other member
   * could take over.
   */
  readonly hasOthers: () => boolean;
  /** Records the reason durably, for the next start; see {@link encodeReason}. */
  readonly noteDamage: (finding: string) => Promise<void>;
  readonly observer: ClusterObserver;
  readonly logger: Logger;
}

const ADVICE = 'run "graveyar cluster rejoin" to give it a new copy of the data from the other members';

export class Quarantine {
  readonly #parts: QuarantineParts;
  readonly #listeners: (() => void)[] = [];
  #stop: (error: StoreError) => void = () => undefined;
  #reason: QuarantineReason | null = null;
  /** The reason that is on the disk, or about to be. */
  #noted: string | null = null;
  /** Kinds that were logged while there was no other voter. */
  readonly #tolerated = new Set<QuarantineKind | 'read-fault'>();

  constructor(parts: QuarantineParts) {
    this.#parts = parts;
  }

  /** Null: the member is not in quarantine. */
  get reason(): QuarantineReason | null {
    return this.#reason;
  }

  /**
   * Whether the log matches the cluster's. If so, a quarantined member still acknowledges entries
   * and votes.
   */
  get hasSoundLog(): boolean {
    return this.#reason === null || !WITHOUT_LOG.has(this.#reason.kind);
  }

  /**
   * Puts the member into quarantine. A later reason replaces the first one only if it concerns the
   * log and the first did not. `knowsOthers`: the finding itself shows that there are other voters.
   */
  enter(reason: QuarantineReason, knowsOthers = false): void {
    const { hasOthers, logger } = this.#parts;
    if (!knowsOthers && !hasOthers()) {
      if (!this.#tolerated.has(reason.kind)) {
        logger.error("this member's data cannot be trusted, but no other voter can take over: it keeps serving", {
          ...reason,
        });
      }
      this.#tolerated.add(reason.kind);
      return;
    }
    if (this.#reason !== null && !(WITHOUT_LOG.has(reason.kind) && this.hasSoundLog)) {
      // The first attempt to record it may have failed.
      if (isLasting(this.#reason.kind)) this.#note(this.#reason);
      return;
    }
    this.#begin(reason);
  }

  /**
   * Continues the quarantine that the last process recorded. If the log is not the cluster's, the
   * configuration on the disk may lack the other voters that there were then.
   */
  resume(reason: QuarantineReason): void {
    if (WITHOUT_LOG.has(reason.kind)) this.#begin(reason);
    else this.enter(reason);
  }

  #begin(reason: QuarantineReason): void {
    const { observer, logger } = this.#parts;
    this.#reason = reason;
    observer.quarantined(reason.kind);
    const advice = reason.kind === 'disk-full' ? STUCK_CAUSES.disk : ADVICE;
    logger.error('this member is quarantined: it does not serve or lead', { ...reason, advice });
    if (isLasting(reason.kind)) this.#note(reason);
    for (const listener of this.#listeners) listener();
  }

  /**
   * Calls `listener` when the member enters quarantine, or the reason changes, in the same turn.
   */
  onEntered(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Sets what stops the member after a read has failed without evidence of damage. */
  onReadFault(stop: (error: StoreError) => void): void {
    this.#stop = stop;
  }

  /** Throws NOT_SERVING in quarantine: another member can serve the call. */
  assertServing(): void {
    if (this.#reason !== null) throw notServing(this.#reason);
  }

  /**
   * Call this with the error of every failed read of the state. If other voters have the data, the
   * member enters quarantine on damage, and stops on any other failure of its storage. Returns the
   * error for the caller: NOT_SERVING in these cases, so that the client tries another member, or
   * else the error itself.
   */
  readFailed(error: unknown): unknown {
    if (isStoreError(error) && error.is('STORAGE_IO')) return this.#readFault(error);
    if (!isDamage(error)) return error;
    this.#parts.observer.damageFound();
    this.enter({ kind: 'damaged', finding: error.message });
    if (this.#reason === null) return error;
    if (this.#reason.kind === 'damaged') this.#note(this.#reason);
    return notServing(this.#reason);
  }

  /**
   * This is no reason for quarantine, because the data may be sound, and healing would discard it.
   */
  #readFault(error: StoreError): StoreError {
    const { observer, hasOthers, logger } = this.#parts;
    observer.damageFound();
    if (hasOthers()) {
      this.#stop(error);
      return new StoreError('NOT_SERVING', 'this member cannot read its data, and stops', { reason: 'read failed' });
    }
    if (!this.#tolerated.has('read-fault')) {
      logger.error('a read has failed, but no other voter can take over: this member keeps serving', { error });
    }
    this.#tolerated.add('read-fault');
    return error;
  }

  /** Records the reason on the disk, once. */
  #note(reason: QuarantineReason): void {
    const text = encodeReason(reason);
    if (this.#noted === text) return;
    this.#noted = text;
    this.#parts.noteDamage(text).catch((error: unknown) => {
      this.#noted = null;
      this.#parts.logger.warn(
        'the reason for the quarantine could not be saved to disk: this member forgets the reason if it restarts before a later attempt succeeds',
        {
          error,
        },
      );
    });
  }
}

function notServing({ kind, finding }: QuarantineReason): StoreError<'NOT_SERVING'> {
  return new StoreError('NOT_SERVING', `this member is quarantined (${kind}): ${finding}`, {
    reason: `quarantined: ${kind}`,
  });
}
