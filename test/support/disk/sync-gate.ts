/**
 * Holds back the syncs of a disk in memory while it is closed.
 */
import type { MemoryDisk } from './memory-disk.ts';

/** Makes the syncs of files that are opened from now on wait for `wait`. */
export function beforeEachSync({ fileSystem }: Pick<MemoryDisk, 'fileSystem'>, wait: () => Promise<void>): void {
  const openFile = fileSystem.open.bind(fileSystem);
  fileSystem.open = async (path, mode) => {
    const file = await openFile(path, mode);
    const sync = file.datasync.bind(file);
    file.datasync = async () => {
      await wait();
      await sync();
    };
    return file;
  };
}

export class SyncGate {
  #opened: Promise<void> = Promise.resolve();
  #open: () => void = () => undefined;

  constructor(disk: Pick<MemoryDisk, 'fileSystem'>) {
    beforeEachSync(disk, () => this.#opened);
  }

  close(): void {
    this.#opened = new Promise((resolve) => {
      this.#open = resolve;
    });
  }

  open(): void {
    this.#open();
  }
}
