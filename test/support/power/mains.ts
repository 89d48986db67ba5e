/**
 * The switch that several disks share, so that they can lose their power at one instant. It is a
 * small file that each disk maps, with the layout of `struct mains` in `volatile-disk.c`.
 */
import { randomUUID } from 'node:crypto';
import { closeSync, ftruncateSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nth } from '../nth.ts';
import type { SeededRandom } from '../seeded-random.ts';
import { pause } from '../within.ts';
import { mountVolatileDisk } from './volatile-disk.ts';
import type { DiskOptions, VolatileDisk } from './volatile-disk.ts';

/** The power fails during a later flush of one disk, but at the latest after `millis`. */
export interface Moment {
  readonly counter: VolatileDisk;
  /** 1 is the next flush. */
  readonly flushes: number;
  /** Counts only the flushes that commit the journal, where files appear, grow and vanish. */
  readonly onlyJournal?: boolean;
  readonly millis: number;
  /** Ends the wait early. */
  readonly signal?: AbortSignal;
}

const OFFSETS = { off: 0, victims: 4, counter: 8, onlyJournal: 12, countdown: 16 };
const SWITCH_BYTES = 20;
const DISKS_MAX = 32;

/** The switch and its disks. End the users of the disks before you dispose of it. */
export class Mains implements AsyncDisposable {
  readonly #descriptor: number;
  readonly #undo = new AsyncDisposableStack();
  #disks = 0;
  #isCutting = false;

  constructor() {
    const path = join(tmpdir(), `graveyar-mains-${randomUUID()}`);
    this.#descriptor = openSync(path, 'wx+');
    unlinkSync(path);
    ftruncateSync(this.#descriptor, SWITCH_BYTES);
    this.#undo.defer(() => closeSync(this.#descriptor));
  }

  /** Formats and mounts a new disk. */
  async addDisk(options: DiskOptions): Promise<VolatileDisk> {
    if (this.#disks === DISKS_MAX) throw new Error(`a switch has room for ${DISKS_MAX} disks`);
    const number = this.#disks++;
    const disk = await mountVolatileDisk(options, {
      number,
      descriptor: this.#descriptor,
      isOn: () => (this.#read('off') & (1 << number)) === 0,
      turnOn: () => this.#write('off', this.#read('off') & ~(1 << number)),
    });
    return this.#undo.use(disk);
  }

  /** Cuts the power of the disks, by default at once. Only one cut may wait for its moment. */
  async cutPower(disks: readonly VolatileDisk[], moment?: Moment): Promise<void> {
    if (this.#isCutting) throw new Error('another cut is waiting for its moment');
    const victims = disks.reduce((mask, { number }) => mask | (1 << number), 0);
    if (moment !== undefined) {
      this.#isCutting = true;
      this.#write('victims', victims);
      this.#write('counter', moment.counter.number);
      this.#write('onlyJournal', Number(moment.onlyJournal ?? false));
      this.#write('countdown', moment.flushes);
      const end = performance.now() + moment.millis;
      const isDue = (): boolean => performance.now() >= end || moment.signal?.aborted === true;
      while (!isDue() && this.#read('countdown') > 0) await pause(2);
      this.#write('countdown', 0);
      this.#isCutting = false;
    }
    this.#write('off', this.#read('off') | victims);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#undo.disposeAsync();
  }

  #read(field: keyof typeof OFFSETS): number {
    const value = new Int32Array(1);
    readSync(this.#descriptor, value, 0, value.byteLength, OFFSETS[field]);
    return nth(value, 0);
  }

  #write(field: keyof typeof OFFSETS, value: number): void {
    writeSync(this.#descriptor, Int32Array.of(value), 0, Int32Array.BYTES_PER_ELEMENT, OFFSETS[field]);
  }
}

/** Draws a moment within a second: now, during any flush, or during a commit of the journal. */
export function drawMoment(disks: readonly VolatileDisk[], random: SeededRandom): Moment | undefined {
  const kind = random.weighted({ now: 1, flush: 1, commit: 2 });
  if (kind === 'now') return undefined;
  const counter = nth(disks, random.below(disks.length));
  return { counter, flushes: random.between(1, 24), onlyJournal: kind === 'commit', millis: 1000 };
}
