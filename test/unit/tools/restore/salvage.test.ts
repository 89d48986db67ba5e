// A salvage makes a sound store with every event that a damaged archive still has.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { RecordedEvent } from '../../../../src/domain/event.ts';
import { checkState } from '../../../../src/storage/check/check-state.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import type { EventState } from '../../../../src/storage/state/event-state.ts';
import { appendRecords } from '../../../../src/backup/append-records.ts';
import { Continuity } from '../../../../src/backup/continuity.ts';
import { salvageStore } from '../../../../src/tools/restore/salvage-store.ts';
import { archived, History, SECOND } from '../../../support/backup/histories.ts';
import type { TargetFiles } from '../../../support/backup/memory-target.ts';
import { ArchivedStore, openState, restoreInMemory } from '../../../support/restore/archived-store.ts';
import { runs } from '../../../support/runs.ts';
import { anyTwinStep, Twins } from '../../../support/store/state-twins.ts';

async function eventsOf(state: EventState, streamId: string): Promise<RecordedEvent[]> {
  const [retention] = await state.reclaimable.retentions.of([streamId]);
  if (retention?.state === 'tombstoned') return [];
  const records = (await Array.fromAsync(state.reads.readStream(streamId, 0, 'forwards'))).flat();
  return records.flatMap((record) => Array.from({ length: record.count }, (_, i) => record.event(i)));
}

const keepingRevisions: typeof salvageStore = (from, open, options) =>
  salvageStore(from, open, { ...options, keepRevisions: true });

it('names the gap, keeps later removals exact, and goes on after an interruption', async () => {
  const history = new History().append('a').append('a', 'b').append('a', 'b').append('a', 'b');
  history.erase('a', 3).setMetadata('b', '{"$tb":2}');
  const files: TargetFiles = new Map();
  const archive = await archived(files, history);
  files.set(`first/records/${archive.links[1]?.file.name ?? ''}`, Buffer.from('junk'));
  const keys = new MemoryKeyValue();
  const interrupted: typeof salvageStore = (from, open, options) => {
    const stop = new AbortController();
    const onProgress = (done: number): void => (done === 3 ? stop.abort(new Error('interrupted')) : undefined);
    return salvageStore(from, open, { ...options, groupBytes: 1, signal: stop.signal, onProgress });
  };
  await expect(restoreInMemory(archive, null, interrupted, keys)).rejects.toThrow('interrupted');
  const { state, report } = await restoreInMemory(archive, null, salvageStore, keys);
  const lost = [{ from: 1, to: 3, after: SECOND, before: 3 * SECOND }];
  expect(report).toMatchObject({ position: 1, restored: 0, salvage: { events: 6, lost, incompleteStreams: ['a'] } });
  const read = async (streamId: string): Promise<string[]> =>
    (await eventsOf(state, streamId)).map(({ revision, data }) => `${revision} ${Buffer.from(data).toString()}`);
  expect(await read('a')).toEqual(['0 a:0', '1 a:3', '2 ']);
  expect(await read('b')).toEqual(['1 b:6']);
  expect(await read('$$b')).toEqual(['0 {"$tb":1}']);
});

it('leaves out the later state of consumer groups, which would skip renumbered events', async () => {
  const store = await ArchivedStore.open();
  await store.append(['work', 2]);
  await store.consume();
  await store.backUp(1);
  await store.stop();
  store.archive.setAside(store.archive.links[0]?.file.name ?? '');
  const { report } = await restoreInMemory(store.archive, null, salvageStore);
  expect(report.salvage).toMatchObject({ events: 1, incompleteStreams: ['work'] });
});

it('lets a link lead to the same event, or to none if that is lost', async () => {
  const store = await ArchivedStore.open();
  for (let count = 0; count < 3; count++) await store.append(['s', 1]);
  for (const target of ['0@s', '1@s', '2@s']) await store.link('list', target);
  await store.backUp(1);
  await store.stop();
  store.archive.setAside(store.archive.links[1]?.file.name ?? '');
  const { state } = await restoreInMemory(store.archive, null, salvageStore);
  const links = (await eventsOf(state, 'list')).map(({ data }) => Buffer.from(data).toString());
  expect(links).toEqual(['0@s', '999999999999999@s', '1@s']);
});

it('keeps revisions if asked, with erased events in the place of lost ones', async () => {
  const archive = await archived(new Map(), new History().append('a').append('a').append('a'));
  archive.setAside(archive.links[1]?.file.name ?? '');
  const { state, report } = await restoreInMemory(archive, null, keepingRevisions);
  expect(report.salvage?.incompleteStreams).toEqual(['a']);
  const events = await eventsOf(state, 'a');
  expect(events.map(({ type, data, erased }) => (erased === true ? type : Buffer.from(data).toString()))).toEqual([
    'a:0',
    '$missing',
    'a:2',
  ]);
});

it.each([false, true])('keeps every visible event outside the lost files; with its revision: %s', async (keeps) => {
  const steps = fc.array(anyTwinStep, { maxLength: 30, size: 'max' });
  const property = fc.property(steps, fc.array(fc.nat(), { minLength: 1, maxLength: 3 }), async (played, losses) => {
    const twins = await Twins.open();
    for (const step of played) await twins.play(step);
    const original = await openState(twins.reclaimedKeys);
    const archive = await archived(new Map(), new History());
    await appendRecords(
      archive,
      { end: original.appliedEnd, records: (from) => original.records(from, 'forwards') },
      { fileBytes: 1 },
    );
    const { files } = archive;
    fc.pre(files.length > losses.length);
    for (const loss of losses) archive.setAside(files[loss % files.length]?.name ?? '');
    const isLost = ({ position }: RecordedEvent): boolean =>
      archive.missing.some(({ from, to }) => from <= position && position < to);
    const lostStreams = new Set(twins.decider.log.filter(isLost).map(({ streamId }) => streamId));
    // The revisions that a stream has skipped are known only from its metadata.
    fc.pre(!keeps || !played.some((step) => step.kind === 'jump' && lostStreams.has(`$$${step.name}`)));
    const { state, keyValue } = await restoreInMemory(archive, null, keeps ? keepingRevisions : salvageStore);
    expect((await checkState(keyValue)).problems).toEqual([]);
    new Continuity('a later backup').check((await Array.fromAsync(state.records(0, 'forwards'))).flat());
    const content = ({ id, data, createdAt, erased, revision }: RecordedEvent): unknown =>
      lostStreams.has('$erasures') ? [id, createdAt] : [id, createdAt, data.length, erased, keeps && revision];
    for (const name of ['a', 'b', 'c', 'd'].filter((one) => !lostStreams.has(`$$${one}`))) {
      const expected = (await eventsOf(original, name)).filter((event) => !isLost(event)).map(content);
      const found = (await eventsOf(state, name)).filter(({ type }) => type !== '$missing').map(content);
      // A lost event no longer pushes older ones beyond a maximum count or age.
      const isExact = !lostStreams.has(name) && state.tail().lastCreatedAt === original.tail().lastCreatedAt;
      expect(isExact ? found : found.slice(found.length - expected.length)).toEqual(expected);
    }
  });
  await fc.assert(property, { numRuns: runs(40) });
});
