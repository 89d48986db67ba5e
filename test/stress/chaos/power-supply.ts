/**
 * Gives each member a disk with a volatile write cache, and cuts its power.
 *
 * Invariant: no process of a member outlives the power of its disk.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { defined } from '../../../src/lib/assert.ts';
import { writeBackEarly } from '../../support/power/early-write-back.ts';
import { drawMoment, Mains } from '../../support/power/mains.ts';
import type { VolatileDisk } from '../../support/power/volatile-disk.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import type { Member } from './member.ts';

export class PowerSupply implements AsyncDisposable {
  readonly #mains = new Mains();
  readonly #disks = new Map<Member, VolatileDisk>();
  readonly #random: SeededRandom;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  /** Mounts a disk on the member's empty data directory. */
  async connect(member: Member, bytes: number): Promise<void> {
    const random = this.#random.fork(member.name);
    this.#disks.set(member, await this.#mains.addDisk({ path: member.options.dataDirectory, random, bytes }));
  }

  /** Syncs what a fault has written to the member's disk, so that no power loss tears it. */
  async sync(member: Member): Promise<void> {
    await promisify(execFile)('sync', ['--file-system', this.#diskOf(member).path]);
  }

  /**
   * Cuts the power of the members at one instant, soon after `before` has resolved. Until then,
   * parts of their files are written back early. Resolves when they are dead and can start again.
   */
  async cut(members: readonly Member[], before: Promise<void>): Promise<void> {
    const disks = members.map((member) => this.#diskOf(member));
    const stopWriting = writeBackEarly(disks, this.#random.fork('write-back'));
    await before;
    await this.#mains.cutPower(disks, drawMoment(disks, this.#random));
    // A killed process cannot end while its disk holds back one of its calls.
    const ends = [...members.map((member) => member.kill()), stopWriting()];
    await Promise.all([...ends, ...disks.map((disk) => disk.drain())]);
    await Promise.all(disks.map((disk) => disk.powerOn()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#mains[Symbol.asyncDispose]();
  }

  #diskOf(member: Member): VolatileDisk {
    return defined(this.#disks.get(member), `the disk of ${member.name}`);
  }
}
