/**
 * The failure of a task that is tried again and again, for the log and for the checkpoint.
 */
import type { Clock } from '../../lib/clock.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { FailureLog } from '../../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { BackupError } from '../../backup/backup-error.ts';

const TEXT_LENGTH_MAX = 1_000;

export class LastError {
  readonly #task: string;
  readonly #log: FailureLog;
  #kind: string | null = null;
  /**
   * The text is null while the task works. It changes only with the kind of failure: messages name
   * files and requests, and each new text would cost a checkpoint.
   */
  text: string | null;
  /** The last failure, while it lasts. */
  error: unknown = null;

  /**
   * `task` completes "cannot ...". `text` is the error in the checkpoint of the previous leader.
   */
  constructor(task: string, parts: { readonly clock: Clock; readonly logger: Logger }, text: string | null) {
    this.#task = task;
    this.#log = new FailureLog(task, parts);
    this.text = text;
  }

  /** `step` names what has failed, if the task has several steps. */
  failed(error: unknown, step = ''): void {
    this.#log.failed(error, 'error');
    this.error = error;
    const kind = `${step} ${error instanceof BackupError ? error.code : 'store'}`;
    if (kind === this.#kind) return;
    this.#kind = kind;
    this.text = `cannot ${this.#task}: ${errorMessage(error)}`.slice(0, TEXT_LENGTH_MAX);
  }

  succeeded(): void {
    this.error = null;
    this.#log.succeeded();
    this.#kind = null;
    this.text = null;
  }
}
