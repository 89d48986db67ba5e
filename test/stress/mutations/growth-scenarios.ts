/**
 * Scenarios for what erasures cost, and for what removed events leave behind. Each throws a
 * Violation if its promise is broken.
 */
import { isDeepStrictEqual } from 'node:util';
import { yieldToEventLoop } from '../../../src/lib/clock.ts';
import { KiB, MiB } from '../../../src/lib/sizes.ts';
import { RecordStub, RemovedRange } from '../../../src/storage/record/removed-records.ts';
import type { PageItem } from '../../../src/storage/record/removed-records.ts';
import { checkState } from '../../../src/storage/check/check-state.ts';
import { SegmentLog } from '../../../src/storage/log/segment-log/segment-log.ts';
import { compactRanges, PIECE_BYTES_MAX } from '../../../src/storage/reclaim/compact-ranges.ts';
import { writeRewrite } from '../../../src/storage/reclaim/rewrite-pages.ts';
import { localIndexStore } from '../../../src/storage/indexes/local-index-store.ts';
import { indexBlockKey, pageKey, positionOfKey } from '../../../src/storage/state/keys.ts';
import type { KeyRange } from '../../../src/storage/state/keys.ts';
import { proveSameHistory } from '../../../src/backup/same-history.ts';
import { pruneArchive } from '../../../src/backup/maintenance/prune-archive.ts';
import { ensure } from '../simulation/virtual/violation.ts';
import { archived, History, storedIn } from '../../support/backup/histories.ts';
import { MemoryFileSystem } from '../../support/disk/memory-file-system.ts';
import { answersOf, Twins } from '../../support/store/state-twins.ts';

const SIGNAL = new AbortController().signal;
const DELETION = '{"$tb":9223372036854775807}';

function covers({ gte, lt }: KeyRange, key: Uint8Array): boolean {
  return Buffer.compare(gte, key) <= 0 && Buffer.compare(key, lt) < 0;
}

/** The segment after a roll is small, and later ones grow to the configured size. */
export async function rollWritesLittle(): Promise<void> {
  const fileSystem = new MemoryFileSystem(1);
  await fileSystem.makeDirectory('/log');
  const log = await SegmentLog.open({
    fileSystem,
    directory: '/log',
    logId: 1,
    segmentBytes: 3 * MiB,
    visit: () => undefined,
  });
  const batch = [[new Uint8Array(400 * KiB)]];
  await log.append(batch);
  log.roll();
  const sizes: number[] = [];
  while (sizes.length < 3) {
    const { bytes } = log.status();
    await log.append(batch);
    if (log.status().bytes > bytes) sizes.push((log.status().bytes - bytes) / MiB);
  }
  await log.close();
  ensure(sizes.join() === '1,2,3', 'segments grow from 1 MiB', () => sizes.join());
}

/** Each round takes 20 s, in which another erasure and a change of metadata arrive. */
export async function reclaimingGoesOn(): Promise<void> {
  const twins = await Twins.open();
  const { reclaimer, clock } = twins;
  for (let i = 0; i < 200; i += 1) await twins.play({ kind: 'append', parts: [['a', 1, 3000]] });
  await twins.play({ kind: 'append', parts: [['b', 1, 10]] });
  const disturb = async (): Promise<void> => {
    await twins.play({ kind: 'erase', name: 'b', from: 0, to: 0 });
    await twins.play({ kind: 'change', name: 'a', document: DELETION });
  };
  await disturb();
  const { erasures } = twins.reclaimed.reclaimable;
  const finishRound = erasures.finishRound.bind(erasures);
  let rounds = 0;
  erasures.finishRound = async (keyValue, end) => {
    rounds += 1;
    clock.advance(20_000);
    await disturb();
    await finishRound(keyValue, end);
  };
  const gauge = (name: string): number => reclaimer.gauges().get(`reclaim_${name}`) ?? NaN;
  const stop = new AbortController();
  const running = reclaimer.run(stop.signal).catch(() => undefined);
  const lags: number[] = [];
  const isOver = (): boolean => gauge('passes_total') > 0 || rounds > 5 || lags.length > 10_000;
  while (!isOver()) {
    lags.push(gauge('lag_seconds'));
    if (gauge('running') === 0 || lags.length % 50 === 0) clock.advance(1000);
    await yieldToEventLoop();
  }
  stop.abort();
  await running;
  ensure(gauge('removed_events_total') >= 200, 'a pass ends within five rounds', () => `${rounds} rounds`);
  ensure(Math.max(...lags) >= 20 && gauge('lag_seconds') < 20, 'the lag rises and falls', () => lags.join());
}

/** An erasure of forgotten events compacts what was reclaimed since the last such erasure. */
export async function reclaimedPagesArePurgedOnce(): Promise<void> {
  const twins = await Twins.open();
  for (const name of ['a', 'b', 'a', 'b']) await twins.play({ kind: 'append', parts: [[name, 1, 3000]] });
  const { compacted } = twins.reclaimedKeys;
  for (const [page, name] of ['a', 'b'].entries()) {
    await twins.play({ kind: 'change', name, document: DELETION });
    await twins.play({ kind: 'reclaim' });
    for (const isFirst of [true, false]) {
      compacted.splice(0);
      await twins.play({ kind: 'erase', name, from: 0, to: 0 });
      await twins.reclaimer.erase(SIGNAL);
      const isCompacted = compacted.some((range) => covers(range, pageKey(page)));
      ensure(isCompacted === isFirst, 'only the first erasure compacts the page', () => name);
    }
  }
}

