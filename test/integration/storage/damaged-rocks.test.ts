/**
 * Opens RocksDB databases whose files were damaged by a crash, a disk or an operator. Whatever is
 * damaged, opening and reading must end in one of three ways: a StoreError; damage that the check
 * reports; or exactly the state after some log entry, which the applied index names. In the last
 * case, the log restores the missing rest, or its owner detects that it is missing. The result must
 * never be another state without an error, or the end of the process.
 *
 * The normal run samples bytes with a seed, which it prints. DAMAGE=all tests every byte and takes
 * some minutes.
 */
import { cp, mkdir, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { StoreError } from '../../../src/domain/errors.ts';
import { checkState } from '../../../src/storage/check/check-state.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { encodeGroup } from '../../../src/storage/record/group.ts';
import { RocksKeyValue } from '../../../src/storage/rocks/rocks-key-value.ts';
import type { StoredAppend } from '../../../src/storage/record/stored-append.ts';
import { Decider } from '../../support/store/decided.ts';
import { fragmentsOf } from '../../support/disk/two-logs.ts';
import { proposed } from '../../support/events.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';
import { TEST_SEED } from '../../support/runs.ts';

const ALL = process.env['DAMAGE'] === 'all';
/** Number of groups applied. The state is flushed after each group in FLUSHES. */
const GROUPS = 12;
const FLUSHES = [4, 8];

let directory: TemporaryDirectory;
let image: string;
/** Number of events after each entry, and the bytes of each append, in order. */
const ends: number[] = [0];
const appends: string[] = [];
const text = (append: StoredAppend): string => Buffer.from(append.bytes).toString('base64');

beforeAll(async () => {
  console.log(`TEST_SEED=${TEST_SEED}`);
  directory = await temporaryDirectory();
  image = join(directory.path, 'image');
  const path = join(directory.path, 'original');
  const keyValue = await RocksKeyValue.open(path);
  const state = await EventState.open(keyValue);
  const decider = new Decider();
  for (let index = 1; index <= GROUPS; index += 1) {
    const decided = Array.from({ length: 3 }, (_, i) =>
      decider.decide({
        streamId: `s${(index + i) % 4}`,
        createdAt: index,
        events: [proposed(0, { tags: ['g'] }), proposed(0, { data: Buffer.alloc(300, index) })],
      }),
    );
    const group = encodeGroup(decided);
    await state.apply([{ index, term: 1, group }]);
    ends.push(state.appliedEnd);
    appends.push(...group.appends.map(text));
    if (FLUSHES.includes(index)) await state.flush();
  }
  // The files as kill -9 would leave them.
  await cp(path, image, { recursive: true });
  await rm(join(image, 'LOCK'));
  await state.close();
});

afterAll(() => directory.remove());

type Outcome = 'refused' | 'reported' | 'sound';

/** Opens a damaged copy and returns the outcome. Throws if it is not an allowed one. */
async function outcomeOf(damage: (path: string) => Promise<void>): Promise<{ outcome: Outcome; index: number }> {
  const path = join(directory.path, 'damaged');
  await rm(path, { recursive: true, force: true });
  await cp(image, path, { recursive: true });
  await damage(path);
  let keyValue: RocksKeyValue | undefined;
  try {
    keyValue = await RocksKeyValue.open(path);
    const state = await EventState.open(keyValue);
    const report = await checkState(keyValue);
    if (report.problemCount > 0) return { outcome: 'reported', index: 0 };
    const found: string[] = [];
    for await (const chunk of state.reads.readAll(0, 'forwards')) found.push(...chunk.map(text));
    expect(state.appliedEnd).toBe(ends[state.appliedIndex]);
    expect(found).toEqual(appends.slice(0, found.length));
    expect(found.length).toBe(state.appliedIndex * 3);
    return { outcome: 'sound', index: state.appliedIndex };
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    expect(error.code, error.message).toBe('STORAGE_CORRUPT');
    expect(error.message).toContain('damaged');
    return { outcome: 'refused', index: 0 };
  } finally {
    // Closing writes to the database, which may fail if it is damaged.
    await keyValue?.close().catch((error: unknown) => expect(error).toBeInstanceOf(StoreError));
  }
}

/** Up to `count` numbers below `below`, spread with the seed; all of them with DAMAGE=all. */
function sample(count: number, below: number): number[] {
  if (ALL || below <= count) return Array.from({ length: below }, (_, i) => i);
  let state = TEST_SEED;
  return Array.from({ length: count }, (_, i) => {
    state = (state * 1_103_515_245 + 12_345) % 2 ** 31;
    return Math.floor(((i + state / 2 ** 31) * below) / count);
  });
}

async function filesLike(pattern: RegExp): Promise<string[]> {
  const names = (await readdir(image)).filter((name) => pattern.test(name)).sort();
  expect(names.length, String(pattern)).toBeGreaterThan(0);
  return names;
}

async function flipEach(name: string, count: number): Promise<Map<Outcome, number>> {
  const bytes = await readFile(join(image, name));
  const outcomes = new Map<Outcome, number>();
  for (const at of sample(count, bytes.length)) {
    const damaged = Buffer.from(bytes);
    damaged[at] = (damaged[at] ?? 0) ^ (1 << (at % 8));
    const { outcome } = await outcomeOf((path) => writeFile(join(path, name), damaged)).catch((error: unknown) => {
      throw new Error(`${name} with a bit of byte ${at} flipped`, { cause: error });
    });
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
  }
  return outcomes;
}

async function cutEach(name: string, count: number): Promise<Map<Outcome, number>> {
  const { length } = await readFile(join(image, name));
  const outcomes = new Map<Outcome, number>();
  for (const size of sample(count, length)) {
    const { outcome } = await outcomeOf((path) => truncate(join(path, name), size)).catch((error: unknown) => {
      throw new Error(`${name} cut to ${size} of ${length} bytes`, { cause: error });
    });
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
  }
  return outcomes;
}

const FILES = { table: /\.sst$/, journal: /\.log$/, list: /^MANIFEST-/, pointer: /^CURRENT$/ };

describe('RocksDB files', { timeout: ALL ? 3_600_000 : 120_000 }, () => {
  it('return all events when undamaged, also after kill -9', async () => {
    expect(await outcomeOf(() => Promise.resolve())).toEqual({ outcome: 'sound', index: GROUPS });
  });

  for (const [kind, pattern] of Object.entries(FILES)) {
    it(`with flipped bits (${kind})`, async () => {
      for (const name of await filesLike(pattern)) {
        const outcomes = await flipEach(name, 50);
        console.log(name, Object.fromEntries(outcomes));
        // Checksums cover all relevant bytes of tables and manifests.
        if (kind === 'table')
          expect((outcomes.get('refused') ?? 0) + (outcomes.get('reported') ?? 0)).toBeGreaterThan(10);
      }
    });

    it(`truncated (${kind})`, async () => {
      for (const name of await filesLike(pattern)) console.log(name, Object.fromEntries(await cutEach(name, 50)));
    });

    it(`missing (${kind})`, async () => {
      for (const name of await filesLike(pattern)) {
        const { outcome, index } = await outcomeOf((path) => rm(join(path, name)));
        console.log(name, outcome, index);
        if (kind !== 'journal') expect(outcome, name).toBe('refused');
      }
    });
  }

  it('are not given to RocksDB if a flipped bit creates a record on which it would hang', async () => {
    for (const name of await filesLike(/^MANIFEST-|\.log$/)) {
      const bytes = await readFile(join(image, name));
      const fragments = fragmentsOf(bytes).slice(0, 5);
      const expected = name.endsWith('.log') ? { outcome: 'sound', index: 8 } : { outcome: 'refused', index: 0 };
      for (const { at } of fragments) {
        for (const type of [5, 11, 131]) {
          const damaged = Buffer.from(bytes).fill(type, at + 6, at + 7);
          const opened = outcomeOf((path) => writeFile(join(path, name), damaged));
          expect(await opened, `${name} with type ${type} at byte ${at}`).toEqual(expected);
        }
      }
      expect(fragments.length, name).toBeGreaterThan(1);
    }
  });

  it('never replay a log over a flush that the manifest has forgotten', async () => {
    const [name = ''] = await filesLike(/^MANIFEST-/);
    const indexes = new Set<number>();
    for (const { at } of fragmentsOf(await readFile(join(image, name)))) {
      const { outcome, index } = await outcomeOf((path) => truncate(join(path, name), at));
      expect(outcome, `cut at byte ${at}`).not.toBe('reported');
      indexes.add(index);
    }
    expect([...indexes]).toEqual([0, 4, GROUPS]);
  });

  it('not needed for reading (options, identity, its own log) do no harm when damaged', async () => {
    for (const name of await filesLike(/^(OPTIONS-|IDENTITY$|LOG)/)) {
      const bytes = await readFile(join(image, name));
      const { outcome } = await outcomeOf((path) => writeFile(join(path, name), bytes.subarray(0, bytes.length / 2)));
      expect(outcome, name).toBe('sound');
    }
  });

  it('are refused if the manifest named in CURRENT never existed', async () => {
    const path = join(directory.path, 'pointer-only');
    await mkdir(path);
    await writeFile(join(path, 'CURRENT'), 'MANIFEST-000001\n');
    await expect(RocksKeyValue.open(path)).rejects.toMatchObject({
      details: { path: expect.stringContaining(path) as string },
    });
  });
});
