/**
 * Feeds the dispatcher of a consumer group: first the open events of the last checkpoint, then the
 * next events of the source while there is room. Also reads replayed events, and dropped contents.
 */
import { isStoreError } from '../../../domain/errors.ts';
import { Backoff } from '../../../lib/flow/backoff.ts';
import { delay } from '../../../lib/clock.ts';
import type { Clock } from '../../../lib/clock.ts';
import { forEachArriving } from '../../../lib/flow/for-each-arriving.ts';
import { countFailures, FailureLog } from '../../../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../../../runtime/telemetry/logger.ts';
import type { GroupCheckpoint } from '../dispatch/checkpoint.ts';
import type { Dispatcher } from '../dispatch/dispatcher.ts';
import { RemovedStreams } from '../dispatch/removed-streams.ts';
import { LOAD_BYTES, LOAD_PLACES_MAX } from './event-source.ts';
import type { GroupEvents, ReadEvent } from './event-source.ts';
import type { Stalls } from '../stalls.ts';

/** What a feed works with. */
export interface GroupFeedParts {
  readonly group: string;
  readonly logger: Logger;
  readonly source: GroupEvents;
  /** Follows the events of the source that may be delivered. */
  readonly follow: GroupEvents['follow'];
  readonly dispatcher: Dispatcher;
  readonly stalls: Stalls;
  readonly clock: Clock;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  /** Whether more events may be read. Asked again with each {@link GroupFeed.pump}. */
  readonly hasRoom: () => boolean;
  /** The places of the replayed events to read now. */
  readonly nextReplayed: () => readonly number[];
  /** The dispatcher has got new input. */
  readonly changed: () => void;
  /**
   * Calls `load`, which adds contents that a consumer waits for, and hands them out at once. So an
   * event reaches its consumer even if its stream changes all the time.
   */
  readonly loaded: (load: () => void) => void;
  /** The source cannot be read, and a retry does not help. */
  readonly failed: (error: Error) => void;
}

const TASK = 'read the events of a consumer group';
const BACKOFF = { first: 50, longest: 2_000 };
/** Reads that fail this often in a row count as a stall. */
const FAILURES_TO_STALL = 5;
/** Contents of open events are dropped beyond this, and read again when they are needed. */
const RESTORED_BYTES_MAX = 1024 * 1024;
/**
 * More open events than any buffer has are a replay that was stored without the hashes of its keys.
 */
const RESTORED_MAX = 20_000;
/**
 * One turn of opening replayed events ends after this many reads, so that dropped contents get
 * theirs.
 */
const REPLAY_READS_MAX = 32;

export class GroupFeed {
  readonly #parts: GroupFeedParts;
  readonly #stopped = new AbortController();
  /** Since the source was last asked for new events, and for missing ones. */
  readonly #removed = { next: new RemovedStreams(), missing: new RemovedStreams() };
  readonly #failures: FailureLog;
  /** Since when a read of replayed events or dropped contents is awaited. Null: none is. */
  loadingSince: number | null = null;
  #wake: (() => void) | null = null;
  #isLive = false;

  constructor(parts: GroupFeedParts) {
    this.#parts = parts;
    this.#failures = new FailureLog(TASK, parts, { group: parts.group });
  }

  /** Whether new events arrive as they are appended. */
  get isLive(): boolean {
    return this.#isLive;
  }

  /** Whether the dispatcher has got all events of the source. */
  get isCaughtUp(): boolean {
    return this.#isLive && this.#wake === null && !this.#stopped.signal.aborted;
  }

  /** Events of these streams may have been removed or erased. */
  removed(streamIds: Iterable<string>): void {
    for (const removed of Object.values(this.#removed)) removed.removed(streamIds);
  }

  /**
   * Adds the open events of a checkpoint that was written at `createdAt`, in microseconds since the
   * epoch. Rejects on a permanent error, and when the feed is stopped.
   */
  async restore({ open }: GroupCheckpoint, createdAt: number): Promise<void> {
    const { dispatcher, clock } = this.#parts;
    // The previous leader's clock may have been ahead; that must not lengthen a delay.
    const writtenAt = clock.monotonicMillis() - Math.max(0, clock.nowMicros() - createdAt) / 1000;
    const byPlace = new Map(open.map((one) => [one.place, one]));
    await this.#load([...byPlace.keys()], ({ events, examined }) => {
      dispatcher.replay.open(examined, events);
      for (const event of events) {
        const { attempts, delayMillis = 0 } = byPlace.get(event.place) ?? {};
        if (open.length <= RESTORED_MAX || attempts !== 0) {
          dispatcher.offer(event, attempts, writtenAt + delayMillis);
        } else {
          dispatcher.replay.insert(event);
          dispatcher.replay.roomLeft += 1;
        }
      }
      if (dispatcher.bytes > RESTORED_BYTES_MAX) dispatcher.forgetContents();
    });
  }

