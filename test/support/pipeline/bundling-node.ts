/**
 * One node in memory that bundles its streams, on a clock that the test advances.
 */
import { deepStrictEqual } from 'node:assert/strict';
import { defined } from '../../../src/lib/assert.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { recordsIn } from '../../../src/storage/record/removed-records.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import { recordsOf } from '../../../src/storage/state/bundles/bundle.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { MemoryFileSystem } from '../disk/memory-file-system.ts';
import { bundlesIn } from '../expand-bundles.ts';
import { ManualClock } from '../manual-clock.ts';
import { MemoryStore } from '../store/memory-store.ts';
import { reclaimerOf } from '../store/state-twins.ts';
import type { LoadSubject } from './load-subjects.ts';

const { signal } = new AbortController();
export const BUNDLES = '/data/bundles';

/** With the `keyValue` and `fileSystem` of an earlier node, it is that node's next start. */
export async function bundlingNode({
  cacheBytes = 0,
  memoryBytes = 16 * MiB,
  keyValue = new MemoryKeyValue(),
  fileSystem = new MemoryFileSystem(),
} = {}) {
  await fileSystem.makeDirectory('/data');
  const clock = new ManualClock();
  const failures: unknown[] = [];
  const options = { fileSystem, path: BUNDLES, memoryBytes, failed: (error: unknown) => void failures.push(error) };
  const state = await EventState.open(keyValue, undefined, undefined, { clock, bundles: options });
  const bundles = defined(state.bundles, 'the bundles');
  await bundles.open();
  bundles.limitTo(64 * MiB);
  const store = MemoryStore.over(state);
  if (cacheBytes > 0) store.cacheEvents(new ByteBudget('hot-streams', cacheBytes));
  const pipeline = createPipeline(store, { clock });
  const reclaimer = reclaimerOf(state, clock);
  /** Lets the bundles that wait be written. The disk in memory needs no turn of the event loop. */
  const settle = async (): Promise<void> => {
    clock.advance(100);
    await new Promise(setImmediate);
  };
  const files = async (): Promise<string[]> => ((await fileSystem.exists(BUNDLES)) ? fileSystem.list(BUNDLES) : []);
  /** The records of all bundles in the files, also of those that the index has replaced. */
  const stored = async () => {
    const contents = (await files()).map((name) => Buffer.from(fileSystem.bytes(`${BUNDLES}/${name}`)));
    return contents.flatMap((bytes) => [...bundlesIn(bytes)]).map((bundle) => recordsOf(bundle));
  };
  const assertEqualToPages = async (): Promise<void> => {
    const pages = (await Array.fromAsync(state.records(0, 'forwards'))).flatMap((chunk) => recordsIn(chunk));
    const bytesAt = new Map(pages.map(({ firstPosition, bytes }) => [firstPosition, Buffer.from(bytes)]));
    for (const { firstPosition, bytes } of (await stored()).flat()) {
      deepStrictEqual(Buffer.from(bytes), bytesAt.get(firstPosition), `the bundled record at ${firstPosition} differs`);
    }
  };
  const subject: LoadSubject = {
    clock,
    leader: () => Promise.resolve(pipeline),
    readers: () => [pipeline],
    disturb: () => reclaimer.erase(signal).then(() => reclaimer.pass('full', signal)),
    close: async () => {
      await settle();
      await assertEqualToPages();
      deepStrictEqual(failures, []);
      await pipeline.stop().then(() => store.close());
    },
  };
  return { ...subject, clock, state, bundles, pipeline, keyValue, fileSystem, failures, settle, files, stored };
}
