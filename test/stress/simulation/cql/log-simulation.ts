/**
 * Several leaders at once append to one log over an unreliable route to the database. All of them
 * believe that they lead until the log tells them otherwise.
 *
 * Checked: the log is dense; every committed group is in it once, at its place, with all pages; a
 * group that lost its race is not, also not later; a new leader knows everything that was
 * committed, and every mark that an earlier leader relies on.
 */
import { StoreError } from '../../../../src/domain/errors.ts';
import { delay } from '../../../../src/lib/clock.ts';
import type { Clock } from '../../../../src/lib/clock.ts';
import { FencedLog } from '../../../../src/storage/cql/log/fenced-log.ts';
import type { RowGroup } from '../../../../src/storage/cql/log/fenced-log.ts';
import { Unanswered } from '../../../../src/storage/cql/until-answered.ts';
import { SeededRandom } from '../../../support/seeded-random.ts';
import { isolated } from '../virtual/isolation.ts';
import { Scheduler } from '../virtual/scheduler.ts';
import { ensure } from '../virtual/violation.ts';
import { LaggingLogTable } from './lagging-replicas.ts';
import { CUT, FAIR, FOUL, overRoute } from './unreliable-database.ts';
import { virtualClock } from './virtual-clock.ts';

const WRITERS = 3;
const FAULTY_MILLIS = 12_000;
const END_MILLIS = 24_000;

type Outcome = 'committed' | 'lost-race' | 'unknown' | 'nothing-done';

interface Attempt {
  readonly position: number;
  readonly group: RowGroup;
  outcome: Outcome;
}

export interface LogRun {
  readonly committed: number;
  readonly lost: number;
  readonly unknown: number;
  readonly epochs: number;
}

/** Runs a seed. Throws a violation. */
export async function simulateLog(seed: number): Promise<LogRun> {
  const run = new LogSimulation(seed);
  let failure: unknown = null;
  const violated = (error: unknown): void => {
    failure ??= error;
  };
  await isolated(run.scheduler, violated, () => run.play(violated, () => failure !== null));
  if (failure !== null) throw failure as Error;
  return run.judge();
}

class LogSimulation {
  readonly scheduler = new Scheduler();
  readonly #table: LaggingLogTable;
  readonly #clock: Clock = virtualClock(this.scheduler);
  readonly #random: SeededRandom;
  readonly #attempts: Attempt[] = [];
  #epochs = 0;
  /** The newest mark that a leader relies on, by epoch, and the marks that leaders began with. */
  readonly #reliedOn: { readonly epoch: number; readonly mark: number }[] = [];
  readonly #began: { readonly epoch: number; readonly mark: number }[] = [];

  constructor(seed: number) {
    this.#random = new SeededRandom(seed, 'cql log');
    this.#table = new LaggingLogTable(this.#random.fork('replicas'));
  }

  async play(violated: (error: unknown) => void, isOver: () => boolean): Promise<void> {
    for (let writer = 0; writer < WRITERS; writer += 1) {
      this.#write(this.#random.fork(`writer ${writer}`)).catch(violated);
    }
    const end = END_MILLIS * 1000;
    await this.scheduler.run(
      () => isOver() || this.scheduler.now > end,
      () => undefined,
    );
  }

