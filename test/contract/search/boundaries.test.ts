// The position that a read reports, and the condition that every event matches, on both engines.
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ReadAllOptions } from '../../../src/client/index.ts';
import { leaderAndFollower } from '../../support/cql/cql-subjects.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import { ApiClient, basic } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';

const EVENTS = ['a', 'b', 'a', 'b', 'b'].map((type) => ({ type, tags: [type] }));
const tagged = (tag: string) => ({ kind: 'query', query: { items: [{ types: [], tags: [tag] }] } }) as const;

describe.each(['local', 'CQL'])('on the %s engine', (engine) => {
  async function connect() {
    const cql = engine === 'CQL' ? await leaderAndFollower(memoryTables()) : null;
    const service = await startService(cql === null ? {} : { pipeline: cql.client });
    onTestFinished(() => service.stop().then(() => cql?.close()));
    return service.client();
  }

  it('a read tells up to where it has returned every match', async () => {
    const client = await connect();
    const read = async (options: ReadAllOptions) => {
      const events = client.readAll({ ...options, reportPosition: true });
      return [(await events.toArray()).length, events.examinedPosition, events.store !== null];
    };
    expect(await read({})).toEqual([0, null, true]);
    await client.append('s', EVENTS);
    for (const filter of [
      tagged('a'),
      { kind: 'type-prefix', prefix: 'a' },
      { kind: 'search', typePrefix: 'a' },
    ] as const) {
      expect(await read({ filter, limit: 2 })).toEqual([2, 2, true]);
      expect(await read({ filter, limit: 3 })).toEqual([2, 4, true]);
      expect(await read({ filter, from: 3 })).toEqual([0, 4, true]);
      expect(await read({ filter, from: 5 })).toEqual([0, 4, true]);
    }
    await expect(read({ direction: 'backwards' })).rejects.toThrow(/report_position.*only forwards/);
  });

  it('a condition with all matches every event outside of system streams', async () => {
    const client = await connect();
    const after = (afterPosition: number | null, streamId = 'own') =>
      client.transaction([{ streamId, events: [{ type: 'own' }] }], { condition: { all: true, afterPosition } });
    await client.append('s', EVENTS);
    await client.setStreamMetadata('s', { maxCount: 100 });
    // These search the store, because the leader has not kept the events in memory.
    await expect(after(null)).rejects.toMatchObject({ code: 'APPEND_CONDITION_FAILED', position: 0 });
    await expect(after(3)).rejects.toMatchObject({ position: 4 });
    await after(4);
    await client.setStreamMetadata('s', { maxCount: 200 });
    const race = await Promise.allSettled(['x', 'y', 'z'].map((streamId) => after(6, streamId)));
    expect(race.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
  });
});

it('both work over HTTP, where a page ends the read', async () => {
  const service = await startSecured();
  const { firstPosition: first } = await service.as().append('s', EVENTS);
  const api = new ApiClient(`http://127.0.0.1:${(await webOfTest(service)).port}`).with(basic(ADMIN));
  const page = (query: string) => api.ok(`GET /events?reportPosition=true&${query}`);
  const store = service.pipeline.identity;
  expect(await page('tag=a&limit=1')).toMatchObject({ examinedPosition: first });
  expect(await page('tag=a&limit=2')).toMatchObject({ examinedPosition: first + 4 });
  expect(await page('text=nowhere')).toMatchObject({ examinedPosition: first + 4 });
  expect(await page('tag=c')).toEqual({ events: [], examinedPosition: first + 4, store });
  const appends = [{ streamId: 'own', events: [{ type: 'own' }] }];
  const refusal = (condition: object) => api.failure('POST /transactions', { appends, condition });
  expect(await refusal({ all: true })).toMatch(/APPEND_CONDITION_FAILED/);
  expect(await refusal({ all: false })).toMatch(/condition.query: must be set/);
  expect(await refusal({ query: { items: [{}] } })).toMatch(/matches everything/);
  const both = { all: true, query: tagged('a').query };
  expect(await refusal(both)).toMatch(/both query and all/);
  await expect(service.as().transaction(appends, { condition: both })).rejects.toThrow(/both query and all/);
  await api.ok('POST /transactions', { appends, condition: { all: true, afterPosition: first + 4 } });
});
