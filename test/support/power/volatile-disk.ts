/**
 * A real file system on a disk with a volatile write cache. A power loss keeps all writes before
 * the last flush, and random sectors of later ones. The page cache is lost.
 *
 * The steps of a power loss are `Mains.cutPower`, killing the disk's users, `drain` and `powerOn`.
 * From the cut until `drain`, any call on the disk's files may block, so make no synchronous one.
 * The disk lives in memory. It is removed when it is disposed of, or when this process ends.
 */
import { execFile } from 'node:child_process';
import { constants, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { GiB } from '../../../src/lib/sizes.ts';
import { compiled } from '../../stress/chaos/native/compile.ts';
import { eventually } from '../eventually.ts';
import { nth } from '../nth.ts';
import type { SeededRandom } from '../seeded-random.ts';
import { ensureFileSystem, FILE_SYSTEMS } from './file-systems.ts';
import type { FileSystem } from './file-systems.ts';
import { startLineProgram } from './line-program.ts';

export interface DiskOptions {
  /** The mount point, which must be empty or missing. It is removed with the disk. */
  readonly path: string;
  /** Decides what survives. */
  readonly random: SeededRandom;
  /** The default is ext4. */
  readonly fileSystem?: FileSystem;
  /** The default is 1 GiB, and XFS needs 300 MiB. A server's write buffer is a 64th of its disk. */
  readonly bytes?: number;
}

/** What is left of the write cache. Each value is drawn unless it is given. */
export interface Survival {
  /** The unit in which writes are torn. */
  readonly sectorBytes?: number;
  /** The probability that a sector survives. */
  readonly share?: number;
}

export interface VolatileDisk extends AsyncDisposable {
  readonly path: string;
  /** Its place on the mains switch. */
  readonly number: number;
  hasPower(): boolean;
  /**
   * Has the kernel write a range of a file to the disk's cache, by default all of it. Without
   * power, this may not resolve before `drain`.
   */
  writeBack(file: string, offset?: number, bytes?: number): Promise<void>;
  /** Lets the last calls of killed processes end. A user that still lives would be lied to. */
  drain(): Promise<void>;
  /**
   * Waits until the disk has no users, and mounts what has survived. Resolves with the fate of the
   * cache's sectors. Only mount namespaces that begin later are sure to see the new mount.
   */
  powerOn(survival?: Survival): Promise<{ readonly kept: number; readonly lost: number }>;
}

/** A disk's connection to the mains switch. */
export interface Outlet {
  readonly number: number;
  /** The file of the switch. */
  readonly descriptor: number;
  isOn(): boolean;
  turnOn(): void;
}

const SHARES = [0, 0.1, 0.5, 0.5, 0.9, 0.99, 1];
const KEEP_DEVICE = join(import.meta.dirname, 'keep-device.sh');

/** Formats and mounts a new disk. Tests call `Mains.addDisk`. */
export async function mountVolatileDisk(options: DiskOptions, outlet: Outlet): Promise<VolatileDisk> {
  const { path, random, fileSystem = 'ext4', bytes = GiB } = options;
  ensureFileSystem(fileSystem);
  const [diskProgram, writerProgram] = [compiled('volatile-disk'), compiled('write-back')];
  const file = join(path, 'image');
  mkdirSync(path, { recursive: true });
  writeFileSync(file, '');

  await using undo = new AsyncDisposableStack();
  const keeper = startLineProgram(['sh', KEEP_DEVICE, file, path]);
  const disk = startLineProgram([diskProgram, file, String(outlet.number), String(bytes)], [outlet.descriptor]);
  const writer = startLineProgram([writerProgram]);
  // They end together, because the other two may wait for a flush that the disk holds back.
  undo.defer(async () => {
    await Promise.all([keeper.end(), disk.end(), writer.end()]);
  });
  await disk.ask();
  const device = await keeper.ask('mounted');
  const cacheMode = readFileSync(`/sys/block/${basename(device)}/queue/write_cache`, 'utf8').trim();
  if (cacheMode !== 'write back') throw new Error(`${device} sends no flushes, because it is set to "${cacheMode}"`);
  const mount = (): Promise<void> => run('mount', '-t', fileSystem, '-o', FILE_SYSTEMS[fileSystem].mount, device, path);
  await run(`mkfs.${fileSystem}`, ...FILE_SYSTEMS[fileSystem].format, device);
  await mount();

  const mounted = undo.move();
  const draw = (choices: readonly number[]): number => nth(choices, random.below(choices.length));
  const drain = async (): Promise<void> => {
    if (outlet.isOn()) throw new Error(`the disk at ${path} has not lost its power`);
    await disk.ask('drain');
  };
  return {
    path,
    number: outlet.number,
    hasPower: () => outlet.isOn(),
    async writeBack(name, offset = 0, length = 0) {
      await writer.ask(`${offset} ${length} ${name}`);
    },
    drain,
    async powerOn({ sectorBytes = draw(FILE_SYSTEMS[fileSystem].sectorBytes), share = draw(SHARES) } = {}) {
      await drain();
      await dropPageCache(path, device);
      outlet.turnOn();
      const [kept, lost] = (await disk.ask(`restore ${random.next()} ${sectorBytes} ${share}`)).split(' ');
      await mount();
      return { kept: Number(kept), lost: Number(lost) };
    },
    [Symbol.asyncDispose]: () => mounted.disposeAsync(),
  };
}

/** Unmounts the file system. What the kernel writes meanwhile comes after the cut, and is lost. */
async function dropPageCache(path: string, device: string): Promise<void> {
  await run('umount', '--lazy', path);
  // A mount namespace that began meanwhile has a copy of the mount, which ends with the directory.
  rmdirSync(path);
  mkdirSync(path);
  await eventually(`the end of all users of ${path}`, () => isUnused(device));
  await run('blockdev', '--flushbufs', device);
}

/** A device can be opened exclusively only once its file system has shut down. */
async function isUnused(device: string): Promise<boolean> {
  try {
    await (await open(device, constants.O_EXCL)).close();
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EBUSY') return false;
    throw error;
  }
}

async function run(program: string, ...args: readonly string[]): Promise<void> {
  await promisify(execFile)(program, args, { timeout: 120_000 });
}
