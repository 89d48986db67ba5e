/**
 * Shows the status of a long command as one line on standard error. On a terminal it redraws the
 * line; otherwise it writes a new line every few seconds, so that logs show progress.
 */
import type { Clock } from '../lib/clock.ts';
import { printable } from '../lib/text/printable.ts';
import { unguarded } from './guarded-output.ts';

export interface StatusLineOptions {
  readonly clock: Clock;
  readonly stream: { readonly isTTY?: boolean; readonly columns?: number; write(text: string): unknown };
}

const DRAW_MILLIS = 100;
const LINE_MILLIS = 5000;

/** Displays the result of `line` at a fixed rate until {@link finish}. */
export class StatusLine {
  readonly #options: StatusLineOptions;
  readonly #line: () => string;
  #cancel: () => void = () => undefined;
  #drawn = false;

  constructor(options: StatusLineOptions, line: () => string) {
    this.#options = options;
    this.#line = line;
    this.#schedule();
  }

  /**
   * Shows the final state and stops. Outside of a terminal, only if it has written a line before.
   */
  finish(): void {
    this.#cancel();
    if (this.#options.stream.isTTY === true) {
      this.#draw();
      this.#options.stream.write('\n');
    } else if (this.#drawn) {
      this.#draw();
    }
  }

  /** Removes the line from a terminal until it is drawn again. */
  clear(): void {
    if (this.#drawn && this.#options.stream.isTTY === true) unguarded(this.#options.stream).write('\r\u001b[2K');
  }

  /** Stops without showing the final state. */
  dismiss(): void {
    this.#cancel();
    this.clear();
  }

  #schedule(): void {
    const { clock, stream } = this.#options;
    this.#cancel = clock.setTimer(stream.isTTY === true ? DRAW_MILLIS : LINE_MILLIS, () => {
      this.#draw();
      this.#schedule();
    });
  }

  #draw(): void {
    const stream = unguarded(this.#options.stream);
    const line = printable(this.#line());
    this.#drawn = true;
    if (stream.isTTY === true) stream.write(`\r\u001b[2K${line.slice(0, (stream.columns ?? 80) - 1)}`);
    else stream.write(`${line}\n`);
  }
}
