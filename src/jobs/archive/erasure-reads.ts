/**
 * What erasures read in the continuous archive, through the archive that the leader has open. A
 * second one would need its own listing, and for a directory its own process.
 */
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { isStoreError, notServing } from '../../domain/errors.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import type { ArchivedRecords, ArchiveErasure } from '../../storage/ports/backups.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { Archive } from '../../backup/archive.ts';
import { MissingFile } from '../../backup/backup-error.ts';
import { linkAt } from '../../backup/chain.ts';
import { unretiredLineages } from '../../backup/maintenance/related-lineages.ts';

export interface ErasureReadParts {
  /** Resolves with null while the leader has not opened the archive. */
  readonly opened: () => Promise<Archive | null>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A target that hangs must be reported before the default deadline of a call. */
const READ_MILLIS = 20_000;
/** A new leader gets this long to open the archive. */
const OPEN_MILLIS = 5_000;
const OPEN_STEP_MILLIS = 100;

export class ErasureReads {
  readonly #parts: ErasureReadParts;
  /** Each read holds a whole file. */
  readonly #reads = new ConcurrencyLimit(1);
  #listing: Promise<readonly string[]> | null = null;

  constructor(parts: ErasureReadParts) {
    this.#parts = parts;
  }

  /** See `Backups.archived`. */
  async archived(position: number, signal: AbortSignal): Promise<ArchivedRecords> {
    try {
      return await this.#withArchive(signal, async (archive, own) => {
        // A target that has vanished looks empty after the next listing.
        if (position >= archive.reach) return null;
        const read = async (): Promise<ArchivedRecords> => {
          own.throwIfAborted();
          const link = archive.links[linkAt(archive.links, position)];
          if (link !== undefined && link.from <= position) return archive.io.items(link.file);
          throw new MissingFile(`${archive.target.url} lacks the file with position ${position}`);
        };
        return this.#reads.run(() => archive.retrying(read));
      });
    } catch (error) {
      if (signal.aborted || (isStoreError(error) && error.is('NOT_LEADER'))) throw error;
      this.#parts.logger.warn('an erasure cannot search the archive', { reason: errorMessage(error) });
      return 'unreadable';
    }
  }

  /**
   * Adds the lineages to a status. The checkpoint has them only in its caveat, and learns of a
   * retirement only minutes later.
   */
  async withLineages(status: ArchiveErasure, signal: AbortSignal): Promise<ArchiveErasure> {
    if (!status.done || status.caveat === null) return status;
    try {
      const unretired = await this.#withArchive(
        signal,
        (archive) => (this.#listing ??= unretiredLineages(archive).finally(() => (this.#listing = null))),
      );
      return { ...status, unretired };
    } catch (error) {
      signal.throwIfAborted();
      return { ...status, done: false, error: errorMessage(error) };
    }
  }

  #withArchive<T>(signal: AbortSignal, read: (archive: Archive, signal: AbortSignal) => Promise<T>): Promise<T> {
    const { opened, clock } = this.#parts;
    const silent = (): Error => notServing(`the target has not answered for ${describeDuration(READ_MILLIS)}`);
    return withDeadline(clock, READ_MILLIS, signal, silent, async (own) => {
      for (let waited = 0; waited < OPEN_MILLIS; waited += OPEN_STEP_MILLIS) {
        const archive = await opened();
        if (archive !== null) return read(archive, own);
        await delay(clock, OPEN_STEP_MILLIS, own);
      }
      throw notServing('the leader cannot open the archive');
    });
  }
}
