/**
 * Files and directories of the in-memory file system, as durable and as current. A crash keeps or
 * loses each unsynced sector and each unsynced name.
 */
import type { SeededRandom } from '../seeded-random.ts';

const SECTOR_BYTES = 512;

export class Inode {
  durable = new Uint8Array(0);
  current = new Uint8Array(0);
  /** Sectors that may differ from the durable ones. */
  readonly dirty = new Set<number>();

  resize(size: number): void {
    const next = new Uint8Array(size);
    next.set(this.current.subarray(0, size));
    for (
      let sector = Math.floor(Math.min(size, this.current.length) / SECTOR_BYTES);
      sector * SECTOR_BYTES < size;
      sector++
    ) {
      this.dirty.add(sector);
    }
    this.current = next;
  }

  write(bytes: Uint8Array, offset: number): void {
    if (offset + bytes.length > this.current.length) this.resize(offset + bytes.length);
    this.current.set(bytes, offset);
    for (let at = offset - (offset % SECTOR_BYTES); at < offset + bytes.length; at += SECTOR_BYTES)
      this.dirty.add(at / SECTOR_BYTES);
  }

  sync(): void {
    if (this.durable.length !== this.current.length) this.durable = this.current.slice();
    for (const sector of this.dirty) {
      const at = sector * SECTOR_BYTES;
      this.durable.set(this.current.subarray(at, at + SECTOR_BYTES), at);
    }
    this.dirty.clear();
  }

  /**
   * Keeps or loses each unsynced sector at random. The file keeps its durable size, unless later
   * sectors survive.
   */
  crash(random: SeededRandom): void {
    const kept = [...this.dirty].filter(() => random.chance(0.5));
    const current = this.current;
    let size = Math.min(this.durable.length, current.length);
    if (random.chance(0.5)) size = current.length;
    for (const sector of kept) size = Math.max(size, Math.min((sector + 1) * SECTOR_BYTES, current.length));
    const next = new Uint8Array(size);
    next.set(this.durable.subarray(0, size));
    for (const sector of kept)
      next.set(current.subarray(sector * SECTOR_BYTES, (sector + 1) * SECTOR_BYTES), sector * SECTOR_BYTES);
    this.durable = next;
    this.current = next.slice();
    this.dirty.clear();
  }
}

export type NameChange = (names: Map<string, Inode>) => void;

export class Directory {
  durable = new Map<string, Inode>();
  current = new Map<string, Inode>();
  pending: NameChange[] = [];

  change(change: NameChange): void {
    change(this.current);
    this.pending.push(change);
  }

  sync(): void {
    this.durable = new Map(this.current);
    this.pending = [];
  }

  crash(random: SeededRandom): void {
    for (const change of this.pending) if (random.chance(0.5)) change(this.durable);
    this.current = new Map(this.durable);
    this.pending = [];
  }
}
