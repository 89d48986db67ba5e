/**
 * Aims power losses at a flush of RocksDB. It then has two write-ahead logs, and syncs neither. If
 * only the newer one reaches the disk, the writes that survive have a hole.
 */
import { closeSync, fsyncSync, openSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { nth } from '../../support/nth.ts';
import type { Moment } from '../../support/power/mains.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import { pause } from '../../support/within.ts';
import type { Member } from './member.ts';

export interface SizedFile {
  readonly path: string;
  readonly bytes: number;
}

/** The two logs of a flush. */
export interface Flush {
  readonly older: SizedFile;
  readonly newer: SizedFile;
}

const WAIT_MILLIS = 120_000;

/** Lets the kernel write one log of the next flush, and returns one of the commits after that. */
export async function momentOfFlush(member: Member, random: SeededRandom): Promise<Moment> {
  const { older, newer } = await untilFlush(member, () => Promise.resolve(true));
  await member.disk.writeBack((random.chance(0.8) ? newer : older).path);
  return { counter: member.disk, flushes: random.between(2, 5), onlyJournal: true, millis: 1000 };
}

/** Freezes the member during a flush, and makes only the newer log durable. */
export async function holdFlush(member: Member): Promise<Flush> {
  const { older, newer } = await untilFlush(member, async (isUnfinished) => {
    await member.freeze();
    if (isUnfinished()) return true;
    member.signal('SIGCONT');
    return false;
  });
  // This does what the kernel's writeback of that file and a later commit of the journal would.
  const descriptor = openSync(newer.path, 'r');
  fsyncSync(descriptor);
  closeSync(descriptor);
  return { older: sized(older.path), newer: sized(newer.path) };
}

/** Whether the power loss has left all of the newer log, but not all of the older one. */
export function hasLeftHole({ older, newer }: Flush): boolean {
  return sized(older.path).bytes < older.bytes && sized(newer.path).bytes === newer.bytes;
}

/** Waits for an unfinished flush in which both logs have data, and which `accepts` accepts. */
async function untilFlush(member: Member, accepts: (isUnfinished: () => boolean) => Promise<boolean>): Promise<Flush> {
  // The older log stays for a moment after the manifest has recorded the end of its flush.
  const manifests = (): string => JSON.stringify(stateFiles(member, /^MANIFEST-/));
  let before = '';
  // A flush takes only milliseconds, so `eventually` would look too seldom.
  for (const end = performance.now() + WAIT_MILLIS; performance.now() < end;) {
    await pause(1);
    member.requireRunning();
    const logs = stateFiles(member, /^\d+\.log$/);
    if (logs.length === 1) before = manifests();
    const isUnfinished = (): boolean => manifests() === before;
    if (logs.length !== 2 || logs.some(({ bytes }) => bytes === 0) || !isUnfinished()) continue;
    if (await accepts(isUnfinished)) return { older: nth(logs, 0), newer: nth(logs, 1) };
  }
  throw new Error(`timed out after ${WAIT_MILLIS} ms waiting for two write-ahead logs on ${member.name}`);
}

function stateFiles({ directory }: Member, pattern: RegExp): SizedFile[] {
  const state = join(directory, 'state');
  const names = readdirSync(state).filter((name) => pattern.test(name));
  return names.sort().map((name) => sized(join(state, name)));
}

function sized(path: string): SizedFile {
  return { path, bytes: statSync(path, { throwIfNoEntry: false })?.size ?? 0 };
}
