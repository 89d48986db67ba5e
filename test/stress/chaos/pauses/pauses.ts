/**
 * Judges how long each client goes without progress. Only the part of a pause counts during which a
 * majority of the members was healthy. Times are milliseconds of `performance.now`.
 */
import type { HistoryLine } from '../../../support/history/history.ts';

/** No client may pause for longer while a majority is healthy. */
export const PAUSE_MILLIS_MAX = 10_000;

interface Span {
  readonly from: number;
  to: number;
}

/** The longest pause of a client, and when it began. */
export interface Pause {
  readonly client: string;
  readonly from: number;
  readonly millis: number;
}

export class Pauses {
  readonly #healthy: Span[] = [];
  readonly #pauses = new Map<string, Span[]>();

  /**
   * Says whether a majority is healthy from now on. Pauses count anew, because the limit holds for
   * each fault. The last call must pass false.
   */
  setHealthy(isHealthy: boolean, now = performance.now()): void {
    const open = this.#healthy.find(({ to }) => to === Infinity);
    if (open !== undefined) open.to = now;
    if (isHealthy) this.#healthy.push({ from: now, to: Infinity });
  }

  /** Records that a client has started or made progress. Its next pause begins now. */
  progress(client: string, now = performance.now()): void {
    const last = this.#pauses.get(client)?.at(-1);
    if (last !== undefined) last.to = now;
    this.#add(client, { from: now, to: Infinity });
  }

  /** Adds the pauses of the subscribers in a history, and of its `count` other clients. */
  addHistory(lines: readonly HistoryLine[], count: number): void {
    // After each call without an answer, its client takes the next free number.
    const names = Array.from({ length: count }, (_, at) => `client ${at + 1}`);
    const acknowledged = new Map<string, number>();
    const delivered = new Map<string, number>();
    for (const { client, call, ret, op, result, ids = [] } of lines) {
      const now = (ret ?? call) / 1000;
      if (typeof client === 'string') {
        // A subscriber waits only while there is an event for it.
        const due = ids.flat().reduce((first, id) => Math.min(first, acknowledged.get(id) ?? now), now);
        this.#add(`subscriber to ${client}`, { from: Math.max(due, delivered.get(client) ?? 0), to: now });
        delivered.set(client, now);
        continue;
      }
      const name = names[client - 1] ?? '';
      if (ret === undefined) names.push(name);
      if (ret !== undefined || !this.#pauses.has(name)) this.progress(name, now);
      if (op !== 'read' && result === 'ok') for (const id of ids.flat()) acknowledged.set(id, now);
    }
  }

  /** The longest pause of each client, longest first. */
  longest(): Pause[] {
    const all = Array.from(this.#pauses, ([client, pauses]) => {
      let longest = { client, from: 0, millis: 0 };
      for (const healthy of this.#healthy) {
        for (const pause of pauses) {
          const from = Math.round(Math.max(pause.from, healthy.from));
          const millis = Math.round(Math.min(pause.to, healthy.to)) - from;
          if (millis > longest.millis) longest = { client, from, millis };
        }
      }
      return longest;
    });
    return all.sort((a, b) => b.millis - a.millis);
  }

  /** Describes each client that paused for too long. */
  violations(): string[] {
    return this.longest()
      .filter(({ millis }) => millis > PAUSE_MILLIS_MAX)
      .map(({ client, from, millis }) => {
        const when = `from ${(from / 1000).toFixed(1)} s on`;
        return `pause: ${client} made no progress for ${millis} ms ${when}; the limit is ${PAUSE_MILLIS_MAX} ms`;
      });
  }

  #add(client: string, pause: Span): void {
    const pauses = this.#pauses.get(client) ?? [];
    pauses.push(pause);
    this.#pauses.set(client, pauses);
  }
}
