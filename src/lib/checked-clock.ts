/**
 * The clock of a server: the system clock, checked against two other sources. The monotonic clock
 * shows its jumps. If a majority of the voters contradicts it, their nearest time is used instead.
 * If they disagree and no majority confirms a time, it is in doubt. Whatever cannot be undone must
 * then use {@link earliestMicros} or {@link latestMicros}, whichever errs on the safe side.
 *
 * The voters' times run on with the monotonic clock. So a jump is caught at its first reading, even
 * if it lets new TLS connections fail. Members must report their system clocks, and never this
 * clock, or they would keep each other from following a correction.
 */
import type { Clock } from './clock.ts';
import { roughDuration } from './text/quantities.ts';

/** Differences between the clocks of two members are normal up to this. */
export const AHEAD_MICROS = 60_000_000;
/** How long a clock must run without a jump before it is believed. */
export const STEADY_MILLIS = 15 * 60 * 1000;

/** The end of a refusal while the time is in doubt. */
export const CLOCKS_DISAGREE =
  'the clocks of the members disagree, and no majority confirms a time; correct the wrong clock, or start the absent members';

/** Any clock, with what a {@link CheckedClock} knows besides. */
export type ServerClock = Clock & Partial<Pick<CheckedClock, 'aheadMicros' | 'openJump' | 'problem' | 'doubt'>>;
/** The earliest and the latest time that a voter's clock shows now, in microseconds. */
type Doubt = { readonly earliest: number; readonly latest: number };
type ClockLog = { warn(message: string, fields: Record<string, number>): void };
/** `undone` resolves when the clock returns, with the change of the time that is used. */
type Jump = { micros: number; at: number; isUndone: boolean; undone: PromiseWithResolvers<number> };

export class CheckedClock implements Clock {
  readonly monotonicMillis: Clock['monotonicMillis'] = () => this.system.monotonicMillis();
  readonly setTimer: Clock['setTimer'] = (millis, callback) => this.system.setTimer(millis, callback);
  readonly system: Clock;
  /** How far the system clock was ahead of the majority at the last reading, or 0. */
  aheadMicros = 0;
  readonly #log: ClockLog;
  readonly #others = new Map<number, { readonly offset: number; readonly isShared: boolean; counts: boolean }>();
  /** A majority has at least the first of these offsets, and a majority at most the second. */
  #bounds = { lowest: -Infinity, highest: Infinity };
  #voters: readonly number[] = [];
  #wasInDoubt = false;
  #offset: number;
  #jump: Jump | undefined;

  constructor(system: Clock, log: ClockLog) {
    this.system = system;
    this.#log = log;
    this.#offset = offsetOf(system.nowMicros(), system);
  }

