/**
 * The operations of clients, for simulated and for real stores: all kinds of appends and reads on a
 * few busy streams, chosen by what the clients have learned. All drawn from the seed.
 */
import type { Query } from '../../../src/domain/query/query.ts';
import { hashText } from '../hash.ts';
import type { Answer, Condition, Expected, Part } from '../history/history.ts';
import type { SeededRandom } from '../seeded-random.ts';

/** An append of one stream, or a transaction. */
export type AppendIntent =
  | { readonly kind: 'append'; readonly parts: readonly [Part]; readonly condition: null }
  | { readonly kind: 'transaction'; readonly parts: readonly Part[]; readonly condition: Condition | null };

export interface ReadIntent {
  readonly kind: 'read';
  /** Null: the whole store. */
  readonly stream: string | null;
  /** Forwards: from `from` to the end. Backwards: the newest {@link NEWEST_EVENTS}. */
  readonly direction: 'forwards' | 'backwards';
  readonly from: number;
  readonly consistency: 'linearizable' | 'local' | { readonly atLeast: number };
}

/** An operation that a client is to perform. */
export type Intent = AppendIntent | ReadIntent;

/** The number of events that a backwards read asks for. */
export const NEWEST_EVENTS = 7;
const TAGS = 3;
const REMEMBERED = 50;

/** One workload for all clients of a run: they share what they have learned. */
export class Workload {
  readonly #random: SeededRandom;
  readonly #streams: readonly string[];
  readonly #versions = new Map<string, number>();
  readonly #repeatable: (readonly Part[])[] = [];
  #lastPosition = -1;
  #ids = 0;
  #fresh = 0;

  constructor(random: SeededRandom, streams: number) {
    this.#random = random;
    this.#streams = Array.from({ length: streams }, (_, i) => `busy-${i}`);
  }