  judge(): LogRun {
    const { log, end, misplaced } = this.#table;
    ensure(misplaced.length === 0, 'buckets begin where their number says', () => misplaced.join());
    const places = new Map<string, number>();
    const byGroup = new Map(this.#attempts.map(({ group }) => [group.id, group]));
    let next = 0;
    for (const row of log) {
      const group = byGroup.get(row.group);
      if (!places.has(row.group)) {
        ensure(row.position === next, 'the log is dense', () => `position ${row.position} follows ${next}`);
        places.set(row.group, row.position);
        next += group?.count ?? 0;
      }
      ensure(group?.rows.includes(row) === true, 'groups are whole', () => `position ${row.position}`);
    }
    ensure(next === end, 'the log ends where it says', () => `${next} instead of ${end}`);
    const pages = this.#attempts.reduce((sum, { group }) => sum + (places.has(group.id) ? group.rows.length : 0), 0);
    ensure(pages === log.length, 'groups are whole', () => `${pages} pages instead of ${log.length}`);
    for (const { position, group, outcome } of this.#attempts) {
      const found = places.get(group.id);
      if (outcome === 'committed') {
        ensure(found === position, 'what was committed stays', () => `${position}: found at ${found ?? 'no place'}`);
      } else if (outcome !== 'unknown') {
        ensure(found === undefined, 'what was lost stays lost', () => `${outcome} at ${position}`);
      }
    }
    const count = (outcome: Outcome): number => this.#attempts.filter((one) => one.outcome === outcome).length;
    return {
      committed: count('committed'),
      lost: count('lost-race'),
      unknown: count('unknown'),
      epochs: this.#epochs,
    };
  }

  async #write(random: SeededRandom): Promise<void> {
    let cutUntil = 0;
    const fates = (): typeof FAIR => {
      const { now } = this.scheduler;
      if (now >= FAULTY_MILLIS * 1000) return FAIR;
      if (now < cutUntil) return CUT;
      if (random.chance(0.99)) return FOUL;
      // The coordinator dies in the middle of this call.
      cutUntil = now + random.below(5_000_000);
      return { ...FAIR, answered: 0, partial: 1 };
    };
    const after = (delay: number, action: () => void): void => {
      this.scheduler.after(delay, action);
    };
    const table = overRoute(this.#table, { there: after, back: after, random: random.fork('route'), fates });
    const retries = { clock: this.#clock, random: () => random.fraction() };
    while (this.scheduler.now < (END_MILLIS - 9000) * 1000) {
      await delay(this.#clock, random.between(1, 800));
      const epoch = ++this.#epochs;
      const known = this.#attempts.findLast(({ outcome }) => outcome === 'committed')?.position ?? 0;
      const committed = Math.max(0, ...this.#attempts.map((one) => (one.outcome === 'committed' ? endOf(one) : 0)));
      try {
        const hint = random.chance(0.5) ? 0 : known;
        const log = await FencedLog.takeOver(table, retries, epoch, hint, this.#deadline(5000));
        if (log === null) continue;
        ensure(log.next >= committed, 'a leader knows what was committed', () => `${log.next}, not ${committed}`);
        const { readableEnd } = this.#table;
        ensure(readableEnd >= log.next, 'a leader can read the whole log', () => `${readableEnd} of ${log.next}`);
        this.#beginWith(epoch, markNumber(log.mark));
        await this.#lead(log, random);
      } catch (error) {
        if (!(error instanceof Unanswered)) throw error;
      }
    }
  }

  async #lead(log: FencedLog, random: SeededRandom): Promise<void> {
    for (let writes = random.between(1, 12); writes > 0; writes -= 1) {
      if (random.chance(0.2)) {
        const mark = 10 * log.next + 5;
        const outcome = await settled(log.saveMark(markBytes(mark), this.#deadline(3000)));
        if (outcome !== 'committed') return;
        this.#relyOn(log.epoch, mark);
        continue;
      }
      const position = log.next;
      const group = randomGroup(position, `${log.epoch}-${this.#attempts.length}`, random);
      const attempt: Attempt = { position, group, outcome: 'unknown' };
      this.#attempts.push(attempt);
      const mark = 10 * position + 6;
      attempt.outcome = await settled(log.commit(group, markBytes(mark), this.#deadline(3000)));
      if (attempt.outcome !== 'committed') return;
      this.#relyOn(log.epoch, mark);
    }
  }

  /** A leader of this epoch continues from this mark. */
  #beginWith(epoch: number, mark: number): void {
    this.#began.push({ epoch, mark });
    for (const one of this.#reliedOn) this.#compare(one, { epoch, mark });
  }

  /** A leader deletes what this mark no longer needs. */
  #relyOn(epoch: number, mark: number): void {
    this.#reliedOn.push({ epoch, mark });
    for (const one of this.#began) this.#compare({ epoch, mark }, one);
  }

  #compare(earlier: { epoch: number; mark: number }, later: { epoch: number; mark: number }): void {
    const holds = earlier.epoch >= later.epoch || earlier.mark <= later.mark;
    ensure(holds, 'no mark is forgotten', () => `${earlier.mark} of ${earlier.epoch}, ${later.mark} of ${later.epoch}`);
  }

  #deadline(millis: number): AbortSignal {
    const controller = new AbortController();
    this.#clock.setTimer(millis, () => {
      controller.abort(new Error('too late'));
    });
    return controller.signal;
  }
}

function endOf({ position, group }: Attempt): number {
  return position + group.count;
}

async function settled(commit: Promise<'committed' | 'lost-race'>): Promise<Outcome> {
  try {
    return await commit;
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    ensure(error.code !== 'STORAGE_CORRUPT', 'no log is damaged', () => error.message);
    return error.code === 'OUTCOME_UNKNOWN' ? 'unknown' : 'nothing-done';
  }
}

function randomGroup(first: number, id: string, random: SeededRandom): RowGroup {
  const rows: RowGroup['rows'][number][] = [];
  let position = first;
  for (let pages = random.between(1, 4); pages > 0; pages -= 1) {
    rows.push({ position, group: id, size: 1, data: Uint8Array.of(1) });
    position += random.chance(0.3) ? random.between(1, 2500) : random.between(1, 12);
  }
  const chunks = random.chance(0.1) ? [{ position: first, group: id, number: 0, data: Uint8Array.of(1) }] : [];
  return { id, count: position - first, rows, chunks };
}

function markBytes(mark: number): Uint8Array {
  return new TextEncoder().encode(String(mark));
}

function markNumber(mark: Uint8Array | null): number {
  return mark === null ? -1 : Number(new TextDecoder().decode(mark));
}
