/**
 * One stream as a consistency boundary. Its state is the fold of the events that can be read.
 *
 * Invariant: a cached state or a snapshot is continued only while its last event is still in the
 * stream. Revisions do not show that, because a deleted stream continues them.
 */
import type { AppendResult } from '../../domain/append.ts';
import { WrongExpectedVersionError } from '../errors.ts';
import type { Expected, NewEvent } from '../new-event.ts';
import type { DomainEvent } from '../typed/typed-event.ts';
import type { UntypedClient } from '../typed/untyped-client.ts';
import type { Boundary, Folded, Mark, NextCall } from './boundary.ts';
import type { Rules } from './decider.ts';
import { hold } from './held-state.ts';
import type { Snapshots } from './snapshots.ts';
import type { Origin, StateCache } from './state-cache.ts';
import { batchesOf, firstOf, isMarked, markOf } from './stream-events.ts';

/** What the commands of one handler share. */
export interface StreamParts<State, E extends DomainEvent> {
  readonly client: UntypedClient;
  readonly rules: Rules<State, never, E>;
  readonly cache: StateCache<State> | null;
  readonly snapshots: Snapshots<State> | null;
}

/** The result of a read: the state, the first event that it added, and the last one in it. */
interface Read<State> {
  readonly state: State;
  readonly first: Mark | null;
  readonly last: Mark | null;
}

/** The boundary of one command on one stream. */
export class StreamBoundary<State, E extends DomainEvent> implements Boundary<State> {
  readonly streamId: string;
  readonly key: string;
  readonly #parts: StreamParts<State, E>;
  readonly #nextCall: NextCall;
  #folded: Folded<State> | null = null;
  #origin: Origin | undefined;
  /**
   * From the last conflict. No read tells the revision of a stream whose events have all expired.
   */
  #actualRevision: number | null = null;

  constructor(parts: StreamParts<State, E>, streamId: string, nextCall: NextCall) {
    this.#parts = parts;
    this.streamId = streamId;
    this.key = `stream ${streamId}`;
    this.#nextCall = nextCall;
  }

  cached(): Folded<State> | null {
    const entry = this.#parts.cache?.get(this.streamId);
    this.#origin = entry?.origin;
    return (this.#folded = entry?.folded ?? null);
  }

  async load(conflict?: Error): Promise<Folded<State>> {
    const wrong = conflict instanceof WrongExpectedVersionError ? conflict : null;
    const { state, last } = (await this.#continued(wrong)) ?? (await this.#loadAnew());
    return this.#keep(state, last);
  }

  includes(): boolean {
    return true;
  }

  async append(events: readonly (NewEvent & { readonly id: string })[], next: State): Promise<AppendResult> {
    const expectedVersion: Expected = this.#folded?.last?.revision ?? this.#actualRevision ?? 'no-stream';
    // With `missedEvents`, a deleted stream does not match its last revision.
    const options = { ...this.#nextCall(), expectedVersion, missedEvents: typeof expectedVersion === 'number' };
    const result = await this.#parts.client.append(this.streamId, events, options).catch((error: unknown) => {
      if (error instanceof WrongExpectedVersionError) this.#actualRevision = error.actualRevision;
      throw error;
    });
    if (result.duplicate || this.#parts.cache === null) return result;
    const { lastRevision: revision, lastPosition: position } = result;
    this.#keep(next, { id: events.at(-1)?.id ?? '', revision, position, erased: false });
    return result;
  }

  #keep(state: State, last: Mark | null): Folded<State> {
    this.#folded = { held: hold(state), last };
    if (this.#origin !== undefined) this.#parts.cache?.set(this.streamId, this.#folded, this.#origin);
    return this.#folded;
  }

  /** The known state with the events after it. Null: it cannot be continued. */
  async #continued(conflict: WrongExpectedVersionError | null): Promise<Omit<Read<State>, 'first'> | null> {
    const { held, last = null } = this.#folded ?? {};
    if (held?.isReusable !== true || last === null) return null;
    const missed = conflict?.missedEvents ?? [];
    const newest = missed.at(-1);
    if (newest === undefined || missed[0]?.revision !== last.revision + 1) return this.#read(held.take(), last);
    return { state: this.#parts.rules.afterStored(held.take(), missed), last: markOf(newest) };
  }

  async #loadAnew(): Promise<Read<State>> {
    const { client, rules, cache, snapshots } = this.#parts;
    this.#origin = cache?.begin(this.streamId);
    const stored = (await snapshots?.read(this.streamId, this.#nextCall)) ?? null;
    const snapshot = stored?.snapshot ?? null;
    // A snapshot has too much once the stream is truncated.
    const isWhole =
      snapshot !== null && isMarked(await firstOf(client, this.streamId, this.#nextCall()), snapshot.first);
    let read = isWhole ? await this.#read(snapshot.state, snapshot.last) : null;
    const first = read === null ? undefined : snapshot?.first;
    while (read === null) read = await this.#read(rules.initial(), null);
    if (snapshots === null || stored === null || read.first === null || read.last === null) return read;
    if (read.last.revision - read.first.revision + 1 >= snapshots.every) {
      const next = { state: read.state, first: first ?? read.first, last: read.last };
      await snapshots.write(this.streamId, next, stored.expected, this.#nextCall);
    }
    return read;
  }

  /** Folds the events after `after`. Null: it is gone, or events were removed during the read. */
  async #read(start: State, after: Mark | null): Promise<Read<State> | null> {
    const { client, rules } = this.#parts;
    let [state, last, awaited] = [start, after, after];
    let first: Mark | null = null;
    for await (const batch of batchesOf(client, this.streamId, { ...this.#nextCall(), from: after?.revision })) {
      if (awaited !== null && !isMarked(batch[0], awaited)) return null;
      const events = awaited === null ? batch : batch.slice(1);
      awaited = null;
      const [oldest, newest] = [events[0], events.at(-1)];
      if (oldest === undefined || newest === undefined) continue;
      if (newest.revision !== (last?.revision ?? oldest.revision - 1) + events.length) return null;
      state = rules.afterStored(state, events);
      first ??= markOf(oldest);
      last = markOf(newest);
    }
    return awaited === null ? { state, first, last } : null;
  }
}
