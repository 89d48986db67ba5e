// Damages each block of a state's tables, and each other file, and runs every kind of read in both
// directions. Each answer is whole, or the read fails and the member is quarantined.
import { cp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Quarantine } from '../../../src/cluster/quarantine.ts';
import { encodeErasure, ERASURE_EVENT_TYPE, ERASURES_STREAM } from '../../../src/domain/removal/erasure.ts';
import { METADATA_EVENT_TYPE } from '../../../src/domain/removal/stream-metadata.ts';
import { isDamage } from '../../../src/storage/record/corruption.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { encodeGroup } from '../../../src/storage/record/group.ts';
import { keyKinds, kindRange } from '../../../src/storage/state/keys.ts';
import type { KeyKind } from '../../../src/storage/state/keys.ts';
import { withGuards } from '../../../src/storage/rocks/guard-keys.ts';
import { openState } from '../../../src/storage/rocks/open-state.ts';
import { RocksKeyValue } from '../../../src/storage/rocks/rocks-key-value.ts';
import type { StoredAppend } from '../../../src/storage/record/stored-append.ts';
import { StreamRuns } from '../../../src/storage/state/stream-runs/stream-runs.ts';
import { SILENT_CLUSTER } from '../../../src/runtime/telemetry/cluster-observer.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { eventId, proposed } from '../../support/events.ts';
import { Decider } from '../../support/store/decided.ts';
import type { Wanted } from '../../support/store/decided.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';

const BLOCK_BYTES = 512;
const APPENDS = 80;
/** Only states of format 1 have tags as text. */
const KINDS = (Object.keys(keyKinds) as KeyKind[]).filter((kind) => kind !== 'textTag');

function wanted(n: number): Wanted {
  const one = (streamId: string, event: Parameters<typeof proposed>[1]): Wanted => ({
    streamId,
    createdAt: n,
    events: [proposed(0, event)],
  });
  if (n === 60) return one('$$s-1', { type: METADATA_EVENT_TYPE, data: Buffer.from('{"$maxCount":3}') });
  const erasure = encodeErasure({ streamId: 's-2', ranges: [[0, 0]], reason: 'test' });
  if (n === 61) return one(ERASURES_STREAM, { type: ERASURE_EVENT_TYPE, data: erasure });
  const data = Buffer.alloc(n === 30 ? 40_000 : 4, n);
  const type = n % 5 === 0 ? 'order' : `${n % 2 === 0 ? 'a' : 'z'}-${n}`;
  return one(`s-${n % 12}`, { type, data, tags: [`t-${n % 3}`, `n-${n}`] });
}

async function all(chunks: AsyncIterable<readonly StoredAppend[]>): Promise<string[]> {
  return (await Array.fromAsync(chunks)).flat().map(({ bytes }) => Buffer.from(bytes).toString('latin1'));
}

const READS = new Map<string, (state: EventState) => Promise<unknown>>([
  ['head', ({ reads }) => reads.stream('s-5')],
  ['position', ({ reads }) => reads.positionOf('s-5', 2)],
  ['metadata', ({ reads }) => reads.metadata('s-1')],
  ['time', ({ reads }) => reads.positionAtTime(45)],
  ['streams', ({ reads }) => reads.listStreams('', null, 100)],
  ['decision', (state) => state.loadForDecision({ streams: new Map([['s-5', [{ id: eventId(5) }]]]) })],
]);
for (const way of ['forwards', 'backwards'] as const) {
  const from = way === 'forwards' ? 1 : APPENDS - 1;
  READS.set(`all ${way}`, ({ reads }) => all(reads.readAll(from, way)));
  READS.set(`prefix ${way}`, ({ reads }) => all(reads.readAll(from, way, 's-1')));
  for (const id of ['s-1', 's-2', 's-6'])
    READS.set(`${id} ${way}`, ({ reads }) => all(reads.readStream(id, from, way)));
  const items = {
    type: { types: ['order'], tags: [] },
    tag: { types: [], tags: ['t-0'] },
    both: { types: ['order'], tags: ['t-1'] },
  };
  for (const [name, item] of Object.entries(items)) {
    READS.set(`${name} ${way}`, ({ reads }) => all(reads.readQuery({ items: [item] }, from, way)));
  }
}

