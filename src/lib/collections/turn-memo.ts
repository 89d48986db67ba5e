/**
 * Remembers one result until the end of the turn of the event loop. Work that is woken together,
 * such as the subscribers of an append, can share it, and nothing stays in memory afterwards.
 */
import { oncePerTurn } from '../clock.ts';

export class TurnMemo<Key, Value> {
  readonly #compute: (key: Key) => Value;
  readonly #isSame: (one: Key, other: Key) => boolean;
  #last: { readonly key: Key; readonly value: Value } | null = null;
  readonly #forgetSoon = oncePerTurn(() => {
    this.#last = null;
  });

  /** `compute` must be pure. Callers must change neither keys nor results. */
  constructor(compute: (key: Key) => Value, isSame: (one: Key, other: Key) => boolean = Object.is) {
    this.#compute = compute;
    this.#isSame = isSame;
  }

  /** The result for `key`: the previous one, if that was for the same key and in this turn. */
  get(key: Key): Value {
    if (this.#last === null || !this.#isSame(this.#last.key, key)) {
      this.#last = { key, value: this.#compute(key) };
      this.#forgetSoon();
    }
    return this.#last.value;
  }
}
