/**
 * Decides how long a member keeps the data that its predecessor has given up: until the new copy
 * has caught up, or the disk needs the space. The old data must then be deleted, because later
 * erasures would not reach it.
 *
 * Invariants: no failure here keeps a member from being healed. No erasure counts as done while a
 * member of the cluster, or one that is about to take a member's place, has such data.
 */
import type { Clock } from '../lib/clock.ts';
import type { DataDirectory } from '../storage/files/directory/data-directory.ts';
import { discardedPath, keepDiscarded, removeDiscarded } from '../storage/files/directory/discarded-data.ts';
import { nodeFileSystem } from '../storage/files/node-file-system.ts';
import type { Store } from '../storage/ports/store.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';
import { keepTrying } from '../runtime/telemetry/keep-trying.ts';
import type { MemberDisk } from './disk/member-disk.ts';

const RETRY_MILLIS = 1000;

export interface OldDataParts {
  readonly directory: Pick<DataDirectory, 'path' | 'identity'>;
  readonly disk: Pick<MemberDisk, 'level' | 'report' | 'onMeasured'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class OldData {
  readonly #parts: OldDataParts;
  readonly #path: string;
  /** Aborted when there is nothing left to watch. */
  readonly #over = new AbortController();
  #removing: Promise<void> = Promise.resolve();
  #exists = false;

  private constructor(parts: OldDataParts) {
    this.#parts = parts;
    this.#path = discardedPath(parts.directory.path);
  }

  /** Looks for old data, and deletes it whenever the disk is full. The caller must call `stop`. */
  static async open(parts: OldDataParts): Promise<OldData> {
    const old = new OldData(parts);
    old.#exists = await nodeFileSystem.exists(old.#path);
    if (!old.#exists) old.#over.abort();
    const look = (): void => {
      if (parts.disk.level !== 'ample') old.#remove('the disk needs the space');
    };
    parts.disk.onMeasured(look);
    look();
    return old;
  }

  /** Whether any old data may still be on the disk. */
  get exists(): boolean {
    return this.#exists;
  }

  /** Deletes the old data once the store has every acknowledged event. Rejects only on a bug. */
  removeWhenCaughtUp(store: Pick<Store, 'awaitLinearizable'>): Promise<void> {
    const { signal } = this.#over;
    const { clock, logger } = this.#parts;
    const task = 'confirm that the new copy of the data has caught up';
    return keepTrying({ task, clock, logger, signal, pauseMillis: RETRY_MILLIS }, async () => {
      await store.awaitLinearizable(signal);
      this.#remove('the new copy has caught up');
    });
  }

  /** Ends the watch. Resolves when no deletion is under way. */
  stop(): Promise<void> {
    this.#over.abort();
    return this.#removing;
  }

  /** Keeps the data of this member, where space allows. Call it after `stop`. Never rejects. */
  async keep(): Promise<void> {
    const { directory, disk, logger } = this.#parts;
    const spareBytes = disk.report === null ? 0 : disk.report.freeBytes - disk.report.reserveBytes;
    try {
      if (await keepDiscarded(directory.path, directory.identity, spareBytes)) {
        logger.info('the old data is kept until the new copy has caught up', { path: this.#path });
      } else logger.warn('the old data is not kept: the disk has no space for two copies', { spareBytes });
    } catch (error) {
      logger.warn('the old data is not kept', { error });
    }
  }

  #remove(reason: string): void {
    if (this.#over.signal.aborted) return;
    this.#over.abort();
    const { directory, logger } = this.#parts;
    const path = this.#path;
    this.#removing = removeDiscarded(directory.path).then(
      () => {
        this.#exists = false;
        logger.info('the old data is deleted', { path, reason });
      },
      (error: unknown) => {
        const advice = 'no erasure completes until you delete the directory and restart this member';
        logger.error(`the old data was not deleted: ${advice}`, { path, error });
      },
    );
  }
}