let directory: TemporaryDirectory;
let image: string;
const whole = new Map<string, unknown>();
/** The reads that have failed, and the kinds of keys that were damaged. */
const failed = new Set<string>();
const damagedKinds = new Set<KeyKind>();

beforeAll(async () => {
  directory = await temporaryDirectory();
  image = join(directory.path, 'image');
  const engine = await RocksKeyValue.open(image, { tableBlockSize: BLOCK_BYTES, minBlobSize: 32_768 }, withGuards);
  const runs = await StreamRuns.open(engine, image, { bytes: 1 << 20, streams: 100, writes: 9, packEntries: 2 });
  const state = await EventState.open(runs, image, { runBits: 4, bucketBits: 2, mergeBits: 1 });
  const decider = new Decider();
  for (let index = 1; index <= APPENDS / 2; index += 1) {
    const group = encodeGroup([2 * index - 2, 2 * index - 1].map((n) => decider.decide(wanted(n))));
    await state.apply([{ index, term: 1, group }]);
    if (index === 25) await state.flush();
  }
  for (const [name, read] of READS) whole.set(name, await read(state));
  await state.close();
});

afterAll(() => directory.remove());

function expectQuarantine(error: unknown, what: string): void {
  const parts = { hasOthers: () => true, noteDamage: () => Promise.resolve() };
  const quarantine = new Quarantine({ ...parts, observer: SILENT_CLUSTER, logger: silentLogger });
  quarantine.readFailed(error);
  expect(quarantine.reason?.kind, `${what}: ${String(error)}`).toBe('damaged');
}

async function noteDamagedKinds(path: string): Promise<void> {
  const engine = await RocksKeyValue.open(path, { readOnly: true }).catch(() => null);
  if (engine === null) return;
  for (const kind of KINDS.filter((one) => !damagedKinds.has(one))) {
    await engine.scan(kindRange(kind), { limit: 1000 }).catch(() => damagedKinds.add(kind));
  }
  await engine.close();
}

async function readDamaged(what: string, name: string, damage: (file: string) => Promise<void>): Promise<void> {
  const path = join(directory.path, 'damaged');
  await rm(path, { recursive: true, force: true });
  await cp(image, path, { recursive: true });
  await damage(join(path, name));
  await noteDamagedKinds(path);
  const refused = (error: unknown): null => {
    expect(isDamage(error), `${what}: ${String(error)}`).toBe(true);
    return null;
  };
  const keyValue = await openState(path, { readOnly: true }).catch(refused);
  const state = keyValue && (await EventState.open(keyValue).catch(refused));
  for (const [read, run] of READS) {
    if (state === null) break;
    await run(state).then(
      (answer) => expect(answer, `${what}: ${read}`).toEqual(whole.get(read)),
      (error: unknown) => {
        failed.add(read);
        expectQuarantine(error, `${what}: ${read}`);
      },
    );
  }
  await keyValue?.close();
}

async function filesLike(pattern: RegExp): Promise<string[]> {
  return (await readdir(image)).filter((name) => pattern.test(name));
}

it('a flipped bit in any block', { timeout: 300_000 }, async () => {
  for (const name of await filesLike(/\.(sst|blob)$|^MANIFEST|^CURRENT/)) {
    const bytes = await readFile(join(image, name));
    const step = name.endsWith('.blob') ? 16_000 : BLOCK_BYTES - 100;
    for (let at = 9; at < bytes.length; at += step) {
      const flipped = Buffer.from(bytes);
      flipped.writeUInt8(bytes.readUInt8(at) ^ 1, at);
      await readDamaged(`byte ${at} of ${name}`, name, (file) => writeFile(file, flipped));
    }
  }
  expect(damagedKinds).toEqual(new Set(KINDS));
  // The others may read only what opening has read already.
  expect([...READS.keys()].filter((read) => read.endsWith('wards') && !failed.has(read))).toEqual([]);
});

it('an empty or missing file', { timeout: 300_000 }, async () => {
  const names = await filesLike(/\.(sst|blob)$|^MANIFEST|^CURRENT/);
  expect(names.length).toBeGreaterThanOrEqual(5);
  for (const name of names) {
    await readDamaged(`empty ${name}`, name, (file) => truncate(file));
    await readDamaged(`missing ${name}`, name, (file) => rm(file));
  }
});
