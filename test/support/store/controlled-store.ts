/**
 * A store that the test controls step by step: when a load answers, when a commit becomes durable,
 * loses its race or fails, and when a group is applied. It allows everything that the Store port
 * allows and nothing else, so a test can show a pipeline any order of events. Does not support
 * reads.
 */
import type { DecisionFacts, DecisionNeed } from '../../../src/domain/append.ts';
import type { StoreError } from '../../../src/domain/errors.ts';
import type { Query } from '../../../src/domain/query/query.ts';
import type { AppliedListener, StreamSummary } from '../../../src/storage/ports/store-reads.ts';
import type { EncodedGroup } from '../../../src/storage/record/group.ts';
import type { CommitOutcome, DecisionGrant, Store } from '../../../src/storage/ports/store.ts';
import type { StoredAppend } from '../../../src/storage/record/stored-append.ts';

interface Held<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: Error) => void;
}

interface HeldCommit extends Held<CommitOutcome> {
  readonly group: EncodedGroup;
}

interface HeldLoad extends Held<DecisionFacts> {
  readonly need: DecisionNeed;
}

const UNUSED = new Error('not supported by this store');

export class ControlledStore implements Store {
  readonly identity = { clusterId: 'controlled', lineage: 'controlled' };
  readonly caughtUp = true;
  /** All durable appends, in order. The first {@link appliedAppends} of them are applied. */
  readonly log: StoredAppend[] = [];
  readonly commits: HeldCommit[] = [];
  readonly loads: HeldLoad[] = [];
  /**
   * Pending confirmations, while {@link holdsConfirms} is true. Otherwise they are decided at once
   * by their epoch.
   */
  readonly confirms: Held<CommitOutcome>[] = [];
  holdsConfirms = false;
  readonly failed: Promise<never>;
  appliedAppends = 0;
  readonly #listeners = new Set<AppliedListener>();
  /** Decisions of any other epoch are rejected. */
  epoch = 1;
  failWith!: (error: StoreError) => void;
  #waiting: { end: number; resolve: () => void }[] = [];

  constructor() {
    this.failed = new Promise((_, reject) => {
      this.failWith = reject;
    });
    this.failed.catch(() => undefined);
  }

  get durableEnd(): number {
    const last = this.log.at(-1);
    return last === undefined ? 0 : last.firstPosition + last.count;
  }

  get appliedEnd(): number {
    const last = this.log[this.appliedAppends - 1];
    return last === undefined ? 0 : last.firstPosition + last.count;
  }

  // Steps that the test takes.

  /** Answers the oldest load with the applied state. */
  answerLoad(): void {
    const load = this.loads.shift();
    load?.resolve(this.#facts(load.need));
  }

  /** Makes the oldest commit durable, or lets it lose its race if it does not follow the log. */
  commitNext(): void {
    const commit = this.commits.shift();
    if (commit === undefined) return;
    if (commit.group.appends[0]?.firstPosition !== this.durableEnd) {
      // The group was decided before another writer's group became durable.
      for (const lost of [commit, ...this.commits.splice(0)]) lost.resolve('lost-race');
      return;
    }
    this.log.push(...commit.group.appends);
    commit.resolve('committed');
  }

  /**
   * Makes another writer's group durable and applied. All commits in flight lose the race, and the
   * epoch ends.
   */
  loseRace(foreign: EncodedGroup): void {
    this.log.push(...foreign.appends);
    this.epoch += 1;
    this.apply(this.log.length);
    for (const commit of this.commits.splice(0)) commit.resolve('lost-race');
  }

  /** Applies the first `appends` appends of the log. */
  apply(appends: number): void {
    const applied = this.log.slice(this.appliedAppends, appends);
    this.appliedAppends += applied.length;
    for (const listener of this.#listeners) listener(applied);
    this.#waiting = this.#waiting.filter(({ end, resolve }) => {
      if (end > this.appliedEnd) return true;
      resolve();
      return false;
    });
  }

  // The Store port.

  grant(): Promise<DecisionGrant> {
    const lastCreatedAt = this.log.at(-1)?.createdAt ?? 0;
    return Promise.resolve({ nextPosition: this.durableEnd, lastCreatedAt, epoch: this.epoch });
  }

  confirm(epoch: number): Promise<CommitOutcome> {
    if (!this.holdsConfirms) return Promise.resolve(epoch === this.epoch ? 'committed' : 'lost-race');
    return new Promise((resolve, reject) => {
      this.confirms.push({ resolve, reject });
    });
  }

  refusalAtLevel(): null {
    return null;
  }

