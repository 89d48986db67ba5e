/**
 * Random histories, and the promise of a restore: every moment that an archive offers answers all
 * reads as the store did then, less later erasures, is sound, and revives no credential.
 */
import { isDeepStrictEqual } from 'node:util';
import type { RecordedEvent } from '../../../src/domain/event.ts';
import { decodeErasure } from '../../../src/domain/removal/erasure.ts';
import { ACCESS_STREAMS, decodeChange } from '../../../src/security/access-events.ts';
import { AccessDirectory } from '../../../src/security/directory.ts';
import { matches } from '../../../src/domain/access/role.ts';
import { checkState } from '../../../src/storage/check/check-state.ts';
import { eraseEvents } from '../../../src/storage/record/erase-events.ts';
import { joinGroup } from '../../../src/storage/record/group.ts';
import type { StoredAppend } from '../../../src/storage/record/stored-append.ts';
import { resolveRestorePoint, restorableWindows } from '../../../src/backup/restore-points.ts';
import { carryOutErasures } from '../../../src/backup/maintenance/erase-content.ts';
import { pruneArchive } from '../../../src/backup/maintenance/prune-archive.ts';
import { extractStreams } from '../../../src/tools/restore/extract-streams.ts';
import { ensure } from '../../stress/simulation/virtual/violation.ts';
import { SeededRandom } from '../seeded-random.ts';
import { answersOf } from '../store/state-twins.ts';
import { ArchivedStore, openState, restoreInMemory } from './archived-store.ts';

type Answering = Parameters<typeof answersOf>[0];
const NAMES = ['a', 'b', 'c', 'd'];

/** A store after random steps, with a complete archive. */
export async function randomHistory(seed: number, steps = 30): Promise<ArchivedStore> {
  const random = new SeededRandom(seed);
  const one = <T>(items: readonly T[]): T => items[random.below(items.length)] as T;
  const some = <T>(items: readonly T[]): T[] => items.filter(() => random.below(2) === 0);
  const store = await ArchivedStore.open();
  let tokens = 0;
  const append = (): Promise<void> =>
    store.append(
      ...[...new Set([one(NAMES), ...some(NAMES)])].map(
        (name) => [name, 1 + random.below(3), one([10, 10, 10, 3000])] as const,
      ),
    );
  const user = (): Promise<void> => {
    const password = { salt: 's', hash: one(['h1', 'h2']), cost: [1, 1, 1] } as const;
    return store.change({ kind: 'user', value: { name: one(['ann', 'bob']), roles: some(['r', 'reader']), password } });
  };
  const kinds: readonly (() => Promise<unknown>)[] = [
    ...[append, append, append, append, append, user, user],
    () => store.setMetadata(one(NAMES), one([{ $tb: random.below(8) }, { $maxCount: 2 }, { $maxAge: 4 }, {}])),
    () => store.delete(one(NAMES), random.below(4) === 0),
    () => store.erase(one(NAMES), one([null, [1, 2], [0, 0]] as const)),
    () => store.change({ kind: 'user-removed', value: { name: one(['ann', 'bob']) } }),
    () =>
      store.change({
        kind: 'role',
        value: { name: 'r', grants: [{ actions: some(['read', 'append']), streams: one(['*', 'a*', 'a', 'b']) }] },
      }),
    () =>
      store.change({
        kind: 'token',
        value: { id: `${tokens++}`, user: 'ann', description: '', hash: `${tokens}`, expiresAt: 1 },
      }),
    () => store.change({ kind: 'token-revoked', value: { id: `${random.below(tokens + 1)}` } }),
    () => store.consume(),
    // Reclaiming waits for the archive, but not for `backup create`, and not on a full disk.
    () => store.backUp().then(() => store.reclaim()),
    () => (random.below(2) === 0 ? store.reclaim() : store.backUp()),
    () =>
      random.below(3) === 0
        ? pruneArchive(store.archive, { before: store.clock.micros - 5e6 })
        : carryOutErasures(store.archive),
  ];
  await append();
  for (let step = 0; step < steps; step += 1) await one(kinds)();
  await store.stop();
  await store.backUp();
  return store;
}

/** The positions that the archive offers. */
export async function offeredBy({ archive }: ArchivedStore): Promise<readonly number[]> {
  const offered = new Set<number>();
  for (const { from, to } of await restorableWindows(archive)) {
    for (let position = to; position >= Math.max(1, from); position -= 1) {
      const moment = await resolveRestorePoint(archive, { position }).catch((error: unknown) => {
        if (from > 0) throw error;
      });
      if (moment !== undefined) offered.add(moment.position);
    }
  }
  return [...offered];
}

