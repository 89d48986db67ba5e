/**
 * The simulated engine of a member's state. It keeps batches in order. A crash keeps the flushed
 * ones and any prefix of the rest, as in a database that writes its journal without syncing. Old
 * values of a key stay on the disk until the key's range is compacted.
 *
 * Invariants: a batch exists completely or not at all, and never without those before it. After the
 * process has ended, nothing that it began settles.
 */
import type { KeyValue, WriteBatch } from '../../../../src/storage/key-value/key-value.ts';
import type { KeyRange } from '../../../../src/storage/state/keys.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import type { DiskProcess } from '../virtual/disk-file-system.ts';
import type { SimulatedFileSystem } from '../virtual/disk-file-system.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';

type Change = readonly [key: Uint8Array, value: Uint8Array | null];

/** The state on the disk of a machine, as batches. */
export class StateDisk {
  #batches: (readonly Change[])[] = [];
  #flushed = 0;

  /** Number of batches that a crash may lose. */
  get unflushed(): number {
    return this.#batches.length - this.#flushed;
  }

  crash(random: SeededRandom): void {
    const kept = random.pick([
      this.#flushed,
      this.#batches.length,
      random.between(this.#flushed, this.#batches.length),
    ]);
    this.#batches = this.#batches.slice(0, kept);
    this.#flushed = this.#batches.length;
  }

  /** Copies the flushed batches. Returns a function that restores the copy. */
  image(): () => void {
    const batches = this.#batches.slice(0, this.#flushed);
    return () => {
      this.#batches = [...batches];
      this.#flushed = batches.length;
    };
  }

  wipe(): void {
    this.#batches = [];
    this.#flushed = 0;
  }

  add(batch: readonly Change[]): void {
    this.#batches.push(batch);
  }

  get length(): number {
    return this.#batches.length;
  }

  /** The first `length` batches are flushed. */
  flushedTo(length: number): void {
    this.#flushed = Math.max(this.#flushed, length);
  }

  /** Forgets the old values of the range, and deletions of its keys, as far as they are flushed. */
  compact({ gte, lt }: KeyRange): void {
    const seen = new Set<string>();
    for (let at = this.#flushed - 1; at >= 0; at--) {
      const batch = this.#batches[at] ?? [];
      const kept = batch.toReversed().filter(([key, value]) => {
        if (Buffer.compare(key, gte) < 0 || Buffer.compare(key, lt) >= 0) return true;
        const name = Buffer.from(key).toString('latin1');
        const isNewest = !seen.has(name);
        seen.add(name);
        return isNewest && value !== null;
      });
      if (kept.length < batch.length) this.#batches[at] = kept.toReversed();
    }
  }

  /** The key of a value that has these bytes, also of an old one; null: none has. */
  keyWith(bytes: Buffer): string | null {
    const isFound = ([, value]: Change): boolean => value !== null && Buffer.from(value).includes(bytes);
    const [key = null] = this.#batches.flat().find(isFound) ?? [];
    return key === null ? null : Buffer.from(key).toString('hex');
  }

  /** Replays the batches. */
  async load(): Promise<MemoryKeyValue> {
    const memory = new MemoryKeyValue();
    for (const batch of [...this.#batches]) await memory.write((target) => replay(batch, target));
    return memory;
  }
}

function replay(batch: readonly Change[], target: WriteBatch): void {
  for (const [key, value] of batch) {
    if (value === null) target.delete(key);
    else target.put(key, value);
  }
}

export interface StateTimes {
  readonly applyMicros: number;
  readonly readMicros: number;
  /** What a sick disk adds to every write, and to every read. */
  writeStallMicros: number;
  readStallMicros: number;
}

/** Opens the state of the machine for a process. */
export async function openSimulatedState(
  disk: StateDisk,
  process: DiskProcess,
  fileSystem: SimulatedFileSystem,
  times: StateTimes,
): Promise<KeyValue> {
  await fileSystem.running();
  const memory = await disk.load();
  const takeTime = (micros: number, stallMicros: number): Promise<void> =>
    new Promise((resolve) => {
      if (process.alive()) process.later(stallMicros + process.random.between(0, micros), resolve);
    });
  /** Some reads are slow, so that others overtake them. The rest resolve at once. */
  const reading = (): Promise<void> =>
    times.readStallMicros > 0 || process.random.chance(0.3)
      ? takeTime(times.readMicros, times.readStallMicros)
      : fileSystem.running();
  let last: Promise<void> = Promise.resolve();
  const write = async (batch: readonly Change[]): Promise<void> => {
    await takeTime(times.applyMicros, times.writeStallMicros);
    await memory.write((target) => replay(batch, target));
  };
  return {
    getMany: async (keys) => {
      await reading();
      return memory.getMany(keys);
    },
    scan: async (range, options) => {
      await reading();
      return memory.scan(range, options);
    },
    write: (fill) => {
      const batch: Change[] = [];
      fill({
        put: (key, value) => batch.push([new Uint8Array(key), new Uint8Array(value)]),
        delete: (key) => batch.push([new Uint8Array(key), null]),
      });
      if (process.alive()) disk.add(batch);
      last = last.then(() => write(batch));
      return last;
    },
    flush: async () => {
      await last;
      const { length } = disk;
      await fileSystem.takeTime('flush', 'state', fileSystem.behaviour.syncMicros);
      disk.flushedTo(length);
    },
    compact: async (range) => {
      await last;
      if (process.alive()) disk.compact(range);
    },
    renew: () => last,
    approximateSize: (range) => memory.approximateSize(range),
    gauges: () => memory.gauges(),
    close: async () => {
      await last;
      await fileSystem.takeTime('flush', 'state', fileSystem.behaviour.syncMicros);
      disk.flushedTo(disk.length);
      await memory.close();
    },
  };
}