/** A dropped run is larger than a piece. A shutdown can wait only for one piece. */
export async function indexesAreCompactedInPieces(): Promise<void> {
  const { reclaimedKeys: keys } = await Twins.open();
  const blocks = [indexBlockKey(1, 0), indexBlockKey(2, 0), indexBlockKey(2, 9), indexBlockKey(2, 2 ** 24 - 1)];
  const blocksIn = (range: KeyRange): number => blocks.filter((key) => covers(range, key)).length;
  keys.approximateSize = (range) => Promise.resolve(blocksIn(range) * PIECE_BYTES_MAX);
  await localIndexStore(keys).compact?.(1, 4, SIGNAL);
  const pieces = keys.compacted.map(blocksIn).filter((count) => count > 0);
  ensure(pieces.join() === '1,1,1,1', 'each piece has one of the blocks', () => pieces.join());
}

/** Each position takes 1 MiB, and a file of the engine has 64 MiB. */
export async function closeRangesAreJoined(): Promise<void> {
  const { reclaimedKeys: keys } = await Twins.open();
  keys.approximateSize = ({ gte, lt }) => Promise.resolve((positionOfKey(lt) - positionOfKey(gte)) * MiB);
  const ranges = [0, 64, 129].map((page) => [page, page + 1] as const);
  await compactRanges(keys, pageKey, ranges, { spend: () => Promise.resolve() }, SIGNAL);
  const done = keys.compacted.map(({ gte, lt }) => `${positionOfKey(gte)}-${positionOfKey(lt)}`).join();
  ensure(done === '0-65,129-130', 'ranges with less than a file between them are joined', () => done);
}

/** Streams with their metadata, and the stubs that stay of 40 appends, one for each second. */
const FORGETTING = [
  ['$graveyar-job', '{"$maxCount":1}', '38'],
  ['a', '{"$maxCount":3,"$forgetRemovedIds":true}', '36'],
  ['a', '{"$maxAge":5,"$forgetRemovedIds":true}', '33'],
] as const;

function stubsIn(items: readonly PageItem[]): number[] {
  return items.flatMap((item) => (item instanceof RecordStub ? item.firstRevision : []));
}

async function itemsIn({ reclaimed }: Twins): Promise<PageItem[]> {
  return (await Array.fromAsync(reclaimed.records(0, 'forwards'))).flat();
}

async function twinsWith(name: string, document: string): Promise<Twins> {
  const twins = await Twins.open();
  await twins.play({ kind: 'change', name, document });
  for (let i = 0; i < 40; i += 1) await twins.play({ kind: 'append', parts: [[name, 1, 3000]] });
  return twins;
}

/** The stubs go without changing any answer. */
export async function forgottenEventsLeaveTheStore(): Promise<void> {
  for (const [name, document, expected] of FORGETTING) {
    const twins = await twinsWith(name, document);
    await twins.play({ kind: 'reclaim' });
    const left = stubsIn(await itemsIn(twins)).join();
    ensure(left === expected, 'the stubs do not grow with the appends', () => `${document}: ${left}`);
    await twins.play({ kind: 'change', name, document: '{}' });
    const answers = await Promise.all(
      [twins.plain, twins.reclaimed].map((state) => answersOf(state, twins.decider.log)),
    );
    ensure(isDeepStrictEqual(answers[0], answers[1]), 'reclaiming changes no answer', () => document);
    const { problems } = await checkState(twins.reclaimedKeys);
    ensure(problems.length === 0, 'forgotten events are no damage', () => JSON.stringify(problems));
  }
}

/** The oldest event that is not removed disappears as a forgotten one would. */
export async function lostEventIsDamage(): Promise<void> {
  for (const [name, document, newestRemoved] of FORGETTING.slice(1)) {
    const twins = await twinsWith(name, document);
    await twins.play({ kind: 'reclaim' });
    const position = Number(newestRemoved) + 2;
    const before = (await itemsIn(twins)).filter(({ firstPosition }) => firstPosition === position);
    const after = before.map(({ createdAt }) => RemovedRange.of(position, 1, createdAt));
    await twins.reclaimedKeys.write((batch) =>
      writeRewrite(batch, { position, before, after, endedStreams: [] }, false),
    );
    const kinds = (await checkState(twins.reclaimedKeys)).problems.map(({ kind }) => kind).join();
    ensure(kinds === 'gap', 'the check finds the gap', () => `${document}: ${kinds}`);
    const read = await Array.fromAsync(twins.reclaimed.reads.readStream(name, 0, 'forwards')).then(() => '', String);
    ensure(read.includes('is missing'), 'a read finds the gap', () => `${document}: ${read}`);
  }
}

/** A store continues an archive whose newest events it has forgotten, and a prune drops them. */
export async function forgottenEventsLeaveTheArchive(): Promise<void> {
  for (const [name, document, expected] of FORGETTING) {
    const history = new History().setMetadata(name, document).append(name).append(name);
    const early = await archived(new Map(), history);
    while (history.end <= 40) history.append(name);
    const archive = await archived(new Map(), history);
    await pruneArchive(archive, { before: archive.lastTime });
    const left = stubsIn(await storedIn(archive)).join();
    ensure(left === expected, 'the stubs do not grow with the appends', () => `${document}: ${left}`);
    await proveSameHistory(early, history.forget(2).source());
  }
}
