/**
 * Numbers our positions for clients. To them, position 0 means "before the first event"; here, it
 * is the first event. So clients see positions that are one higher than the store's.
 *
 * Clients do not say which lineage a position is from. So from a fork on, their positions continue
 * at the time of the fork in microseconds. No store takes a million events a second for long, so
 * neither the parent nor a sibling has used these numbers, and those that they did use are refused.
 */
import { status as Code } from '@grpc/grpc-js';
import type { ForkPoint } from '../../../domain/store-identity.ts';
import { CompatibleError } from '../../../wire/kurrent/compatible-error.ts';

/** From our position `from` on, clients see positions that are higher by `shift` plus one. */
interface Section {
  readonly from: number;
  readonly shift: number;
}

const FIRST: Section = { from: -1, shift: 0 };

/**
 * Converts between the positions of one store and those that KurrentDB clients see. A parameter
 * `named` is the position that a client has sent, minus one.
 */
export class Numbering {
  readonly #sections: readonly Section[];

  /** `forks` are the forks that led to the store, oldest first. All numbers are above `base`. */
  constructor(forks: readonly ForkPoint[], base = 0) {
    this.#sections = forks.reduce(
      (sections, { position, at }) => {
        const shift = Math.max(at - position, (sections.at(-1) ?? FIRST).shift + 1);
        return [...sections.filter(({ from }) => from < position), { from: position, shift }];
      },
      [{ ...FIRST, shift: base }],
    );
  }

  /** The client's number for our position. */
  write(position: number): number {
    if (this.#sections.length === 1) return position + 1 + (this.#sections[0] ?? FIRST).shift;
    return position + 1 + (this.#sections.findLast(({ from }) => from <= position) ?? FIRST).shift;
  }

  /** Returns our last position that is not beyond the named one. */
  atOrBefore(named: number): number {
    const at = this.#sections.findLastIndex(({ from, shift }) => from + shift <= named);
    const { shift } = this.#sections[at] ?? FIRST;
    return Math.min(named - shift, (this.#sections[at + 1]?.from ?? Infinity) - 1);
  }

  /**
   * Converts a position that the client has seen to the store's position. Throws if it belongs to
   * another lineage.
   */
  seen(named: number): number {
    const position = this.atOrBefore(named);
    if (this.write(position) !== named + 1) throw lostPosition(named, this.write(position));
    return position;
  }

  /**
   * Like {@link seen}, for an inclusive start. Clients also name the number after a position that
   * they have seen.
   */
  first(named: number): number {
    const position = this.atOrBefore(named);
    return this.write(position) === named ? position + 1 : this.seen(named);
  }
}

function lostPosition(named: number, shared: number): Error {
  const problem = `the store was restored or forked after position ${shared}, and position ${named + 1} is not valid here`;
  return new CompatibleError(Code.FAILED_PRECONDITION, `${problem}: start over`, 'invalid-position', {});
}
