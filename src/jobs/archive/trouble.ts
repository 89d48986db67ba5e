/**
 * The failure of a task that is tried again and again, for the log and for the checkpoint.
 */
import type { Clock } from '../../lib/clock.ts';
import { errorMessage } from '../../lib/error-message.ts';
import type { Logger } from '../../telemetry/logger.ts';
import { BackupError } from '../../transfer/backup/backup-error.ts';

const LOG_MILLIS = 60_000;
const TEXT_LENGTH_MAX = 1_000;

export class Trouble {
  readonly #what: string;
  readonly #parts: { readonly clock: Clock; readonly logger: Logger };
  #kind: string | null = null;
  #loggedAt = -Infinity;
  /**
   * The text is null while the task works. It changes only with the kind of failure: messages name
   * files and requests, and each new text would cost a checkpoint.
   */
  text: string | null;
  /** The last failure, while it lasts. */
  error: unknown = null;

  /** `what` begins each message. `text` is what an earlier leader has said. */
  constructor(what: string, parts: { readonly clock: Clock; readonly logger: Logger }, text: string | null) {
    this.#what = what;
    this.#parts = parts;
    this.text = text;
  }

  /** `step` names what has failed, if the task has several steps. */
  failed(error: unknown, step = ''): void {
    const { clock, logger } = this.#parts;
    this.error = error;
    const kind = `${step} ${error instanceof BackupError ? error.code : 'store'}`;
    const text = `${this.#what}: ${errorMessage(error)}`.slice(0, TEXT_LENGTH_MAX);
    const isNew = kind !== this.#kind;
    if (isNew) {
      this.#kind = kind;
      this.text = text;
    }
    if (!isNew && clock.monotonicMillis() - this.#loggedAt < LOG_MILLIS) return;
    this.#loggedAt = clock.monotonicMillis();
    logger.error(text);
  }

  succeeded(): void {
    this.error = null;
    if (this.#kind !== null) this.#parts.logger.info('the archive works again');
    this.#kind = null;
    this.text = null;
  }
}