  nowMicros(): number {
    const now = this.system.nowMicros();
    const [before, aheadBefore] = [this.#offset, this.aheadMicros];
    this.#offset = offsetOf(now, this);
    const agreed = Math.min(Math.max(this.#offset, this.#bounds.lowest), this.#bounds.highest);
    this.aheadMicros = isNear(this.#offset, agreed) ? 0 : this.#offset - agreed;
    if (!isNear(this.#offset, before)) this.#noteJump(this.#offset - before, this.aheadMicros - aheadBefore);
    if (aheadBefore === 0 && this.aheadMicros !== 0)
      this.#log.warn(CONTRADICTED, { aheadSeconds: Math.round(this.aheadMicros / 1e6) });
    return now - this.aheadMicros;
  }

  /** Null if a majority confirms the time, or if no voter that was heard disputes it. */
  get doubt(): Doubt | null {
    const now = this.nowMicros();
    const used = this.#offset - this.aheadMicros;
    let [lowest, highest] = [this.#offset, this.#offset];
    let confirmations = this.aheadMicros === 0 ? 1 : 0;
    for (const [id, { offset, counts }] of this.#others) {
      if (!this.#voters.includes(id)) continue;
      [lowest, highest] = [Math.min(lowest, offset), Math.max(highest, offset)];
      if (counts && isNear(offset, used)) confirmations += 1;
    }
    if (confirmations > this.#voters.length / 2 || (isNear(lowest, used) && isNear(highest, used))) return null;
    return { earliest: now + lowest - used, latest: now + highest - used };
  }

  /** A recent jump that this clock has followed, and that may still be undone. */
  get openJump(): Readonly<Jump> | undefined {
    return this.aheadMicros === 0 && this.#recent?.isUndone === false ? this.#recent : undefined;
  }

  /** What is or lately was wrong with the system clock, for people. */
  get problem(): string | undefined {
    const [gap, ahead, jump] = [doubtMicros(this), this.aheadMicros, this.#recent];
    if (gap > 0) return `and those of other voters differ by ${roughDuration(gap / 1e6)}, and ${NOT_CONFIRMED}`;
    if (ahead !== 0)
      return `is ${roughDuration(ahead / 1e6)} ${ahead > 0 ? 'ahead of' : 'behind'} the majority, whose time is used`;
    const end = jump?.isUndone === true ? ', and the jump has since been undone' : '';
    return jump && `jumped ${jump.micros > 0 ? 'ahead' : 'back'} by ${roughDuration(jump.micros / 1e6)}${end}`;
  }

  /** Takes the time that another member has just reported. Call {@link compare} afterwards. */
  take(id: number, micros: number): void {
    const offset = offsetOf(micros, this);
    // A time that nobody shared must be reported again after another clock has jumped. Otherwise
    // two clocks that were wrong in turn, or two late answers, would form a majority.
    const hasJumped = !isNear(offset, this.#others.get(id)?.offset ?? offset);
    if (hasJumped) for (const other of this.#others.values()) other.counts = other.isShared;
    this.#others.set(id, { offset, isShared: isNear(micros, this.nowMicros()), counts: true });
  }

  /** Forgets the times of members that were removed. */
  forget(ids: readonly number[]): void {
    for (const id of ids) this.#others.delete(id);
  }

  /**
   * Compares the system clock with the clocks of these voters. The times of learners are kept,
   * because a promotion may enlarge the majority before the new voter reports again.
   */
  compare(voters: readonly number[]): void {
    const offsets = [...this.#others].flatMap(([id, { offset, counts }]) =>
      counts && voters.includes(id) ? offset : [],
    );
    offsets.sort((a, b) => a - b);
    const half = Math.floor(voters.length / 2);
    this.#bounds = { lowest: offsets.at(-1 - half) ?? -Infinity, highest: offsets.at(half) ?? Infinity };
    this.#voters = voters;
    const gap = doubtMicros(this);
    if (gap > 0 && !this.#wasInDoubt)
      this.#log.warn(`the clocks of the voters differ, and ${NOT_CONFIRMED}`, { gapSeconds: Math.round(gap / 1e6) });
    this.#wasInDoubt = gap > 0;
  }

  get #recent(): Jump | undefined {
    return this.monotonicMillis() - (this.#jump?.at ?? 0) < STEADY_MILLIS ? this.#jump : undefined;
  }

  #noteJump(micros: number, outvotedMicros: number): void {
    const [last, at] = [this.#jump, this.monotonicMillis()];
    const isUndone = last?.isUndone === false && isNear(micros, -last.micros);
    if (isUndone) last.undone.resolve(micros - outvotedMicros);
    this.#jump = { micros: isUndone ? last.micros : micros, at, isUndone, undone: Promise.withResolvers() };
    this.#log.warn(JUMPED, { jumpSeconds: Math.round(micros / 1e6) });
  }
}

const JUMPED = 'the system clock has changed: if it is wrong now, deadlines and expiries may come early or late';
const CONTRADICTED = 'a majority of the voters contradicts the system clock, so this member uses their time';
const NOT_CONFIRMED =
  'no majority confirms a time: until a majority does, new events get the earlier of the times, and delayed or scheduled events do not become due';

/** Returns a time that has certainly passed, if any voter's clock is right. */
export function earliestMicros(clock: ServerClock): number {
  return clock.doubt?.earliest ?? clock.nowMicros();
}

/** Returns the time against which credentials are checked, so that no expired one is accepted. */
export function latestMicros(clock: ServerClock): number {
  return clock.doubt?.latest ?? clock.nowMicros();
}

/** Returns by how much the clocks of the voters differ while the time is in doubt, or 0. */
export function doubtMicros({ doubt }: ServerClock): number {
  return doubt ? doubt.latest - doubt.earliest : 0;
}

/** Returns how far a wall time is ahead of the monotonic clock. Only a jump changes that. */
export function offsetOf(micros: number, clock: Clock): number {
  return Math.round(micros - clock.monotonicMillis() * 1000);
}

/** Returns whether two times or offsets differ by no more than is normal. */
export function isNear(one: number, other: number): boolean {
  return Math.abs(one - other) <= AHEAD_MICROS;
}