  next(): Intent {
    const kind = this.#random.weighted({ append: 60, transaction: 15, read: 25 });
    if (kind === 'append') return { kind, parts: [this.#append()], condition: null };
    return kind === 'transaction' ? this.#transaction() : this.#read();
  }

  /** An append without an expected version or a condition. */
  plain(): Intent {
    return { kind: 'append', parts: [this.#part(this.#stream(), 'any')], condition: null };
  }

  /** Learns versions from the answer to an operation. Null: the outcome is unknown. */
  learn(intent: Intent, answer: Answer | null): void {
    const { result, version, failed } = answer ?? {};
    if (intent.kind === 'read') {
      if (typeof version !== 'number') return;
      if (intent.stream === null) this.#lastPosition = Math.max(this.#lastPosition, version);
      else this.#sawVersion(intent.stream, version);
    } else if (answer === null) this.#mayRepeat(intent.parts);
    else if (result === 'ok' || result === 'duplicate') {
      const versions = Array.isArray(version) ? (version as readonly number[]) : [version as number];
      for (const [i, { stream }] of intent.parts.entries()) this.#sawVersion(stream, versions[i] ?? 0);
      this.#mayRepeat(intent.parts);
    } else if (result === 'wrong-version' && typeof version === 'number' && failed !== undefined) {
      this.#sawVersion(failed, version);
    }
  }

  #sawVersion(stream: string, revision: number): void {
    if (revision > (this.#versions.get(stream) ?? -1)) this.#versions.set(stream, revision);
  }

  /** Remembers an append that may be sent again. */
  #mayRepeat(parts: readonly Part[]): void {
    if (this.#repeatable.length < REMEMBERED) this.#repeatable.push(parts);
    else this.#repeatable[this.#random.below(REMEMBERED)] = parts;
  }

  #append(): Part {
    const random = this.#random;
    const stream = this.#stream();
    const version = this.#versions.get(stream);
    const how = random.weighted({ any: 40, exact: 28, old: 6, exists: 5, fresh: 5, again: 12, mixed: 4 });
    if (how === 'exact') return this.#part(stream, version ?? 'no-stream');
    if (how === 'old') return this.#part(stream, Math.max(0, (version ?? 0) - random.below(3)));
    if (how === 'exists') return this.#part(stream, 'stream-exists');
    if (how === 'fresh') return this.#part(`new-${this.#fresh++}`, 'no-stream');
    const earlier = random.pick(this.#repeatable)?.[0];
    if (how === 'any' || earlier === undefined) return this.#part(stream, 'any');
    if (how === 'again') return earlier;
    // Known ids followed by a new one always conflict.
    return { stream: earlier.stream, expected: 'any', ids: [...earlier.ids, this.#id()] };
  }

  #transaction(): Intent {
    const random = this.#random;
    const earlier = random.pick(this.#repeatable.filter((parts) => parts.length > 1));
    if (earlier !== undefined && random.chance(0.15)) {
      return { kind: 'transaction', parts: earlier, condition: null };
    }
    const streams = [...new Set([this.#stream(), this.#stream()])];
    const parts = streams.map((stream) => {
      return this.#part(stream, random.chance(0.3) ? (this.#versions.get(stream) ?? 'no-stream') : 'any');
    });
    const after = this.#lastPosition - random.below(10);
    const condition = { tag: `tag-${random.below(TAGS)}`, after: after < 0 ? null : after };
    return { kind: 'transaction', parts, condition: random.chance(0.6) ? condition : null };
  }

  #read(): Intent {
    const random = this.#random;
    const stream = random.chance(0.3) ? null : this.#stream();
    const known = stream === null ? this.#lastPosition : (this.#versions.get(stream) ?? -1);
    const fresh = random.weighted({ linearizable: 6, atLeast: 2, local: 2 });
    const canWait = fresh === 'atLeast' && this.#lastPosition >= 0;
    const consistency = canWait ? { atLeast: this.#lastPosition } : fresh === 'linearizable' ? fresh : 'local';
    // A replica may lag behind the known events. Such reads go backwards from its end, which shows
    // how much it has.
    const direction = consistency === 'linearizable' && random.chance(0.5) ? 'forwards' : 'backwards';
    return { kind: 'read', stream, direction, from: Math.max(0, known - random.below(6)), consistency };
  }

  #stream(): string {
    return this.#random.pick(this.#streams) ?? 'busy-0';
  }

  #part(stream: string, expected: Expected): Part {
    const size = this.#random.pick([1, 1, 1, 2, 4]) ?? 1;
    return { stream, expected, ids: Array.from({ length: size }, () => this.#id()) };
  }

  #id(): string {
    const hex = (++this.#ids).toString(16).padStart(12, '0');
    return `${hashText(hex).toString(16).padStart(8, '0')}-0000-4000-8000-${hex}`;
  }
}

/** The tags of an event. They depend only on its id, so a repeated append is identical. */
export function tagsOf(id: string): string[] {
  const number = hashText(id);
  return number % 3 === 0 ? [`tag-${((number / 3) % TAGS) | 0}`] : [];
}

/** The data of an event. They depend only on its id and `bytesMax`. */
export function dataOf(id: string, bytesMax: number): Uint8Array {
  const number = hashText(`data of ${id}`);
  return new Uint8Array(number % (bytesMax + 1)).fill(number % 251);
}

/** Throws when an event has other data or tags than it was appended with. */
export function checkEvent(
  { id, data, tags }: { readonly id: string; readonly data: Uint8Array; readonly tags: readonly string[] },
  dataBytesMax: number,
): void {
  if (Buffer.compare(data, dataOf(id, dataBytesMax)) === 0 && tags.join() === tagsOf(id).join()) return;
  throw new Error(`event ${id} has other data or tags than were appended`);
}

/** The key under which {@link labelsOf} repeats the tags of an event in its metadata. */
export const LABELS = 'labels';

/** Repeats the tags of an event, so that a condition on a field can stand for one on a tag. */
export function labelsOf(id: string): Uint8Array {
  return new TextEncoder().encode(JSON.stringify({ [LABELS]: tagsOf(id) }));
}

/** Returns the query of a condition. If events have labels, half of all queries name that field. */
export function queryOf({ tag }: Condition, parts: readonly Part[], hasLabels: boolean): Query {
  const isByField = hasLabels && hashText(`query of ${parts[0]?.ids[0]}`) % 2 === 0;
  return {
    items: [
      isByField ? { types: [], tags: [], metadata: [{ key: [LABELS], value: tag }] } : { types: [], tags: [tag] },
    ],
  };
}
