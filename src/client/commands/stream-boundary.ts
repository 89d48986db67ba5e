/**
 * One stream as a consistency boundary. Its state is the fold of the events that can be read.
 *
 * Invariant: a cached state or a snapshot is continued only while its last event is still in the
 * stream. Revisions do not show that, because a deleted stream continues them, and a restored store
 * uses them again.
 */
import type { AppendResult } from '../../domain/append.ts';
import { isSameStore } from '../../domain/store-identity.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { StoreChangedError, WrongExpectedVersionError } from '../errors.ts';
import type { Expected, NewEvent } from '../new-event.ts';
import type { DomainEvent } from '../typed/typed-event.ts';
import type { UntypedClient } from '../typed/untyped-client.ts';
import type { Boundary, FoldedState, EventRef, NextCall } from './boundary.ts';
import type { DeciderRunner } from './decider.ts';
import type { HeldState } from './state/held-state.ts';
import type { CommandSnapshots } from './snapshots.ts';
import type { CacheOrigin, CommandStateCache } from './state-cache.ts';
import { batchesOf, firstOf, matchesRef, refOf } from './stream-events.ts';
import type { TurnKeys } from './turns.ts';

/** What the commands of one handler share. */
export interface StreamParts<State, E extends DomainEvent> {
  readonly client: UntypedClient;
  readonly runner: DeciderRunner<State, never, E>;
  readonly cache: CommandStateCache<State> | null;
  readonly snapshots: CommandSnapshots<State> | null;
  /**
   * The store that answered last, for streams without events, whose reads name none. If it is
   * outdated, the store refuses it once, and the stream is loaded again.
   */
  lastStore: StoreIdentity | null;
}

/** The result of a read, with the first event that it added. */
interface Read<State> extends FoldedState<State> {
  readonly first: EventRef | null;
  /** How many of the added events are erased. */
  readonly erased: number;
}

/** The boundary of one command on one stream. */
export class StreamBoundary<State, E extends DomainEvent> implements Boundary<State> {
  readonly streamId: string;
  readonly isStream = true;
  readonly keys: TurnKeys;
  readonly #parts: StreamParts<State, E>;
  readonly #nextCall: NextCall;
  #folded: FoldedState<State> | null = null;
  #origin: CacheOrigin | undefined;
  /**
   * The revision that the last conflict reported. No read tells the revision of a stream whose
   * events have all expired.
   */
  #actualRevision: number | null = null;

  constructor(parts: StreamParts<State, E>, streamId: string, nextCall: NextCall) {
    this.#parts = parts;
    this.streamId = streamId;
    this.keys = { exclusive: [`stream ${streamId}`], shared: [] };
    this.#nextCall = nextCall;
  }

  cached(): FoldedState<State> | null {
    const entry = this.#parts.cache?.get(this.streamId);
    this.#origin = entry?.origin;
    this.#folded = entry?.folded ?? null;
    // An append that names no store would not notice a restore. The read that continues it does.
    return this.#folded?.store === null ? null : this.#folded;
  }

  async load(conflict?: Error): Promise<FoldedState<State>> {
    const wrong = conflict instanceof WrongExpectedVersionError ? conflict : null;
    return this.#keep((await this.#continued(wrong)) ?? (await this.#loadAnew()));
  }

  includes(): boolean {
    return true;
  }

  async append(events: readonly (NewEvent & { readonly id: string })[], next: HeldState<State>): Promise<AppendResult> {
    const expectedVersion: Expected = this.#folded?.last?.revision ?? this.#actualRevision ?? 'no-stream';
    const store = this.#folded?.store ?? null;
    // With `missedEvents`, a deleted stream does not match its last revision.
    const checks = typeof expectedVersion === 'number' ? { missedEvents: true, store } : {};
    const options = { ...this.#nextCall(), expectedVersion, ...checks };
    const result = await this.#parts.client.append(this.streamId, events, options).catch((error: unknown) => {
      if (error instanceof WrongExpectedVersionError) this.#actualRevision = error.actualRevision;
      if (error instanceof StoreChangedError) this.#startOver(error.actual);
      throw error;
    });
    if (result.duplicate || this.#parts.cache === null) return result;
    const { lastRevision: revision, lastPosition: position } = result;
    this.#keep({ held: next, last: { id: events.at(-1)?.id ?? '', revision, position, erased: false }, store });
    return result;
  }

