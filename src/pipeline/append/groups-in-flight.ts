/**
 * Last stages: commits decided groups and answers their appends, in order.
 *
 * Invariants:
 * - An append succeeds only after its group is durable.
 * - A rejection or a duplicate may depend on appends that are not durable yet. It is answered only
 *   after its own group and all groups before it are durable.
 * - When a group fails, everything decided after it is invalid: the groups behind it fail too, or
 *   are decided again. A group with nothing to commit is the exception: if it could not be
 *   confirmed, a group behind it may still commit.
 *
 * After a failure, no group may be launched until {@link GroupsInFlight.takeLost} has been called
 * with nothing in flight.
 */
import type { AppendResult } from '../../domain/append.ts';
import { isStoreError, StoreError } from '../../domain/errors.ts';
import type { ErrorCode } from '../../domain/errors.ts';
import { assert } from '../../lib/assert.ts';
import { encodeGroup } from '../../storage/record/group.ts';
import type { EncodedGroup } from '../../storage/record/group.ts';
import type { CommitOutcome, Store } from '../../storage/ports/store.ts';
import { LARGE_APPEND_BYTES } from './append-lanes.ts';
import type { DecidedGroup, AppendDecision } from './decide-group.ts';
import type { AnswerContext, PendingAppend } from './pending-append.ts';

/** Errors of a commit that guarantee that nothing was done. */
const NOTHING_DONE: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['NOT_LEADER', 'NOT_SERVING', 'OVERLOADED']);

/** `empty`: there was nothing to commit, so the outcome depends on the groups before it. */
type Outcome = CommitOutcome | 'empty' | StoreError;

/**
 * Commits that take less than this time are limited by work and not by network latency, so more
 * groups in flight would only cost more.
 */
const NEAR_MILLIS = 10;
/** Each 3 ms that a commit takes beyond {@link NEAR_MILLIS} allow one more group in flight. */
const GROUP_MILLIS = 3;
/** How fast the estimate of the shortest commit follows slower commits. */
const RISE = 1 / 64;

export class GroupsInFlight {
  readonly #store: Store;
  readonly #context: AnswerContext;
  readonly #onSettled: (wasLarge: boolean) => void;
  #count = 0;
  #large = 0;
  /** An estimate of the latency of a commit that does not queue behind another. */
  #shortestMillis = Infinity;
  /** Settles when the newest group has settled. */
  #newest: Promise<void> = Promise.resolve();
  /** The outcome of the first group that failed; null while none has. */
  #failure: 'lost-race' | StoreError | null = null;
  /** Whether a group failed that had appends to commit, which later decisions may depend on. */
  #commitFailed = false;
  #lost: PendingAppend[] = [];

  /** @param onSettled Called after each group has been answered, or has failed. */
  constructor(store: Store, context: AnswerContext, onSettled: (wasLarge: boolean) => void) {
    this.#store = store;
    this.#context = context;
    this.#onSettled = onSettled;
  }

  /** Groups launched and not yet settled. */
  get count(): number {
    return this.#count;
  }

