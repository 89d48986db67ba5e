/**
 * Damages one file of a data directory. The kind of file is drawn first, so that a small file is
 * hit about as often as a table.
 *
 * Invariant: a file is changed in place, as a failing disk changes it, so a process that has it
 * open sees the damage. No file is created, so the content of a deleted file never comes back.
 */
import { closeSync, fsyncSync, ftruncateSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { join, relative } from 'node:path';
import { nth } from '../../../support/nth.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';

/** The content of files, by their path below the data directory. */
export type Files = ReadonlyMap<string, Buffer>;

/** Returns the damaged content and a description. Null: this file cannot have such damage. */
export type Damage = (path: string, bytes: Buffer, random: SeededRandom) => Damaged | null;

interface Damaged {
  readonly bytes: Buffer;
  readonly what: string;
}

/** The weights of kinds of files. Any other kind has the weight 1, so a new one is hit too. */
const WEIGHTS: Readonly<Record<string, number>> = {
  'log/N.segment': 12,
  'state/N.sst': 12,
  'state/N.log': 12,
  'state/MANIFEST-N': 6,
  'state/CURRENT': 3,
  'identity.json': 4,
  'peers.json': 8,
  'configuration.json': 4,
};
const SECTOR_BYTES = 512;
/** Many flips nearly always make a file invalid, which is the easy case. */
const FLIPS = [1, 1, 2, 2, 3, 8];
const SECTORS_MAX = 16;

/** Reads all files. */
export function readFiles(directory: string): Files {
  return new Map(pathsIn(directory).map((path) => [path, read(join(directory, path))]));
}

/** Damages one file, and describes what it did. Throws if no file can have such damage. */
export function damageFile(directory: string, damage: Damage, random: SeededRandom): string {
  const kinds = Map.groupBy(pathsIn(directory), (path) => path.replaceAll(/\d+/g, 'N'));
  while (kinds.size > 0) {
    const kind = random.weighted(Object.fromEntries(Array.from(kinds.keys(), (one) => [one, WEIGHTS[one] ?? 1])));
    for (const path of random.shuffled(kinds.get(kind) ?? [])) {
      const bytes = read(join(directory, path));
      const damaged = bytes.length === 0 ? null : damage(path, bytes, random);
      if (damaged !== null && overwrite(join(directory, path), bytes, damaged.bytes)) return `${path}: ${damaged.what}`;
    }
    kinds.delete(kind);
  }
  throw new Error(`no file in ${directory} can be damaged`);
}

/** Flips bits. In JSON, they often turn a number into another one, which no parser notices. */
export const flipBits: Damage = (path, original, random) => {
  const bytes = Buffer.from(original);
  const written = writtenLength(bytes);
  const aimsAtNumbers = path.endsWith('.json') && random.chance(0.7);
  const numbers = aimsAtNumbers ? [...bytes.toString('latin1').matchAll(/(?<=":)\d+/g)] : [];
  const drawPlace = (): number => {
    const number = random.pick(numbers);
    return number === undefined ? random.below(written) : number.index + random.below(number[0].length);
  };
  const places = [...new Set(Array.from({ length: random.pick(FLIPS) ?? 1 }, drawPlace))].sort((a, b) => a - b);
  for (const at of places) {
    const flipped = Array.from({ length: 8 }, (_, bit) => bytes.readUInt8(at) ^ (1 << bit));
    const wanted = flipped.filter((byte) => numbers.length === 0 || /\d/.test(String.fromCharCode(byte)));
    bytes.writeUInt8(nth(wanted, random.below(wanted.length)), at);
  }
  return { bytes, what: `a bit flipped at ${places.join(', ')} of ${written} written bytes` };
};

/** Cuts a file anywhere, at the end of a sector, or to nothing. */
export const truncate: Damage = (_path, bytes, random) => {
  const written = writtenLength(bytes);
  const anywhere = random.below(written);
  const length = random.pick([anywhere, anywhere, anywhere - (anywhere % SECTOR_BYTES), 0]) ?? 0;
  return { bytes: bytes.subarray(0, length), what: `cut to ${length} of ${written} written bytes` };
};

/**
 * Gives some sectors the content that they had in `older`, as if the disk had lost their writes. A
 * sector that the file did not have then gets zeros. A file of one sector gets its old length too.
 */
export function revertTo(older: Files): Damage {
  return (path, current, random) => {
    const old = older.get(path);
    if (old !== undefined && current.length <= SECTOR_BYTES) {
      return old.equals(current) ? null : { bytes: old, what: 'reverted as a whole' };
    }
    const before = Buffer.alloc(current.length);
    old?.copy(before);
    const sector = (bytes: Buffer, at: number): Buffer => bytes.subarray(at, at + SECTOR_BYTES);
    const starts = Array.from({ length: Math.ceil(current.length / SECTOR_BYTES) }, (_, at) => at * SECTOR_BYTES);
    const from = random.pick(starts.filter((at) => !sector(before, at).equals(sector(current, at))));
    if (from === undefined) return null;
    const end = random.chance(0.3) ? Infinity : from + random.between(1, SECTORS_MAX) * SECTOR_BYTES;
    const to = Math.min(end, current.length);
    const bytes = Buffer.from(current);
    before.copy(bytes, from, from, to);
    return { bytes, what: `reverted from ${from} to ${to}, with ${writtenLength(current)} written bytes` };
  };
}

/** A segment is filled with zeros in advance, and damage to those would test little. */
function writtenLength(bytes: Buffer): number {
  return Math.max(1, bytes.findLastIndex((byte) => byte !== 0) + 1);
}

function pathsIn(directory: string): string[] {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return files.map(({ parentPath, name }) => relative(directory, join(parentPath, name))).sort();
}

function read(path: string): Buffer {
  return unlessDeleted(() => readFileSync(path)) ?? Buffer.alloc(0);
}

/**
 * Writes only the sectors that differ, so that a running process keeps its other writes. Returns
 * false if the file is gone.
 */
function overwrite(path: string, before: Buffer, after: Buffer): boolean {
  const file = unlessDeleted(() => openSync(path, 'r+'));
  if (file === null) return false;
  try {
    for (let at = 0; at < after.length; at += SECTOR_BYTES) {
      const sector = after.subarray(at, at + SECTOR_BYTES);
      if (!sector.equals(before.subarray(at, at + SECTOR_BYTES))) writeSync(file, sector, 0, sector.length, at);
    }
    if (after.length < before.length) ftruncateSync(file, after.length);
    fsyncSync(file);
    return true;
  } finally {
    closeSync(file);
  }
}

/** Null: a running process has deleted the file meanwhile. */
function unlessDeleted<T>(use: () => T): T | null {
  try {
    return use();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}
