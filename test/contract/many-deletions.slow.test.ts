// On both engines, listings and reads get past many deleted streams in bounded steps.
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { limits } from '../../src/domain/limits.ts';
import { encodeStreamPage, readListStreamsRequest } from '../../src/grpc/native/list-streams-request.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { createPipeline } from '../../src/pipeline/create-pipeline.ts';
import type { CallerPipeline, StreamPage } from '../../src/pipeline/event-pipeline.ts';
import { createReads, SHORT_PAGE } from '../../src/pipeline/read/create-reads.ts';
import type { Store } from '../../src/storage/ports/store.ts';
import { AccessControl } from '../../src/security/access-control.ts';
import { PasswordHasher } from '../../src/security/authentication/password-hasher.ts';
import { LAYOUTS } from '../../src/storage/cql/keys/layout.ts';
import { keyKinds } from '../../src/storage/state/keys.ts';
import { silentLogger } from '../../src/runtime/telemetry/logger.ts';
import { ListStreamsRequest, ListStreamsResponse } from '../../src/wire/gen/graveyar/v1/event_store.ts';
import { memoryTables } from '../support/cql/memory-tables.ts';
import { RemovingNode } from '../support/cql/removing-nodes.ts';
import { ANY, proposed } from '../support/events.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { appendOfStep } from '../support/store/life-steps.ts';
import { MemoryStore } from '../support/store/memory-store.ts';

const { signal } = new AbortController();
const JOBS = Array.from({ length: 2500 }, (_, i) => `job-${i}`);
const LIVE = ['a', 'job-2000', 'z'];

/** Deletes all jobs, and revives one. For the listings of the result, time is always up. */
async function afterDeletions(store: Store, jobs = JOBS) {
  const pipeline = createPipeline(store);
  onTestFinished(() => pipeline.stop());
  let id = 0;
  const append = (streamId: string) =>
    pipeline.append(
      { streams: [{ streamId, events: [proposed(++id)], expectedVersion: ANY }], condition: null },
      signal,
    );
  const remove = (name: string) =>
    pipeline.append(appendOfStep({ kind: 'soft', name, expected: 'any' }, [++id]), signal);
  await Promise.all(jobs.map(append));
  await Promise.all(jobs.map(remove));
  await Promise.all(LIVE.map(append));
  let now = 0;
  const slow = createReads(store, {}, { ...systemClock, monotonicMillis: () => (now += SHORT_PAGE.millis) });
  return { ...pipeline, listStreams: slow.listStreams.bind(slow) };
}

async function pagesOf(reads: Pick<CallerPipeline, 'listStreams'>): Promise<StreamPage[]> {
  const pages: StreamPage[] = [];
  while (pages.at(-1)?.next !== null) {
    const after = pages.at(-1)?.next ?? null;
    pages.push(
      await reads.listStreams({ prefix: '', after, limit: 10, consistency: { kind: 'linearizable' } }, signal),
    );
  }
  return pages;
}

const idsIn = (pages: readonly StreamPage[]) => pages.flatMap(({ streams }) => streams.map(({ streamId }) => streamId));

async function cqlStore(tables = memoryTables()): Promise<Store> {
  tables.state.layout = LAYOUTS[3];
  return (await RemovingNode.open(tables, 'a', { removal: { bytesPerSecond: 0 } })).store;
}

describe.each([
  ['a local state', () => MemoryStore.open()],
  ['CQL', () => cqlStore()],
])('%s', (_, open) => {
  it('ends a page early only when its time is up, and loses no stream', async () => {
    const store = await open();
    const pages = await pagesOf(await afterDeletions(store));
    expect(idsIn(pages)).toEqual(LIVE);
    expect(pages.length).toBeGreaterThan(1);
    expect(await pagesOf(createReads(store, {}, new ManualClock()))).toHaveLength(1);
  });
});

it('fills a slow page among few deleted streams, and on CQL reads no head that it knows', async () => {
  const tables = memoryTables();
  const pipeline = await afterDeletions(await cqlStore(tables), JOBS.slice(0, 100));
  const get = vi.spyOn(tables.state, 'get');
  expect((await pagesOf(pipeline)).map((page) => idsIn([page]))).toEqual([LIVE]);
  expect(get.mock.calls.flat(2).filter(({ part }) => part[0] === keyKinds.streamHead)).toEqual([]);
});

it('deletes streams without metadata with fewer reads than streams', async () => {
  const tables = memoryTables();
  const get = vi.spyOn(tables.state, 'get');
  await afterDeletions(await cqlStore(tables), JOBS.slice(0, 200));
  expect(get.mock.calls.filter(([[first]]) => first?.part[0] === keyKinds.streamHead).length).toBeLessThan(50);
});

it('gives users progress, but never the name of a deleted stream that they may not read', async () => {
  const pipeline = await afterDeletions(await MemoryStore.open());
  const hasher = new PasswordHasher([16, 1, 1]);
  const access = new AccessControl({ pipeline, clock: systemClock, logger: silentLogger, required: true, hasher });
  onTestFinished(access.stop);
  const pagesFor = async (name: string): Promise<StreamPage[]> => {
    await access.accounts.setRole({ name, grants: [{ actions: ['read'], streams: `${name}*` }] }, null, signal);
    await access.accounts.setUser({ name, password: 'password', roles: [name] }, null, signal);
    const authorization = `Basic ${btoa(`${name}:password`)}`;
    const caller = await access.authenticate({ authorization, address: '', certificateNames: () => [] });
    const call = { method: 'list', forwarded: false, client: null, audited: true, isLogged: false };
    return pagesOf(access.pipelineFor(caller, call));
  };
  const own = await pagesFor('job');
  expect([idsIn(own), own.length > 1]).toEqual([['job-2000'], true]);
  expect((await pagesFor('a')).map(({ next }) => next)).toEqual(['a', null]);
  expect(await pagesFor('z')).toMatchObject([{ streams: [{ streamId: 'z' }], next: null }]);
});

it('accepts the token of a page that ends at the metadata of the longest stream id', () => {
  const next = `$$${'x'.repeat(limits.streamIdBytes)}`;
  const { nextPageToken: pageToken } = ListStreamsResponse.decode(encodeStreamPage({ streams: [], next }));
  const request = ListStreamsRequest.encode({ prefix: '', pageSize: 0, pageToken, consistency: undefined }).finish();
  expect(readListStreamsRequest(request).after).toBe(next);
});
