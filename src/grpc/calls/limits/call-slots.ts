/**
 * Counts calls, and decides whether there is a slot for another. The number of slots is bounded,
 * and one connection never gets all of them. The rule is the one by which addresses share the
 * slots for connections (`src/runtime/net/connection-slots.ts`). It does not apply to addresses
 * here, because many clients may share one.
 *
 * A few connections could still take all slots together, and streaming calls may keep them
 * forever. So the last slots are reserved for calls with a single response, and for connections
 * that have hardly any calls.
 */
import { SHARE_OF_FREE } from '../../../runtime/net/connection-slots.ts';

/** Whose calls they are: the HTTP/2 session of a connection, or the address of a new one. */
export type CallSource = object | string;

/** The share of all slots that a call must leave free, by how many calls its connection has. */
const RESERVED = { streaming: { many: 1 / 8, few: 1 / 16 }, single: { many: 1 / 32, few: 0 } };
const MANY_CALLS = 4;

/** Whether a call has one response or a stream of them. */
export type CallKind = keyof typeof RESERVED;

/** Returns how many streaming calls busy connections get together, and one of them alone. */
export function streamingMax(slots: number): { readonly all: number; readonly ofOne: number } {
  const all = Math.ceil(slots * (1 - RESERVED.streaming.many));
  return { all, ofOne: Math.ceil((all * SHARE_OF_FREE) / (SHARE_OF_FREE + 1)) };
}

export class CallSlots {
  readonly max: number;
  readonly #byCaller = new Map<CallSource, number>();
  #count = 0;

  /** `max`: the maximum number of calls at once. */
  constructor(max: number) {
    this.max = max;
  }

  /** The number of calls that have a slot. */
  get count(): number {
    return this.#count;
  }

  /** Whether all free slots are reserved for calls with a single response. */
  get areShort(): boolean {
    return this.#count >= this.max * (1 - RESERVED.streaming.few);
  }

  /**
   * Returns whether this caller has no slot for another call. Without `kind`, no slot is reserved.
   */
  isFullFor(caller: CallSource, kind?: CallKind): boolean {
    const held = this.#byCaller.get(caller) ?? 0;
    const reserved = kind === undefined ? 0 : RESERVED[kind][held < MANY_CALLS ? 'few' : 'many'];
    return held >= SHARE_OF_FREE * (Math.ceil(this.max * (1 - reserved)) - this.#count);
  }

  /** Counts a call. Each needs one {@link leave}. */
  enter(caller: CallSource): void {
    this.#count += 1;
    this.#byCaller.set(caller, (this.#byCaller.get(caller) ?? 0) + 1);
  }

  leave(caller: CallSource): void {
    const left = (this.#byCaller.get(caller) ?? 0) - 1;
    this.#count -= 1;
    if (left > 0) this.#byCaller.set(caller, left);
    else this.#byCaller.delete(caller);
  }
}
