/**
 * Looks up the entries that must exist according to the records. Works in batches, so that memory
 * is bounded and reads are few.
 */
import type { KeyValueReader } from '../key-value/key-value.ts';
import type { ProblemList, StateProblemKind } from './problem-list.ts';

const BATCH = 2048;

interface Expectation {
  readonly key: Uint8Array;
  /** The entry may have this key instead. */
  readonly otherKey: Uint8Array | null;
  readonly kind: StateProblemKind;
  /**
   * Returns null if the value is correct, otherwise the problem. Not called if the entry is
   * missing.
   */
  readonly judge: (value: Uint8Array) => string | null;
  /** Names the entry in messages. */
  readonly name: () => string;
}

export class ExpectedEntries {
  readonly #reader: KeyValueReader;
  readonly #problems: ProblemList;
  #waiting: Expectation[] = [];

  constructor(reader: KeyValueReader, problems: ProblemList) {
    this.#reader = reader;
    this.#problems = problems;
  }

  /** Adds an entry to be looked up by the next {@link settle}. */
  expect(
    kind: StateProblemKind,
    key: Uint8Array,
    name: () => string,
    judge: (value: Uint8Array) => string | null,
    otherKey: Uint8Array | null = null,
  ): void {
    this.#waiting.push({ key, otherKey, kind, judge, name });
  }

  /** Expects an entry with exactly this value, under one of the keys. */
  expectValue(key: Uint8Array, value: Uint8Array, name: () => string, otherKey: Uint8Array | null = null): void {
    const judge = (found: Uint8Array): string | null =>
      Buffer.compare(found, value) === 0 ? null : 'has a wrong value';
    this.expect('index', key, name, judge, otherKey);
  }

  /** Looks up the waiting entries in full batches; with `all`, also the remaining ones. */
  async settle(all = false): Promise<void> {
    while (this.#waiting.length >= (all ? 1 : BATCH)) {
      const batch = this.#waiting.slice(0, BATCH);
      this.#waiting = this.#waiting.slice(BATCH);
      const values = await this.#problems.guard(() => this.#reader.getMany(batch.map(({ key }) => key)));
      for (const [i, value] of (values ?? []).entries()) {
        const expectation = batch[i];
        if (expectation === undefined) continue;
        const found = value ?? (await this.#other(expectation));
        const verdict = found === null ? 'is missing' : expectation.judge(found);
        if (verdict !== null) this.#problems.add(expectation.kind, `${expectation.name()} ${verdict}`);
      }
    }
  }

  async #other({ otherKey }: Expectation): Promise<Uint8Array | null> {
    if (otherKey === null) return null;
    const values = await this.#problems.guard(() => this.#reader.getMany([otherKey]));
    return values?.[0] ?? null;
  }
}
