/**
 * The ballast of a deep store: tables that stand for the mass of a large store's records.
 *
 * The binding cannot shrink RocksDB's levels, and RocksDB has one sorted level until that exceeds
 * 256 MiB. The ballast has this size. It is written once into `.cache`, and stores share it by hard
 * links.
 *
 * Invariant: its keys lie between the records and the indexes, in the range that the format leaves
 * to the engine. So no release reads, copies or compacts them.
 */
import { existsSync, statSync } from 'node:fs';
import { copyFile, link, mkdir, mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { KiB, MiB } from '../../../src/lib/sizes.ts';
import { FIRST_LEVEL_BYTES, RocksKeyValue } from '../../../src/storage/rocks/rocks-key-value.ts';
import { LARGE_RECORDS } from '../../../src/storage/state/keys.ts';
import type { KeyRange } from '../../../src/storage/state/keys.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { eventually } from '../eventually.ts';

/** Change the number when you change the ballast. */
const CACHE = join(ROOT, '.cache', 'ballast-1');
/** RocksDB compacts level 0 when it has this many tables. */
const LEVEL_0_TABLES = 4;
/** An iterator looks at the keys next to its range, so the values at both ends are small. */
const EDGE = Array<number>(3).fill(8 * KiB);
const VALUE_SIZES = [...EDGE, ...Array<number>(FIRST_LEVEL_BYTES / MiB + 4).fill(MiB), ...EDGE];

const keyOf = (number: number): Uint8Array => Uint8Array.of(...LARGE_RECORDS.lt, 1, number >> 8, number);

export const BALLAST: KeyRange = { gte: keyOf(0), lt: keyOf(VALUE_SIZES.length) };

/** Creates the directory `path` with a database that has only the ballast. */
export async function createWithBallast(path: string): Promise<void> {
  if (!existsSync(CACHE)) await fillCache();
  await copyWithLinks(CACHE, path);
}

/** Returns whether the file is a link to a table of the ballast. */
export function isBallast(path: string): boolean {
  const [own, shared] = [path, join(CACHE, basename(path))].map((file) => statSync(file, { throwIfNoEntry: false }));
  return shared !== undefined && own?.ino === shared.ino && own.dev === shared.dev;
}

/** Copies a directory that is not in use. Tables never change, so the copy shares them. */
export async function copyWithLinks(from: string, to: string): Promise<void> {
  await mkdir(to, { recursive: true, mode: 0o700 });
  for (const entry of await readdir(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) await copyWithLinks(source, target);
    // A link cannot lead to another file system.
    else if (entry.name.endsWith('.sst')) await link(source, target).catch(() => copyFile(source, target));
    else await copyFile(source, target);
  }
}

/** Waits until RocksDB has no reason to compact level 0. */
export function untilSettled(engine: RocksKeyValue): Promise<void> {
  return eventually('RocksDB to compact level 0', async () => {
    return Number((await engine.gauges()).get('rocksdb_level0_files')) < LEVEL_0_TABLES;
  });
}

async function fillCache(): Promise<void> {
  await mkdir(dirname(CACHE), { recursive: true });
  const staging = await mkdtemp(`${CACHE}-`);
  try {
    const engine = await RocksKeyValue.open(staging);
    await writeBallast(engine).finally(() => engine.close());
    await rename(staging, CACHE);
  } catch (error) {
    // Another process may have written it meanwhile.
    if (!existsSync(CACHE)) throw error;
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

async function writeBallast(engine: RocksKeyValue): Promise<void> {
  for (const [number, size] of VALUE_SIZES.entries()) {
    await engine.write((batch) => batch.put(keyOf(number), new Uint8Array(size)));
  }
  await engine.compact(BALLAST);
  // Two keys stay in the level above. A flushed table that spans the ballast overlaps them, so
  // RocksDB cuts that table at the ballast. Otherwise it would move the table down as a whole, and
  // then merge it with the ballast.
  const keys = [0, 1].map((i) => keyOf(VALUE_SIZES.length / 2 + i));
  for (let i = 0; i < LEVEL_0_TABLES; i += 1) {
    await engine.write((batch) => keys.forEach((key) => batch.put(key, new Uint8Array(0))));
    await engine.flush();
  }
  await untilSettled(engine);
}