/** Restores every offered moment of a random history. Resolves with their number. */
export async function runRestores(seed: number): Promise<number> {
  const store = await randomHistory(seed);
  const offered = await offeredBy(store);
  for (const position of offered) {
    const { state, keyValue } = await restoreInMemory(store.archive, { position });
    await ensureRestored(store, position, state, `seed ${seed}`);
    const { problems } = await checkState(keyValue);
    ensure(
      problems.length === 0,
      'a restored store is sound',
      () => `seed ${seed}, position ${position}: ${problems[0]?.message ?? ''}`,
    );
    const streamId = NAMES[position % NAMES.length] ?? '';
    const extracted = (
      await Array.fromAsync((await extractStreams(store.archive, { names: [streamId], moment: { position } })).events())
    ).flat();
    const read = await Array.fromAsync(state.reads.readStream(streamId, 0, 'forwards')).catch(() => []);
    const holds = isDeepStrictEqual(extracted.map(plain), eventsOf(read.flat()).map(plain));
    ensure(holds, 'an extract has what readers saw', () => `seed ${seed}, position ${position}`);
  }
  return offered.length;
}

/** Compares a restored store with a replay of what was committed below the position. */
export async function ensureRestored(
  { log }: ArchivedStore,
  position: number,
  restored: Answering,
  run: string,
): Promise<void> {
  const where = (): string => `${run}, position ${position}`;
  const then = log.filter(({ firstPosition }) => firstPosition < position);
  ensure(then.at(-1)?.continues === false, 'a restore cuts between transactions', where);
  const erasures = eventsOf(log).flatMap(({ streamId, data }) =>
    streamId === '$erasures' ? (decodeErasure(data) ?? []) : [],
  );
  const isErased = (id: string) => (revision: number) =>
    erasures.some(
      ({ streamId, ranges }) => streamId === id && ranges.some(([from, to]) => from <= revision && revision <= to),
    );
  const original = await openState();
  await original.applyRecords(joinGroup(then.map((record) => eraseEvents(record, isErased(record.streamId)))));
  const ids = eventsOf(then).filter(({ streamId }) => NAMES.includes(streamId));
  const holds = isDeepStrictEqual(await answersOf(below(restored, position), ids), await answersOf(original, ids));
  ensure(holds, 'a restored store answers as the original did', where);

  const all = eventsOf((await Array.fromAsync(restored.reads.readAll(0, 'forwards'))).flat());
  for (const { data } of all.filter(({ streamId }) => streamId === '$erasures')) {
    const { streamId, ranges = [] } = decodeErasure(data) ?? {};
    const last = ids.findLast((event) => event.streamId === streamId)?.revision ?? -1;
    ensure(
      ranges.every(([, to]) => to <= last),
      'no erasure covers future events',
      where,
    );
  }
  const [before, after] = [rightsIn(eventsOf(then)), rightsIn(eventsOf(log))];
  const rights = rightsIn(all);
  const wanted = before.filter((right) => after.includes(right));
  const isSame = isDeepStrictEqual(
    rights.filter((right) => !right.includes(' signs in ')),
    wanted.filter((right) => !right.includes(' signs in ')),
  );
  ensure(isSame && rights.every((right) => after.includes(right)), 'exactly the rights of both moments hold', where);
}

/** Without the events that the restore has added. */
function below(state: Answering, position: number): Answering {
  const { reads } = state;
  async function* readAll(...args: Parameters<typeof reads.readAll>): AsyncGenerator<readonly StoredAppend[]> {
    for await (const chunk of reads.readAll(...args))
      yield chunk.filter(({ firstPosition }) => firstPosition < position);
  }
  const readsBelow = new Proxy(reads, {
    get: (_, name: keyof typeof reads) => (name === 'readAll' ? readAll : reads[name].bind(reads)),
  });
  return { reads: readsBelow, loadForDecision: (need) => state.loadForDecision(need) };
}

function rightsIn(events: readonly RecordedEvent[]): readonly string[] {
  const directory = new AccessDirectory();
  for (const event of events.filter(({ streamId }) => ACCESS_STREAMS.some((name) => name === streamId))) {
    const change = decodeChange(event);
    if (change !== null) directory.fold(change);
  }
  const grants = directory.roles.flatMap(({ name, grants: own }) =>
    own.flatMap(({ actions, streams }) =>
      ['a', 'ab', 'b', 'c']
        .filter((id) => matches(streams, id))
        .flatMap((id) => actions.map((action) => `${name} ${action} ${id}`)),
    ),
  );
  const users = directory.users.flatMap(({ name, roles, password }) => [
    `${name} signs in ${password?.hash ?? ''}`,
    name,
    ...roles.map((role) => `${name} is ${role}`),
  ]);
  const tokens = directory.tokens.filter(({ user }) => directory.user(user) !== null).map(({ id }) => `token ${id}`);
  return [...new Set([...grants, ...users, ...tokens])].sort();
}

function eventsOf(records: readonly StoredAppend[]): RecordedEvent[] {
  return records.flatMap((record) => Array.from({ length: record.count }, (_, ordinal) => record.event(ordinal)));
}

function plain(event: RecordedEvent): unknown {
  return { ...event, data: [...event.data].length, metadata: [...event.metadata] };
}