  loadForDecision(need: DecisionNeed): Promise<DecisionFacts> {
    return new Promise((resolve, reject) => {
      this.loads.push({ need, resolve, reject });
    });
  }

  /** Set it to refuse appends of events. */
  fullDisk: StoreError<'DISK_FULL'> | null = null;

  refuseAppend(_bytes: number, kind: 'events' | 'maintenance'): StoreError<'DISK_FULL'> | null {
    return kind === 'events' ? this.fullDisk : null;
  }

  /** Set it to refuse erasures. */
  tooManyErasures: StoreError<'OVERLOADED'> | null = null;

  refuseErasure(): StoreError<'OVERLOADED'> | null {
    return this.tooManyErasures;
  }

  commit(group: EncodedGroup): Promise<CommitOutcome> {
    return new Promise((resolve, reject) => {
      this.commits.push({ group, resolve, reject });
    });
  }

  waitForApplied(end: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (end <= this.appliedEnd) resolve();
      this.#waiting.push({ end, resolve });
      signal.addEventListener('abort', () => {
        reject(signal.reason as Error);
      });
    });
  }

  expiries(): Promise<ReadonlyMap<string, never>> {
    return Promise.resolve(new Map<string, never>());
  }

  positionOf(streamId: string, revision: number): Promise<number | null> {
    for (const one of this.log.slice(0, this.appliedAppends)) {
      const ordinal = revision - one.firstRevision;
      if (one.streamId === streamId && ordinal >= 0 && ordinal < one.count) {
        return Promise.resolve(one.firstPosition + ordinal);
      }
    }
    return Promise.resolve(null);
  }

  awaitLinearizable(): Promise<void> {
    return Promise.reject(UNUSED);
  }

  onApplied(listener: AppliedListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  stream(): Promise<StreamSummary | null> {
    return Promise.reject(UNUSED);
  }

  readonly removals = 0;

  metadata(): Promise<never> {
    return Promise.reject(UNUSED);
  }

  records(): never {
    throw UNUSED;
  }

  readAll(): AsyncIterable<readonly StoredAppend[]> {
    throw UNUSED;
  }

  readAt(): AsyncIterable<readonly StoredAppend[]> {
    throw UNUSED;
  }

  readStream(): AsyncIterable<readonly StoredAppend[]> {
    throw UNUSED;
  }

  loadStream(): Promise<never> {
    return Promise.reject(UNUSED);
  }

  loadIndexed(): Promise<null> {
    return Promise.resolve(null);
  }

  indexes(): Promise<never[]> {
    return Promise.resolve([]);
  }

  loadQuery(): Promise<null> {
    return Promise.resolve(null);
  }

  limitLoads(): void {
    // This store fetches no pages.
  }

  cacheEvents(): never {
    throw UNUSED;
  }

  /** Returns all applied appends: the pipeline filters the events. */
  async *readQuery(_query: Query, from: number): AsyncGenerator<readonly StoredAppend[]> {
    await Promise.resolve();
    yield this.log.slice(0, this.appliedAppends).filter((one) => one.firstPosition + one.count > from);
  }

  positionAtTime(): Promise<number> {
    return Promise.reject(UNUSED);
  }

  listStreams(): Promise<readonly StreamSummary[]> {
    return Promise.reject(UNUSED);
  }

  gauges(): Promise<ReadonlyMap<string, number>> {
    return Promise.resolve(new Map());
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #facts(need: DecisionNeed): DecisionFacts {
    const events = this.log
      .slice(0, this.appliedAppends)
      .flatMap((one) =>
        Array.from({ length: one.count }, (_, n) => ({ ...one.event(n), streamNumber: one.streamNumber })),
      );
    const heads = new Map<string, { streamNumber: number; lastRevision: number; lastPosition: number }>();
    const revisions = new Map<string, Map<string, number>>();
    for (const { streamId, streamNumber, revision, position, id } of events) {
      const ids = need.streams.get(streamId);
      if (ids === undefined) continue;
      heads.set(streamId, { streamNumber, lastRevision: revision, lastPosition: position });
      if (ids.some((wanted) => wanted.id === id))
        revisions.set(streamId, (revisions.get(streamId) ?? new Map<string, number>()).set(id, revision));
    }
    return { heads, retentions: new Map(), documents: new Map(), revisions };
  }
}

/** Runs everything that does not wait for a step of the test. */
export async function settle(): Promise<void> {
  for (let turn = 0; turn < 3; turn++) {
    await new Promise((resolve) => {
      setImmediate(resolve);
    });
  }
}
