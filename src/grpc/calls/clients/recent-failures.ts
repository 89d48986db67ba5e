/**
 * Counts the conflicts and refusals of each client in the last minutes.
 *
 * Invariant: memory stays below 4 MiB whatever clients do. A full map drops its lighter half, so
 * the counts of rare clients and streams may be too low, and none is ever too high.
 */
import type { ErrorCode, StoreError } from '../../../domain/errors.ts';
import type { CancelTimer, Clock } from '../../../lib/clock.ts';

export interface Failures {
  conflicts: number;
  refusals: number;
  readonly streams: Map<string, number>;
  readonly causes: Map<string, number>;
}

/** Gets the worst client of a minute that had many failures, and their total. */
export type OnMany = (client: string, failures: Failures, total: number) => void;

interface Minute {
  readonly endsAt: number;
  readonly clients: Map<string, Failures>;
  total: number;
}

const KINDS: Partial<Record<ErrorCode, 'conflicts' | 'refusals'>> = {
  WRONG_EXPECTED_VERSION: 'conflicts',
  APPEND_CONDITION_FAILED: 'conflicts',
  EVENT_ID_CONFLICT: 'conflicts',
  OVERLOADED: 'refusals',
  UNAUTHENTICATED: 'refusals',
  PERMISSION_DENIED: 'refusals',
  INVALID_ARGUMENT: 'refusals',
  STREAM_TOMBSTONED: 'refusals',
};
const MINUTE_MILLIS = 60_000;
const MINUTES = 5;
const MANY_PER_MINUTE = 100;
const CLIENTS_MAX = 128;
const TEXTS_MAX = 8;
const TEXT_LENGTH_MAX = 120;
/** Imports ask about a stream with this version, which is meant to fail. */
const PROBE = String(Number.MAX_SAFE_INTEGER);

export class RecentFailures {
  readonly #clock: Clock;
  readonly #onMany: OnMany;
  /** The newest comes first. A minute begins with its first failure. */
  #minutes: Minute[] = [];
  #cancel: CancelTimer | undefined;
  #isStopped = false;

  constructor(clock: Clock, onMany: OnMany) {
    this.#clock = clock;
    this.#onMany = onMany;
  }

  /** Counts the error if it is a conflict or a refusal. */
  add(clientOf: () => string, error: StoreError): void {
    const kind = KINDS[error.code];
    if (kind === undefined || (error.is('WRONG_EXPECTED_VERSION') && error.details.expected === PROBE)) return;
    const minute = this.#minute();
    const client = clientOf();
    const failures = minute.clients.get(client) ?? noFailures();
    if (!minute.clients.has(client)) makeRoom(minute.clients, CLIENTS_MAX, totalOf);
    minute.clients.set(client, failures);
    failures[kind] += 1;
    // Failures without a stream count too, or the stream of a rare one would seem to be to blame.
    count(failures.streams, clipped(streamOf(error) ?? ''), 1);
    const limit = error.is('OVERLOADED') ? `: ${error.details.queue}` : '';
    count(failures.causes, clipped(error.code + limit), 1);
    if (++minute.total !== MANY_PER_MINUTE || this.#isStopped) return;
    this.#cancel = this.#clock.setTimer(Math.max(0, minute.endsAt - this.#clock.monotonicMillis()), () => {
      for (const worst of heaviestFirst(minute.clients, totalOf).slice(0, 1)) this.#onMany(...worst, minute.total);
    });
  }

  /** Returns the sums of the last minutes, by client. */
  sums(): Map<string, Failures> {
    const sums = new Map<string, Failures>();
    for (const [client, failures] of this.#recent().flatMap(({ clients }) => [...clients])) {
      const sum = sums.getOrInsertComputed(client, noFailures);
      sum.conflicts += failures.conflicts;
      sum.refusals += failures.refusals;
      for (const entry of failures.streams) count(sum.streams, ...entry);
      for (const entry of failures.causes) count(sum.causes, ...entry);
    }
    return sums;
  }

  /** Leaves no timer behind. */
  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  #minute(): Minute {
    const now = this.#clock.monotonicMillis();
    const [newest] = this.#minutes;
    if (newest !== undefined && now < newest.endsAt) return newest;
    const minute: Minute = { endsAt: now + MINUTE_MILLIS, clients: new Map(), total: 0 };
    this.#minutes = [minute, ...this.#recent()];
    return minute;
  }

  #recent(): Minute[] {
    const since = this.#clock.monotonicMillis() - (MINUTES - 1) * MINUTE_MILLIS;
    return this.#minutes.filter(({ endsAt }) => endsAt > since);
  }
}

/** Returns the text with the highest count, or empty text if there is none. */
export function mostFrequent(counts: ReadonlyMap<string, number>): string {
  return heaviestFirst(counts, Number)[0]?.[0] ?? '';
}

/** Shortens a client's text. It copies, because a slice would keep the whole text in memory. */
export function clipped(text: string): string {
  return text.length > TEXT_LENGTH_MAX ? Buffer.from(`${text.slice(0, TEXT_LENGTH_MAX)}…`).toString() : text;
}

function streamOf(error: StoreError): string | undefined {
  return 'streamId' in error.details ? (error.details.streamId ?? undefined) : undefined;
}

function noFailures(): Failures {
  return { conflicts: 0, refusals: 0, streams: new Map(), causes: new Map() };
}

function totalOf({ conflicts, refusals }: Failures): number {
  return conflicts + refusals;
}

function count(counts: Map<string, number>, text: string, more: number): void {
  if (!counts.has(text)) makeRoom(counts, TEXTS_MAX, Number);
  counts.set(text, (counts.get(text) ?? 0) + more);
}

function makeRoom<T>(map: Map<string, T>, max: number, weight: (value: T) => number): void {
  if (map.size >= max) for (const [key] of heaviestFirst(map, weight).slice(max / 2)) map.delete(key);
}

function heaviestFirst<T>(map: ReadonlyMap<string, T>, weight: (value: T) => number): [string, T][] {
  return [...map].sort(([, one], [, other]) => weight(other) - weight(one));
}
