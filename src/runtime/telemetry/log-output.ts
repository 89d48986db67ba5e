/**
 * Writes the log to standard error. A pipe or a terminal gets each line at once. A file gets its
 * lines from the thread pool, because it may lie on the very disk that the log is calling slow.
 *
 * Invariants: the lines that wait are bounded, and an exit writes them. Only a killed process can
 * lose lines of a file.
 */
import { fstatSync, write, writeSync } from 'node:fs';
import { yieldToEventLoop } from '../../lib/clock.ts';
import { KiB } from '../../lib/sizes.ts';

const STDERR = 2;
/** Beyond this, the caller waits for the file, because audited calls must not go unrecorded. */
export const WAITING_CHARACTERS_MAX = 256 * KiB;

/** The two ways to write to a file. Neither reports a failure, since there is no other log. */
export interface LogFile {
  readonly writeNow: (text: string) => void;
  readonly writeLater: (text: string, done: () => void) => void;
}

/** Writes the lines of a file in the background, with one write at a time. */
export class BackgroundLines {
  readonly #file: LogFile;
  #waiting = '';
  #isWriting = false;

  constructor(file: LogFile) {
    this.#file = file;
  }

  readonly add = (line: string): void => {
    this.#waiting += line;
    if (this.#waiting.length > WAITING_CHARACTERS_MAX) this.flush();
    if (this.#isWriting) return;
    this.#isWriting = true;
    // An exit often follows its last lines in the same turn, and must write them in their order.
    void yieldToEventLoop().then(this.#writeNext);
  };

  /** Writes the waiting lines before it returns. They may overtake the write in progress. */
  readonly flush = (): void => {
    if (this.#waiting !== '') this.#file.writeNow(this.#take());
  };

  readonly #writeNext = (): void => {
    this.#isWriting = this.#waiting !== '';
    if (this.#isWriting) this.#file.writeLater(this.#take(), this.#writeNext);
  };

  #take(): string {
    const text = this.#waiting;
    this.#waiting = '';
    return text;
  }
}

let shared: ((line: string) => void) | undefined;

/** Writes a line with its newline. All loggers of a process share the order of their lines. */
export function writeToStderr(line: string): void {
  (shared ??= fstatSync(STDERR).isFile() ? inBackground() : writeNow)(line);
}

function inBackground(): (line: string) => void {
  const lines = new BackgroundLines({ writeNow, writeLater: (text, done) => write(STDERR, text, done) });
  process.on('exit', lines.flush);
  return lines.add;
}

function writeNow(text: string): void {
  try {
    writeSync(STDERR, text);
  } catch {
    // The reader of the log has gone (closed pipe) or has stopped (full pipe). The store continues
    // without the log.
  }
}
