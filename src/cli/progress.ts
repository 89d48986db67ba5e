/**
 * Shows the progress of a long command: a count, a rate and, if the total is known, a bar.
 */
import { timeLeft } from '../lib/text/quantities.ts';
import { StatusLine } from './status-line.ts';
import type { StatusLineOptions } from './status-line.ts';
import { grouped } from './table.ts';

export interface ProgressOptions extends StatusLineOptions {
  /** The unit of the count, for example `events`. */
  readonly unit: string;
  /** Returns a few words that follow the counts. */
  readonly remark?: () => string;
}

const BAR_WIDTH = 24;

/** Formats a fraction from 0 to 1 as `[####....]`. */
export function progressBar(fraction: number): string {
  return `[${'#'.repeat(Math.round(fraction * BAR_WIDTH)).padEnd(BAR_WIDTH, '.')}]`;
}

/** Displays progress at a fixed rate. Updates are cheap. */
export class CommandProgress {
  readonly #options: ProgressOptions;
  readonly #startedAt: number;
  #count = 0;
  #fraction: number | null = null;
  readonly #status: StatusLine;

  constructor(options: ProgressOptions) {
    this.#options = options;
    this.#startedAt = options.clock.monotonicMillis();
    this.#status = new StatusLine(options, () => `${this.line()}  ${options.remark?.() ?? ''}`.trimEnd());
  }

  /**
   * Sets the number of finished units, and the finished fraction (0 to 1); null if the total is
   * unknown.
   */
  update(count: number, fraction: number | null): void {
    this.#count = count;
    this.#fraction = fraction;
  }

  /** Seconds since the start. */
  get seconds(): number {
    return (this.#options.clock.monotonicMillis() - this.#startedAt) / 1000;
  }

  /** Makes room on a terminal for another line. */
  clear(): void {
    this.#status.clear();
  }

  /** Shows the final state and stops. */
  finish(): void {
    this.#status.finish();
  }

  /**
   * Formats the state as one line, for example `[####....] 50.0 %  1,000 events  500/s  2 s left`.
   */
  line(): string {
    const rate = this.seconds > 0 ? this.#count / this.seconds : 0;
    const counts = `${grouped(this.#count)} ${this.#options.unit}  ${grouped(Math.round(rate))}/s`;
    if (this.#fraction === null) return `${counts}  ${this.seconds.toFixed(0)} s`;
    const fraction = Math.min(1, Math.max(0, this.#fraction));
    const bar = `${progressBar(fraction)} ${(fraction * 100).toFixed(1)} %`;
    if (fraction === 0 || fraction === 1) return `${bar}  ${counts}  ${this.seconds.toFixed(0)} s`;
    return `${bar}  ${counts}  ${timeLeft((this.seconds * (1 - fraction)) / fraction)}`;
  }
}
