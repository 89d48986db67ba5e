// Searches over gRPC: live events, rights, erasures, interruptions, and invalid input.
import { expect, it, onTestFinished, vi } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { Search, SearchProgress } from '../../../src/client/index.ts';
import { limits } from '../../../src/domain/limits.ts';
import { readAllRequest } from '../../../src/grpc/native/read-request.ts';
import { StoreError } from '../../../src/domain/errors.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { eventually } from '../../support/eventually.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { Cutter } from '../../support/net/connection-cutter.ts';
import { nth } from '../../support/nth.ts';
import { startSecured } from '../../support/security/secured-service.ts';

const NEEDLE: Search = { kind: 'search', text: 'needle' };
const MATCH = { type: 't', data: 'a needle', tags: ['x'] };
const OTHER = { type: 't', data: 'hay' };
const DIRECTIONS = ['forwards', 'backwards'] as const;

/** Returns clients of the administrator, and of a user who may read the streams `own-*`. */
async function twoUsers(): Promise<Record<'admin' | 'ann', GraveyarClient>> {
  const { as } = await startSecured();
  const admin = as();
  await admin.access.setRole('own', [{ actions: ['read'], streams: 'own-*' }]);
  await admin.access.setUser('ann', { password: 'password 1', roles: ['own'] });
  return { admin, ann: as({ username: 'ann', password: 'password 1' }) };
}

it('sends live matches and notices of readable streams, and a checkpoint after other events', async () => {
  const { admin, ann } = await twoUsers();
  const seen: string[] = [];
  let last = Infinity;
  const filter = { ...NEEDLE, streamRegex: '1$' };
  for await (const message of ann.subscribe({ filter, includeRemovals: true }).messages()) {
    if (message.kind === 'events') seen.push(...message.events.map(({ streamId, type }) => `${streamId} ${type}`));
    if (message.kind === 'checkpoint' && message.position >= last) break;
    if (message.kind !== 'caught-up' || last < Infinity) continue;
    for (const stream of ['foreign-1', 'own-2', 'own-1']) {
      await admin.append(stream, [OTHER, MATCH, OTHER]);
      await admin.eraseEvents(stream, [0], { reason: 'a test' });
    }
    last = (await admin.append('own-1', [OTHER])).lastPosition;
  }
  expect(seen).toEqual(['own-1 t', 'own-1 $removal']);
});

it('reports the same progress whether hidden events match or not', async () => {
  const { admin, ann } = await twoUsers();
  await Promise.all([admin.append('own-1', [OTHER]), admin.append('foreign', [MATCH]), admin.append('own-2', [OTHER])]);
  await admin.append('foreign', [MATCH]);
  const { createdAt } = nth(await admin.readStream('foreign').toArray(), 1);
  const at = (micros: number): object => ({ since: { createdAt: micros }, before: { createdAt: micros + 1 } });
  // A pause of the process would add a report.
  const stopped = vi.spyOn(systemClock, 'monotonicMillis').mockReturnValue(systemClock.monotonicMillis());
  onTestFinished(() => stopped.mockRestore());
  for (const direction of DIRECTIONS) {
    const reportsOf = async (conditions: object): Promise<SearchProgress[]> => {
      const reports: SearchProgress[] = [];
      const filter = { ...NEEDLE, ...conditions };
      // Whether there is advice depends on the time.
      expect(
        await ann.readAll({ filter, direction, onProgress: (one) => reports.push({ ...one, advice: '' }) }).toArray(),
      ).toEqual([]);
      return reports;
    };
    expect(await reportsOf({ tags: ['x'] })).toEqual(await reportsOf({ tags: ['y'] }));
    expect(await reportsOf({ stream: 'foreign' })).toEqual(await reportsOf({ stream: 'none' }));
    expect(await reportsOf(at(createdAt))).toEqual(await reportsOf(at(createdAt + 1)));
  }
});

it('has no findings from hidden or erased events', async () => {
  const { admin, ann } = await twoUsers();
  await admin.append('foreign', [{ type: 't', data: { n: 'hidden', secret: 1 } }]);
  await admin.append(
    'own-1',
    ['erased', 'own'].map((n) => ({ type: 't', data: { n } })),
  );
  await admin.eraseEvents('own-1', [0], { reason: 'asked' });
  const warningsOf = async (client: typeof ann, data: string): Promise<string> => {
    const said: string[] = [];
    const filter = { kind: 'search', where: { data, op: '>', value: 5 } } as const;
    await client.countEvents({ filter, onWarning: (warning) => said.push(warning) });
    return said.join();
  };
  expect(await warningsOf(admin, 'n')).toContain('2 values');
  expect(await warningsOf(ann, 'n')).toContain('1 value of the data field "n", such as "own"');
  expect(await warningsOf(admin, 'secret')).toContain('such as "1"');
  expect(await warningsOf(ann, 'secret')).toBe('No searched event has the data field "secret".');
});

it('does not match what is erased while it runs, and ends when it is cancelled', async () => {
  const { pipeline, client } = await serviceOfTest();
  const large = { type: 't', data: Buffer.alloc(limits.responseBytes) };
  await client().append('s', [large, large, MATCH]);
  const filter = { kind: 'search', conditions: [{ kind: 'text', text: 'needle' }] } as const;
  const read = { filter, direction: 'forwards', from: null, limit: null, consistency: { kind: 'local' } } as const;
  const cancelled = new AbortController();
  for await (const { count } of pipeline.readAll(read, cancelled.signal)) {
    expect(count).toBe(0);
    await client().eraseEvents('s', [2], { reason: 'a test' });
  }
  const batches = pipeline.readAll(read, cancelled.signal)[Symbol.asyncIterator]();
  await batches.next();
  cancelled.abort(new Error('enough'));
  await expect(batches.next()).rejects.toThrow('enough');
});

