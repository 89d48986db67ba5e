/**
 * An imitation of a network volume: ext4 on a loop device, whose every request has a latency and
 * counts against limits. It keeps its data in memory, and needs root, FUSE and a C compiler.
 */
import { execFileSync, spawn } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { MiB } from '../../../src/lib/sizes.ts';
import { compiled } from '../../stress/chaos/native/compile.ts';

export interface VolumeLimits {
  readonly iops: number;
  readonly bytesPerSecond: number;
  readonly latencyMillis: number;
}

/** The limits are those of 10 GiB, and gp2 has no credits left. The latencies are assumptions. */
export const VOLUMES = {
  unlimited: { iops: 1e9, bytesPerSecond: 1e15, latencyMillis: 0 },
  gp3: { iops: 3000, bytesPerSecond: 125 * MiB, latencyMillis: 1 },
  gp2: { iops: 100, bytesPerSecond: 128 * MiB, latencyMillis: 1 },
  'standard-ssd': { iops: 500, bytesPerSecond: 60e6, latencyMillis: 4 },
} satisfies Record<string, VolumeLimits>;

export interface SlowVolume extends AsyncDisposable {
  readonly path: string;
  /** Sets the limits, and resolves with the number of reads so far. One call at a time. */
  limit(limits: VolumeLimits): Promise<number>;
}

const QUEUE_SETTINGS = { max_sectors_kb: '256', write_cache: 'write through', rotational: '0' };

function run(program: string, ...args: string[]): string {
  return execFileSync(program, args, { encoding: 'utf8', timeout: 120_000 }).trim();
}

/** Mounts a volume that has no limits yet. End its users before you dispose of it. */
export async function mountSlowVolume(): Promise<SlowVolume> {
  await using undo = new AsyncDisposableStack();
  const home = mkdtempSync(join(tmpdir(), 'graveyar-volume-'));
  const [file, path] = [join(home, 'device'), join(home, 'mount')];
  undo.defer(() => rmSync(home, { recursive: true }));
  chmodSync(home, 0o755);
  mkdirSync(path);
  writeFileSync(file, '');

  const device = spawn(compiled('slow-volume'), [file], { stdio: ['pipe', 'pipe', 'inherit'], detached: true });
  undo.defer(() => void device.kill());
  const answers = createInterface(device.stdout)[Symbol.asyncIterator]();
  const limit = async ({ iops, bytesPerSecond, latencyMillis }: VolumeLimits): Promise<number> => {
    device.stdin.write(`${iops} ${bytesPerSecond} ${latencyMillis * 1000}\n`);
    const answer = await answers.next();
    if (answer.done === true) throw new Error('the volume has ended: it needs root and /dev/fuse');
    return Number(answer.value);
  };
  await limit(VOLUMES.unlimited);
  undo.defer(() => void run('umount', '--lazy', file));

  const loop = run('losetup', '--find', '--show', '--direct-io=on', file);
  undo.defer(() => void run('losetup', '--detach', loop));
  for (const [name, value] of Object.entries(QUEUE_SETTINGS)) {
    const setting = `/sys/block/${basename(loop)}/queue/${name}`;
    const before = run('cat', setting);
    writeFileSync(setting, value);
    undo.defer(() => writeFileSync(setting, before));
  }
  run('mkfs.ext4', '-q', '-m0', '-E', 'nodiscard,lazy_itable_init=1,lazy_journal_init=1', loop);
  run('mount', '-o', 'noinit_itable', loop, path);
  undo.defer(async () => {
    await limit(VOLUMES.unlimited);
    run('umount', '--lazy', path);
  });
  const mounted = undo.move();
  return { path, limit, [Symbol.asyncDispose]: () => mounted.disposeAsync() };
}

/** Takes the files of a directory out of the page cache, as a pod on another node finds them. */
export function evictFiles(directory: string): void {
  execFileSync('sync', ['-f', directory]);
  const evict = ['dd', 'if={}', 'iflag=nocache', 'count=0', 'status=none'];
  execFileSync('find', [directory, '-type', 'f', '-size', '+64k', '-exec', ...evict, ';']);
}