  /** How many more groups than usual must be in flight so that appends seldom wait for a place. */
  get extraWanted(): number {
    if (this.#shortestMillis === Infinity) return 0;
    return Math.max(0, Math.floor((this.#shortestMillis - NEAR_MILLIS) / GROUP_MILLIS));
  }

  /** Resolves when the groups that are in flight now have settled. */
  get settled(): Promise<void> {
    return this.#newest;
  }

  /** Whether a large append is in flight. Everything behind it waits until it is written. */
  get hasLarge(): boolean {
    return this.#large > 0;
  }

  /** Whether a group has failed. Then all decisions in flight are invalid. */
  get broken(): boolean {
    return this.#failure !== null;
  }

  /**
   * Encodes a group that was decided in `epoch`, and commits it behind all groups in flight.
   * Returns its size in bytes; 0 when there is nothing to commit.
   */
  launch(group: DecidedGroup, epoch: number): number {
    assert(this.#failure === null, 'no group is launched after a failed one');
    const encoded = group.accepted.length === 0 ? null : encodeGroup(group.accepted);
    const bytes = encoded?.bytes.length ?? 0;
    this.#count += 1;
    if (hasLarge(group.decisions)) this.#large += 1;
    const before = this.#newest;
    const outcome = encoded === null ? this.#confirm(epoch) : this.#commit(encoded, epoch);
    this.#newest = this.#settle(group.decisions, before, outcome, encoded !== null);
    return bytes;
  }

  /**
   * Clears the failure and returns the appends that must be decided again, in order. Nothing may be
   * in flight.
   */
  takeLost(): PendingAppend[] {
    assert(this.#count === 0, 'groups are still in flight');
    const lost = this.#lost;
    this.#lost = [];
    this.#failure = null;
    this.#commitFailed = false;
    return lost;
  }

  /**
   * Confirms a group that has nothing to commit. It was decided on applied and in-flight state,
   * which is the newest state only until the epoch ends. Never rejects with a StoreError.
   */
  async #confirm(epoch: number): Promise<Outcome> {
    try {
      return (await this.#store.confirm(epoch)) === 'committed' ? 'empty' : 'lost-race';
    } catch (error) {
      if (!isStoreError(error)) throw error;
      return error;
    }
  }

  /** Never rejects with a StoreError. */
  async #commit(encoded: EncodedGroup, epoch: number): Promise<Outcome> {
    const { clock, observer } = this.#context;
    const start = clock.monotonicMillis();
    let outcome: CommitOutcome | StoreError;
    try {
      outcome = await this.#store.commit(encoded, epoch);
    } catch (error) {
      if (!isStoreError(error)) throw error;
      outcome = error;
    }
    const millis = clock.monotonicMillis() - start;
    if (outcome === 'committed') this.#shortestMillis = Math.min(millis, this.#shortestMillis + millis * RISE);
    observer.groupCommitted(outcome instanceof StoreError ? 'failed' : outcome, millis);
    return outcome;
  }

  async #settle(
    decisions: readonly AppendDecision[],
    before: Promise<void>,
    committed: Promise<Outcome>,
    commits: boolean,
  ): Promise<void> {
    const [, outcome] = await Promise.all([before, committed]);
    assert(outcome !== 'committed' || !this.#commitFailed, 'a group committed after one that had failed');
    if (outcome === 'lost-race' || outcome instanceof StoreError) {
      this.#failure ??= outcome;
      this.#commitFailed ||= commits;
    }
    // A group that could not be confirmed added nothing to the in-flight state, so the groups
    // behind it may still be committed.
    const stands = outcome === 'committed' || outcome instanceof StoreError;
    const ended = stands ? outcome : (this.#failure ?? outcome);
    if (ended === 'committed' || ended === 'empty') {
      await answerAll(decisions);
    } else if (ended === 'lost-race') {
      for (const { pending } of decisions) this.#lost.push(pending);
    } else {
      const error = asOutcome(ended);
      for (const { pending } of decisions) pending.fail(error);
    }
    this.#count -= 1;
    const wasLarge = hasLarge(decisions);
    if (wasLarge) this.#large -= 1;
    this.#onSettled(wasLarge);
  }
}

/** Many small appends do not count: they would keep large ones from ever having a turn. */
function hasLarge(decisions: readonly AppendDecision[]): boolean {
  return decisions.some(({ pending }) => pending.bytes >= LARGE_APPEND_BYTES);
}

async function answerAll(decisions: readonly AppendDecision[]): Promise<void> {
  const late: Promise<void>[] = [];
  for (const { pending, answer } of decisions) {
    if (answer instanceof Promise) late.push(answer.then((found) => answerOne(pending, found)));
    else answerOne(pending, answer);
  }
  if (late.length > 0) await Promise.all(late);
}

function answerOne(pending: PendingAppend, answer: readonly AppendResult[] | StoreError): void {
  if (answer instanceof StoreError) pending.fail(answer);
  else pending.succeed(answer);
}

/**
 * The error that an append gets when its commit failed. Only some errors guarantee that nothing was
 * done; after any other, the outcome is unknown.
 */
function asOutcome(error: StoreError): StoreError {
  if (error.is('OUTCOME_UNKNOWN') || NOTHING_DONE.has(error.code)) return error;
  const reason = `the batch of appends could not be made durable: ${error.message}`;
  const message = 'the append may or may not become durable; sending it again with the same event ids is safe';
  return new StoreError('OUTCOME_UNKNOWN', `${message} (${reason})`, { reason }, { cause: error });
}