it.each(DIRECTIONS)('resumes %s at its progress, in its store, when the connection is cut', async (direction) => {
  const { pipeline, client: direct } = await serviceOfTest();
  const large = { type: 't', data: Buffer.alloc(limits.responseBytes) };
  await direct().append('s', [large, MATCH, large]);
  const reads: unknown[] = [];
  const readAll: typeof pipeline.readAll = async function* (read, signal) {
    reads.push([read.from, read.store]);
    for await (const batch of pipeline.readAll(read, signal)) {
      yield batch;
      if (read.from === null) await eventually('the cut', () => signal.aborted);
    }
  };
  const { cutter, address } = await Cutter.before((await serviceOfTest({ pipeline: { ...pipeline, readAll } })).port);
  onTestFinished(() => cutter.stop());
  using client = new GraveyarClient(address, { firstBackoffMillis: 1 });
  const reports: SearchProgress[] = [];
  const onProgress = (report: SearchProgress): void => {
    if (reports.push(report) === 1) cutter.cut();
  };
  expect(await client.readAll({ filter: NEEDLE, direction, onProgress }).toArray()).toMatchObject([{ position: 1 }]);
  expect(reads[1]).toEqual([{ kind: 'position', position: 1 }, pipeline.identity]);
  expect(reports.at(-1)).toMatchObject({ next: null, store: pipeline.identity, examined: 3, remaining: 0 });
});

it('accepts each limit, and refuses what is beyond it or could be misread', async () => {
  const client = (await serviceOfTest()).client();
  const search = (conditions: object): Promise<unknown> =>
    client.readAll({ filter: { kind: 'search', ...conditions } }).toArray();
  const many = (count: number): string[] => Array.from({ length: count }, () => 'a');
  for (const [limit, make] of [
    [limits.searchConditions, (n) => ({ text: many(n) })],
    [limits.searchTextBytes, (n) => ({ text: 'a'.repeat(n) })],
    [limits.searchTextBytes, (n) => ({ metadata: { key: 'a', value: 'a'.repeat(n) } })],
    [limits.searchKeys, (n) => ({ metadata: { key: many(n), value: '' } })],
    [limits.searchKeyBytes, (n) => ({ metadata: { key: 'a'.repeat(n), value: 1n } })],
  ] satisfies [number, (n: number) => object][]) {
    expect(await search(make(limit))).toEqual([]);
    await expect(search(make(limit + 1))).rejects.toThrow(limit.toLocaleString('en'));
  }
  for (const [conditions, message] of [
    [{}, 'has 0 conditions'],
    [{ text: '' }, 'text: must not be empty'],
    [{ text: 'a', type: 'b' }, 'filter.type: is unknown'],
    [{ text: 'a', types: [] }, 'filter.types: is an empty list'],
    [{ eventId: '4711' }, 'event_id: is not a UUID'],
    [{ typeRegex: '(' }, 'type_regex is not valid RE2'],
    [{ since: new Date(NaN) }, 'filter.since: is an invalid date'],
    [{ metadata: { key: 'a', value: 2 ** 53 } }, 'not exact'],
  ] as const) {
    await expect(search(conditions)).rejects.toThrow(message);
  }
  await expect(client.groups.create('g', { filter: NEEDLE as never })).rejects.toThrow('filter.text: is unknown');
});

it('refuses a condition of a later release, and a repeated one', () => {
  const field = (number: number, bytes: readonly number[]): number[] => [number * 8 + 2, bytes.length, ...bytes];
  const read = (...kinds: number[]): unknown =>
    readAllRequest(
      Uint8Array.from(
        field(
          5,
          field(
            6,
            kinds.flatMap((kind) => field(1, field(kind, [0x61]))),
          ),
        ),
      ),
    );
  expect(read(1, 12, 12)).toMatchObject({ filter: { kind: 'search' } });
  expect(() => read(12, 6)).toThrow('conditions[1]: has no field set that this server knows');
  expect(() => read(1, 1)).toThrow('conditions[1]: repeats a kind');
});

it('ends with the error of onProgress, even with one that a read would retry', async () => {
  const { pipeline, client } = await serviceOfTest();
  await client().append('s', [MATCH]);
  const append = (): Promise<never> => Promise.reject(new StoreError('OVERLOADED', 'full', { queue: 'q', limit: 1 }));
  const full = (await serviceOfTest({ pipeline: { ...pipeline, append } })).client();
  const onProgress = (): Promise<unknown> => full.append('progress', [OTHER], { deadlineMillis: 200 });
  await expect(client().readAll({ filter: NEEDLE, onProgress }).toArray()).rejects.toThrow(/full|deadline/);
});

it('refuses a search in readStream, and says how to pass the time of an event', async () => {
  const client = (await serviceOfTest()).client();
  await client.append('s', [OTHER]);
  await expect(client.readStream('s', { filter: NEEDLE } as object).toArray()).rejects.toThrow('options.filter');
  await expect(client.readAll({ filter: { ...NEEDLE, since: 5 as never } }).toArray()).rejects.toThrow('{ createdAt }');
});