  /** Begins to follow the source. */
  start(): void {
    const { dispatcher } = this.#parts;
    void this.run(() => this.#follow(dispatcher.examined));
  }

  /** Runs work that reads the source, and retries it after temporary errors. Never rejects. */
  run(work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    return this.#untilStopped(() => this.#retrying(() => work(this.#stopped.signal)));
  }

  /** Reads no more events. */
  stop(): void {
    if (!this.#stopped.signal.aborted) this.#stopped.abort(new Error('the consumer group has stopped reading'));
    this.#wakeUp();
  }

  /** To be called after each change of the dispatcher. */
  pump(): void {
    if (this.#wake !== null && this.#parts.hasRoom()) this.#wakeUp();
    if (this.loadingSince !== null) return;
    const { dispatcher, nextReplayed, clock } = this.#parts;
    const [missing, replayed] = [dispatcher.reloads.takeMissing(), nextReplayed()];
    if (missing.length + replayed.length === 0) return;
    this.loadingSince = clock.monotonicMillis();
    void this.#untilStopped(async () => {
      await this.#loadMissing(missing.toSorted((a, b) => a - b));
      await this.#loadReplayed(replayed);
      this.loadingSince = null;
      this.#parts.changed();
    });
  }

  async #follow(after: number | null): Promise<void> {
    const { dispatcher, follow, stalls, changed } = this.#parts;
    const removed = this.#removed.next;
    removed.clear();
    this.#isLive = false;
    await forEachArriving(follow(after, this.#stopped.signal), ({ events, examined, isLive }) => {
      const { demand } = dispatcher;
      const read = events.splice(0);
      for (const [at, event] of read.entries()) dispatcher.read(event, at < demand);
      if (read.some(({ streamId }) => removed.has(streamId))) dispatcher.forgetContents(removed);
      if (examined !== null) dispatcher.examine(examined);
      this.#isLive = isLive ?? this.#isLive;
      stalls.set('source', null);
      this.#failures.succeeded();
      changed();
      return this.#untilRoom();
    });
  }

  async #untilRoom(): Promise<void> {
    while (!this.#parts.hasRoom() && !this.#stopped.signal.aborted) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    this.#removed.next.clear();
  }

  #loadMissing(places: readonly number[]): Promise<void> {
    const { dispatcher, loaded } = this.#parts;
    return this.#load(places, ({ events, examined }) => {
      const found = new Map(events.map((event) => [event.place, event]));
      loaded(() => {
        for (const place of examined) dispatcher.load(place, found.get(place) ?? null);
      });
    });
  }

  #loadReplayed(places: readonly number[]): Promise<void> {
    const { dispatcher, loaded } = this.#parts;
    let [reads, bytes] = [0, 0];
    return this.#load(
      places,
      ({ events, examined }) => {
        for (const { content } of events) bytes += content.length;
        loaded(() => dispatcher.openReplayed(examined, events));
      },
      () => reads++ < REPLAY_READS_MAX && bytes < LOAD_BYTES,
    );
  }

  /** Runs work that only a stop ends. Reports any other error. Never rejects. */
  async #untilStopped(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!this.#stopped.signal.aborted) this.#parts.failed(asError(error));
    }
  }

  /** Reads events in parts. Does not keep those that may have been removed or erased meanwhile. */
  async #load(
    places: readonly number[],
    found: (part: { readonly events: readonly ReadEvent[]; readonly examined: readonly number[] }) => void,
    wantsMore = (): boolean => true,
  ): Promise<void> {
    const { source, dispatcher } = this.#parts;
    const removed = this.#removed.missing;
    let at = 0;
    while (at < places.length && wantsMore()) {
      await this.#retrying(async () => {
        removed.clear();
        const part = await source.load(places.slice(at, at + LOAD_PLACES_MAX), this.#stopped.signal);
        if (this.loadingSince !== null) this.loadingSince = this.#parts.clock.monotonicMillis();
        found(part);
        if (!removed.isEmpty) dispatcher.forgetContents(removed);
        at += part.examined.length;
      });
    }
  }

  /** Repeats the work after errors that are temporary. */
  async #retrying(work: () => Promise<void>): Promise<void> {
    const { signal } = this.#stopped;
    const backoff = new Backoff(BACKOFF, this.#parts.random);
    const { stalls } = this.#parts;
    for (let failures = 0; ; failures++) {
      signal.throwIfAborted();
      try {
        await work();
        if (failures === 0) return;
        stalls.set('source', null);
        this.#failures.succeeded();
        return;
      } catch (error) {
        signal.throwIfAborted();
        const isTemporary = isStoreError(error) && (error.retryable || error.is('DEADLINE_EXCEEDED'));
        // Other errors may name files of the server.
        const cause = isStoreError(error) ? error.message : 'see the log of the leader';
        if (!isTemporary || failures + 1 >= FAILURES_TO_STALL)
          stalls.set('source', `its events cannot be read: ${cause}`);
        if (!isTemporary) {
          countFailures(TASK, 1);
          throw error;
        }
        this.#failures.failed(error);
      }
      await delay(this.#parts.clock, backoff.next(), signal);
    }
  }

  #wakeUp(): void {
    const wake = this.#wake;
    this.#wake = null;
    wake?.();
  }
}

/** What was thrown, as an error. */
export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}
