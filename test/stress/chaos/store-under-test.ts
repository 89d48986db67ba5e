/**
 * The members of a run as one store: starts them, finds the leader, and waits until the store
 * serves again. Faults may disturb any part of it; {@link StoreUnderTest.heal} undoes them all.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { GraveyarClient, StreamNotFoundError } from '../../../src/client/index.ts';
import { GiB, MiB } from '../../../src/lib/sizes.ts';
import { clusterFlags, leaderOf } from './cluster-commands.ts';
import { Member } from './member.ts';
import type { Network } from './network/network.ts';
import type { PowerSupply } from './power-supply.ts';
import { pause } from '../../support/within.ts';

export interface StoreOptions {
  readonly directory: string;
  readonly network: Network;
  readonly nodes: number;
  /** Bytes of the small disk of the last member; 0: none. */
  readonly smallDiskBytes: number;
  /** If given, every member gets a disk that can lose its power. */
  readonly power?: PowerSupply | null;
  /** Whether disks can be made to hang, which needs a C compiler. Default: false. */
  readonly diskCanHang?: boolean;
  /** Flags of every member, besides those of the cluster. */
  readonly flags: readonly string[];
  /** Whether the members share a database, and so form no Raft cluster. Default: false. */
  readonly sharesDatabase?: boolean;
}

/** Ports of members that have separate hosts. */
export const CLIENT_PORT = 4000;
export const PEER_PORT = 4100;
const STOP_MILLIS = 30_000;
/** A member on a small disk pauses its indexes, so the other disks are larger by this much. */
const ROOM_BYTES = GiB;

/** Call {@link start} to start the members. */
export class StoreUnderTest {
  readonly members: readonly Member[];
  readonly network: Network;
  /** The member whose disk can be filled, and its disk. */
  readonly smallDisk: { readonly member: Member; readonly path: string } | null;
  /** Null: no member can lose its power. */
  readonly power: PowerSupply | null;
  readonly #smallDiskBytes: number;

  constructor(options: StoreOptions) {
    const { directory, network, nodes, smallDiskBytes, diskCanHang = false } = options;
    this.network = network;
    this.power = options.power ?? null;
    this.#smallDiskBytes = smallDiskBytes;
    const plans = network.hosts.slice(0, nodes).map((host, index) => ({
      name: `n${index + 1}`,
      host,
      // On loopback all members share one address.
      clientPort: CLIENT_PORT + (network.hasLinks ? 0 : index + 1 + portOffset()),
      peerPort: PEER_PORT + (network.hasLinks ? 0 : index + 1 + portOffset()),
    }));
    const all = plans.map(({ name, host, peerPort }) => ({ name, peerAddress: `${host.address}:${peerPort}` }));
    this.members = plans.map((plan) => {
      const dataDirectory = join(directory, `${plan.name}.data`);
      mkdirSync(dataDirectory, { recursive: true });
      const own =
        options.sharesDatabase === true
          ? ['--name', plan.name]
          : clusterFlags(plan.name, plan.host, plan.peerPort, all);
      return new Member({ ...plan, directory, dataDirectory, diskCanHang, flags: options.flags, clusterFlags: own });
    });
    this.smallDisk = smallDiskBytes > 0 ? this.#mountSmallDisk(smallDiskBytes) : null;
  }

  get addresses(): string[] {
    return this.members.map(({ clientAddress }) => clientAddress);
  }

  /** All members but this one. */
  without(member: Member): Member[] {
    return this.members.filter((other) => other !== member);
  }

