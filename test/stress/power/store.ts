/**
 * The store of a trial: its members and its archive, each on a disk of its own, behind one mains
 * switch. It has no other files, so nothing is left behind however the test ends.
 */
import { randomUUID } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compiled } from '../chaos/native/compile.ts';
import { nth } from '../../support/nth.ts';
import { writeBackEarly } from '../../support/power/early-write-back.ts';
import type { FileSystem } from '../../support/power/file-systems.ts';
import { Mains } from '../../support/power/mains.ts';
import type { Survival, VolatileDisk } from '../../support/power/volatile-disk.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import type { Counts } from './counts.ts';
import { Member } from './member.ts';

export interface StoreShape {
  readonly members: number;
  /** Each start draws one of these. */
  readonly logSizes: readonly string[];
  /** A busy store archives, and gets removals, an index, a projection and a consumer group. */
  readonly isBusy?: boolean;
  /** The log of the control does not sync. */
  readonly isControl?: boolean;
}

/** A store. It has no members until `create`. */
export class Store implements AsyncDisposable {
  readonly mains = new Mains();
  readonly members: Member[] = [];
  /** The disks of the members and of the archive. */
  readonly disks: VolatileDisk[] = [];
  readonly shape: StoreShape;
  /** The archive's directory, if the store is busy. */
  archive = '';
  readonly #fileSystem: FileSystem;
  readonly #random: SeededRandom;
  readonly #counts: Counts;
  readonly #servers: Member[] = [];
  #stopWriteBack: (() => Promise<void>) | undefined;

  constructor(shape: StoreShape, fileSystem: FileSystem, random: SeededRandom, counts: Counts) {
    this.shape = shape;
    this.#fileSystem = fileSystem;
    this.#random = random;
    this.#counts = counts;
  }

  /** Makes the disks, and starts the members. */
  async create(): Promise<void> {
    for (let n = 1; n <= this.shape.members; n++) this.members.push(await this.addServer(`node-${n}`));
    this.disks.push(...this.members.map(({ disk }) => disk));
    if (this.shape.isBusy === true) {
      const disk = await this.#addDisk('archive');
      this.disks.push(disk);
      this.archive = join(disk.path, 'archive');
    }
    this.start();
    await this.ready();
  }

  /** Returns a server on a new disk, which ends with this store but is no member of it. */
  async addServer(name: string): Promise<Member> {
    const ports = await freePorts(3);
    const [client, metrics, peer] = [nth(ports, 0), nth(ports, 1), nth(ports, 2)];
    const server = new Member(name, await this.#addDisk(name), { client, metrics, peer });
    this.#servers.push(server);
    return server;
  }

  /** Starts members with newly drawn limits, and does not wait for them. */
  start(members: readonly Member[] = this.members): void {
    const { logSizes, isBusy = false, isControl = false } = this.shape;
    const peers = this.members.map(({ name, ports }) => `${name}=127.0.0.1:${ports.peer}`);
    const leastMemory = isBusy ? '800MiB' : '256MiB';
    // With a new segment that is not synced, a start would refuse before any events are checked.
    const segmentSize = isControl ? '64MiB' : '1MiB';
    for (const member of members) {
      const flags = [
        ...['--segment-size', segmentSize, '--log-size', nth(logSizes, this.#random.below(logSizes.length))],
        ...['--memory-limit', this.#random.chance(0.5) ? leastMemory : '1GiB'],
        ...(peers.length > 1 ? ['--peer-port', String(member.ports.peer), '--initial-members', peers.join()] : []),
        ...(isBusy ? ['--archive-to', this.archive] : []),
      ];
      member.start(flags, isControl ? { LD_PRELOAD: compiled('unsynced-log') } : {});
    }
  }

  async ready(members: readonly Member[] = this.members): Promise<void> {
    await Promise.all(members.map((member) => member.ready()));
  }

  /** Has the kernel write parts of files early, until the next power loss. */
  writeBackEarly(disks: readonly VolatileDisk[]): void {
    this.#stopWriteBack = writeBackEarly(disks, this.#random.fork('write-back'));
  }

  /** Kills the members whose power was cut, and mounts what has survived the cut. */
  async restorePower(survival?: Survival): Promise<void> {
    const victims = this.members.filter(({ disk }) => !disk.hasPower());
    for (const member of victims) member.requireRunning();
    await this.#kill(victims);
    const disks = this.disks.filter((disk) => !disk.hasPower());
    for (const { kept, lost } of await Promise.all(disks.map((disk) => disk.powerOn(survival)))) {
      this.#counts.sectorsKept += kept;
      this.#counts.sectorsLost += lost;
    }
    this.#counts.powerLosses++;
  }

  /** Kills all servers, and copies their files and logs and the archive into a directory. */
  async saveEvidence(to: string): Promise<void> {
    await this.#kill(this.#servers);
    mkdirSync(to, { recursive: true });
    if (existsSync(this.archive)) cpSync(this.archive, join(to, 'archive'), { recursive: true });
    for (const { name, directory, logs } of this.#servers) {
      if (existsSync(directory)) cpSync(directory, join(to, name), { recursive: true });
      writeFileSync(
        join(to, `${name}.log`),
        logs
          .flat()
          .map((line) => `${JSON.stringify(line)}\n`)
          .join(''),
      );
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#kill(this.#servers);
    await this.mains[Symbol.asyncDispose]();
  }

  /** All are killed before any disk drains, so that none acknowledges a write that is lost. */
  async #kill(servers: readonly Member[]): Promise<void> {
    for (const server of servers) server.signal('SIGKILL');
    await Promise.all(this.disks.filter((disk) => !disk.hasPower()).map((disk) => disk.drain()));
    await this.#stopWriteBack?.();
    await Promise.all(servers.map((server) => server.ended()));
  }

  #addDisk(name: string): Promise<VolatileDisk> {
    const path = join(tmpdir(), `graveyar-power-${name}-${randomUUID()}`);
    return this.mains.addDisk({ path, fileSystem: this.#fileSystem, random: this.#random.fork(name) });
  }
}