  #startOver(store: StoreIdentity): void {
    this.#parts.lastStore = store;
    this.#folded = null;
    this.#actualRevision = null;
  }

  #keep(folded: FoldedState<State>): FoldedState<State> {
    this.#folded = folded;
    if (this.#origin !== undefined) this.#parts.cache?.set(this.streamId, this.#folded, this.#origin);
    return this.#folded;
  }

  /** Returns the known state with the events after it. Returns null if it cannot be continued. */
  async #continued(conflict: WrongExpectedVersionError | null): Promise<FoldedState<State> | null> {
    const { held, last = null, store = null } = this.#folded ?? {};
    if (held?.isReusable !== true || last === null) return null;
    if (this.#origin !== undefined && this.#parts.cache?.isExpired(this.#origin) === true) return null;
    const missed = conflict?.missedEvents ?? [];
    const newest = missed.at(-1);
    if (newest !== undefined && missed[0]?.revision === last.revision + 1) {
      return { held: this.#parts.runner.evolveStored(held, missed), last: refOf(newest), store };
    }
    const read = await this.#read(held, last);
    return store === null || isSameStore(store, read?.store ?? store) ? read : null;
  }

  async #loadAnew(): Promise<Read<State>> {
    const { client, runner, cache, snapshots } = this.#parts;
    this.#origin = cache?.begin(this.streamId);
    const stored = (await snapshots?.read(this.streamId, this.#nextCall)) ?? null;
    const snapshot = stored?.snapshot ?? null;
    // Once the stream is truncated, a snapshot includes events that can no longer be read.
    const isWhole =
      snapshot !== null && matchesRef(await firstOf(client, this.streamId, this.#nextCall()), snapshot.first);
    let read = isWhole ? await this.#read(snapshot.held, snapshot.last) : null;
    const base = read === null ? null : snapshot;
    while (read === null) read = await this.#read(runner.initial(), null);
    if (snapshots === null || stored === null || read.first === null || read.last === null) return read;
    const { held, first, last, erased } = read;
    const count = last.revision - first.revision + 1;
    if (count < snapshots.every) return read;
    const foldAgain = async (): Promise<HeldState<State> | null> => {
      const again = await (base === null
        ? this.#read(runner.initial(), null, { limit: count })
        : this.#read(base.parseAgain(), base.last, { limit: count + 1 }));
      const isSame =
        again?.erased === erased &&
        matchesRef(again.first ?? undefined, first) &&
        matchesRef(again.last ?? undefined, last);
      return isSame ? again.held : null;
    };
    const next = { held, first: base?.first ?? first, last, foldAgain };
    await snapshots.write(this.streamId, next, stored.expected, this.#nextCall);
    return read;
  }

  /**
   * Folds the events after `after`. Returns null if that event is gone, or if events were lost
   * during the read.
   */
  async #read(
    start: HeldState<State>,
    after: EventRef | null,
    bounds: { limit?: number } = {},
  ): Promise<Read<State> | null> {
    const { client, runner } = this.#parts;
    const read = client.readStream(this.streamId, { ...this.#nextCall(), from: after?.revision, ...bounds });
    let held = start;
    let first: EventRef | null = null;
    let last = after;
    let awaited = after;
    let erased = 0;
    try {
      for await (const batch of batchesOf(read)) {
        if (awaited !== null && !matchesRef(batch[0], awaited)) return null;
        const events = awaited === null ? batch : batch.slice(1);
        awaited = null;
        const oldest = events[0];
        const newest = events.at(-1);
        if (oldest === undefined || newest === undefined) continue;
        if (newest.revision !== (last?.revision ?? oldest.revision - 1) + events.length) return null;
        held = runner.evolveStored(held, events);
        for (const event of events) if (event.erased) erased += 1;
        first ??= refOf(oldest);
        last = refOf(newest);
      }
    } catch (error) {
      if (error instanceof StoreChangedError) return null;
      throw error;
    }
    if (awaited !== null) return null;
    if (last !== null) this.#parts.lastStore = read.store;
    return { held, first, last, erased, store: this.#parts.lastStore };
  }
}