  /** Starts all members; resolves when an append was acknowledged. */
  async start(millis: number): Promise<void> {
    for (const member of this.members) {
      await this.power?.connect(member, this.#smallDiskBytes + (member === this.smallDisk?.member ? 0 : ROOM_BYTES));
    }
    for (const member of this.members) member.start();
    await this.waitUntilServing(millis);
  }

  /** The leader according to the members' logs. Null: none is known. */
  leader(): Member | null {
    return leaderOf(this.members);
  }

  /** Undoes all faults, and starts the members that do not run. */
  async heal(): Promise<void> {
    await this.network.healAll();
    this.emptyDisk();
    for (const member of this.members) member.releaseDisk();
    for (const member of this.members) member.resume();
    for (const member of this.members) member.start();
  }

  /** Resolves when a linearizable read is answered. Rejects after `millis`. */
  async waitUntilServing(millis: number): Promise<void> {
    const deadline = performance.now() + millis;
    let last: unknown = null;
    while (performance.now() < deadline) {
      const client = new GraveyarClient(this.addresses, { deadlineMillis: 2_000 });
      try {
        await client.listStreamsPage({ pageSize: 1 });
        return;
      } catch (error) {
        last = error;
        await pause(50);
      } finally {
        client.close();
      }
    }
    throw new Error(`the store did not serve within ${millis} ms: ${(last as Error).message}`);
  }

  /** Resolves when each of the members has answered a linearizable read. Rejects after `millis`. */
  async waitUntilAllServe(millis: number, members = this.members): Promise<void> {
    const ask = async (address: string): Promise<void> => {
      using client = new GraveyarClient(address, { discover: false, deadlineMillis: millis });
      await client.readAll({ direction: 'backwards', limit: 1, deadlineMillis: millis }).toArray();
    };
    await Promise.all(members.map(({ clientAddress }) => ask(clientAddress)));
  }

  /** Returns the number of events in the store, followed by the number in each stream. */
  async ends(streams: readonly string[]): Promise<number[]> {
    const client = new GraveyarClient(this.addresses);
    const last = { direction: 'backwards', limit: 1 } as const;
    try {
      const [event] = await client.readAll(last).toArray();
      const ends = [event === undefined ? 0 : event.position + 1];
      for (const stream of streams) {
        const [newest] = await client.readStream(stream, last).toArray().catch(noEvents);
        ends.push(newest === undefined ? 0 : newest.revision + 1);
      }
      return ends;
    } finally {
      client.close();
    }
  }

  /** Fills the small disk. */
  fillDisk(): void {
    if (this.smallDisk === null) return;
    const { path } = this.smallDisk;
    const { bavail, bsize } = statfsSync(path);
    const filler = join(path, 'filler');
    // Allocating is much faster than writing. It may fail if the member uses space meanwhile.
    spawnSync('fallocate', ['--length', String(bavail * bsize - MiB), filler]);
    fillUp(filler);
  }

  emptyDisk(): void {
    if (this.smallDisk !== null) rmSync(join(this.smallDisk.path, 'filler'), { force: true });
  }

  /** Stops all members with SIGTERM. Resolves with the names of those that had to be killed. */
  async stop(): Promise<string[]> {
    const stopped = await Promise.all(this.members.map((member) => member.stop(STOP_MILLIS)));
    return this.members.filter((_, index) => stopped[index] === false).map(({ name }) => name);
  }

  /** Copies the disks that end with the run to `<name>.kept`. To be called when no member runs. */
  keepDisks(): void {
    for (const member of this.members) {
      if (this.power === null && member !== this.smallDisk?.member) continue;
      const { dataDirectory, directory, name } = member.options;
      const filter = (path: string): boolean => !/\/(filler|reserve)$/.test(path);
      cpSync(dataDirectory, join(directory, `${name}.kept`), { recursive: true, filter });
    }
  }

  /** To be called when no member runs. The power supply removes its own disks. */
  unmount(): void {
    if (this.smallDisk !== null && this.power === null) execFileSync('umount', ['-l', this.smallDisk.path]);
  }

  #mountSmallDisk(bytes: number): { member: Member; path: string } | null {
    const member = this.members.at(-1);
    if (member === undefined) return null;
    const path = member.options.dataDirectory;
    if (this.power !== null) return { member, path };
    try {
      execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${bytes}`, 'graveyar-chaos', path], { stdio: 'pipe' });
      return { member, path };
    } catch (error) {
      console.log(`no small disk can be mounted here: ${(error as Error).message.trim()}`);
      return null;
    }
  }
}

function fillUp(path: string): void {
  const block = Buffer.alloc(64 * 1024);
  try {
    for (;;) writeFileSync(path, block, { flag: 'a' });
  } catch {
    // Full.
  }
}

/**
 * Concurrent runs on one machine need different ports. They lie below those of `freePorts`, and
 * below those that outgoing connections take.
 */
function portOffset(): number {
  return 1000 + (process.pid % 150) * 40;
}

/** A short run may not have appended to a stream at all. */
function noEvents(error: unknown): [] {
  if (error instanceof StreamNotFoundError) return [];
  throw error;
}
