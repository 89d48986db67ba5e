// The command loop against a server: conflicts, repeated commands, removed events and queries.
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  DeadlineExceededError,
  StreamTombstonedError,
  UnavailableError,
  UnreadableEventError,
  WrongExpectedVersionError,
} from '../../../../src/client/index.ts';
import type { CommandHandler, CommandHandlerOptions, Decider, GraveyarClient } from '../../../../src/client/index.ts';
import { startTestStore } from '../../../../src/testing/index.ts';
import type { TestStore } from '../../../../src/testing/index.ts';
import { account, moved, Overdrawn, WatchedClient } from '../../../support/client/accounts.ts';
import type { Amounts, Moved } from '../../../support/client/accounts.ts';

let store: TestStore;
let other: GraveyarClient;
let client: WatchedClient;

beforeEach(async () => {
  store = await startTestStore();
  other = store.client;
  client = new WatchedClient(store.address);
});
afterEach(async () => {
  client.close();
  await store.stop();
});

const stored = (): Promise<number[]> => other.typed<Moved>().commandHandler(account).load('a');

describe.each<[string, CommandHandlerOptions]>([
  ['by default', {}],
  ['with a cache and snapshots', { cache: { streamsMax: 5 }, snapshots: { name: 'n', version: 1, every: 1 } }],
])('%s, a command', (_, options) => {
  const handler = (more: Partial<typeof account> = {}): CommandHandler<number[], Amounts, Moved> =>
    client.typed<Moved>().commandHandler({ ...account, ...more }, options);

  it('begins with the initial state, may decide on no events, and is rejected by a throw', async () => {
    const accounts = handler();
    expect(await accounts.handle('a', [])).toEqual({
      state: [],
      revision: null,
      events: [],
      position: null,
      duplicate: false,
    });
    const result = await accounts.handle('a', [5, -2]);
    const position = (await other.readStream('a').toArray())[1]?.position;
    expect(result).toEqual({ state: [5, -2], revision: 1, events: [moved(5), moved(-2)], position, duplicate: false });
    result.state.push(100);
    await expect(accounts.handle('a', [-4])).rejects.toThrow(Overdrawn);
    expect(await accounts.handle('a', [])).toMatchObject({ state: [5, -2], position });
  });

  it('is not rejected, nor without events, because of a stale state', async () => {
    const accounts = handler();
    await accounts.handle('a', [1]);
    await other.append('a', [moved(9)]);
    expect((await accounts.handle('a', [-10])).state).toEqual([1, 9, -10]);
    await other.append('a', [moved(2)]);
    expect((await accounts.handle('a', [])).state).toEqual([1, 9, -10, 2]);
  });

  it.each([[[5]], [[]], [[5, 5, 5]], [[-99]], [[NaN]]])(
    'is applied once, also if it then decides on %j',
    async (again) => {
      const { events, position } = await handler().handle('a', [1, 2], { commandId: 'c' });
      await other.append('a', [moved(3)]);
      const result = await handler().handle('a', again, { commandId: 'c' });
      expect(result).toEqual({ state: [1, 2, 3], revision: 2, events, position, duplicate: true });
      expect((await handler().handle('b', [1], { commandId: 'c' })).duplicate).toBe(false);
    },
  );

  it('is recognized after its events were truncated or erased, but not after a deletion', async () => {
    const accounts = (): ReturnType<typeof handler> => handler({ evolveErased: (state) => state });
    for (const commandId of ['c', 'd', 'e']) await accounts().handle('a', [1], { commandId });
    await other.setStreamMetadata('a', { truncateBefore: 1 });
    await other.eraseEvents('a', [1], { reason: 'r' });
    for (const commandId of ['c', 'd']) {
      for (const again of [[1], [-9]]) {
        expect(await accounts().handle('a', again, { commandId })).toMatchObject({
          state: [1],
          events: [],
          duplicate: true,
        });
      }
    }
    await other.deleteStream('a');
    expect(await accounts().handle('a', [7], { commandId: 'c' })).toMatchObject({ state: [7], duplicate: false });
  });

  it('leaves no trace of a rejection, so that its id can succeed later', async () => {
    const accounts = handler();
    await expect(accounts.handle('a', [-1], { commandId: 'c' })).rejects.toThrow(Overdrawn);
    expect(await other.readAll().toArray()).toEqual([]);
    await other.append('a', [moved(1)]);
    expect(await accounts.handle('a', [-1], { commandId: 'c' })).toMatchObject({ state: [1, -1], duplicate: false });
  });

  it('is not decided again after an unknown outcome', async () => {
    const accounts = handler();
    await accounts.handle('a', [5]);
    client.nextAppends.push(async (send) => {
      await send();
      throw new UnavailableError('OUTCOME_UNKNOWN', 'the answer was lost');
    });
    await expect(accounts.handle('a', [-5], { commandId: 'c' })).rejects.toThrow(UnavailableError);
    expect(await accounts.handle('a', [-5], { commandId: 'c' })).toMatchObject({ state: [5, -5], duplicate: true });
  });

  it('is no duplicate of its own append that the client has repeated', async () => {
    client.nextAppends.push((send) => send().then(send));
    expect(await handler().handle('a', [5])).toMatchObject({ state: [5], events: [moved(5)], duplicate: false });
  });

  it('is not decided on the events of a deleted stream', async () => {
    const accounts = handler();
    await accounts.handle('a', [5]);
    await other.deleteStream('a');
    await other.append('a', [moved(1)]);
    await expect(accounts.handle('a', [-6])).rejects.toThrow(Overdrawn);
    await other.deleteStream('a');
    await expect(accounts.handle('a', [-1])).rejects.toThrow(Overdrawn);
    expect((await accounts.handle('a', [2])).state).toEqual([2]);
    await other.deleteStream('a', { tombstone: true });
    await expect(accounts.handle('a', [2])).rejects.toThrow(StreamTombstonedError);
  });

  it('continues a stream whose events are all truncated', async () => {
    await other.append('a', [moved(5), moved(5)]);
    await other.setStreamMetadata('a', { truncateBefore: 2 });
    expect((await handler().handle('a', [1])).state).toEqual([1]);
  });

  it('fails on an erased event, unless the decider says what it means', async () => {
    await other.append('a', [moved(5), moved(1)]);
    await other.eraseEvents('a', [0], { reason: 'r' });
    await expect(handler().handle('a', [1])).rejects.toThrow(UnreadableEventError);
    expect(await handler({ evolveErased: (state, type) => [...state, type.length] }).load('a')).toEqual([5, 1]);
  });

  it('is decided only at its expected version, unless it was applied before', async () => {
    const accounts = handler();
    const create = { expectedVersion: 'no-stream', commandId: 'c' } as const;
    await expect(accounts.handle('a', [1], { expectedVersion: 'stream-exists' })).rejects.toThrow('has no events');
    expect(await accounts.handle('a', [1, 1], create)).toMatchObject({ revision: 1 });
    expect(await accounts.handle('a', [1, 1], create)).toMatchObject({ revision: 1, duplicate: true });
    await other.append('a', [moved(1)]);
    expect(await accounts.handle('a', [1], { expectedVersion: 2 })).toMatchObject({ revision: 3 });
    client.beforeAppend(() => other.append('a', [moved(1)]));
    for (const amounts of [[7], [], [-99]]) {
      const late = accounts.handle('a', amounts, { expectedVersion: 3 });
      await expect(late).rejects.toMatchObject({ name: 'WrongExpectedVersionError', actualRevision: 4 });
    }
    expect(await accounts.loadWithRevision('a')).toMatchObject({ state: [1, 1, 1, 1, 1], revision: 4 });
  });

  it('gives its metadata and its cause to all its events, and to evolve', async () => {
    const typed = client.typed<{ type: 'x'; metadata?: unknown }>();
    const log = typed.commandHandler<unknown[], null>(
      {
        initialState: () => [],
        evolve: (all, { metadata }) => [...all, metadata],
        decide: () => [{ type: 'x' }, { type: 'x', metadata: { by: 'bob' } }],
      },
      options,
    );
    const { state } = await log.handle('a', null, { metadata: { by: 'ann' }, causedBy: { id: 'root' } });
    expect(state).toEqual(['ann', 'bob'].map((by) => ({ by, $correlationId: 'root', $causationId: 'root' })));
    expect((await typed.readStream('a').toArray()).map(({ metadata }) => metadata)).toEqual(state);
    for (const reader of [typed, client]) {
      const [causedBy] = await reader.readStream('a').toArray();
      const { events } = await log.handle('b', null, { causedBy });
      expect(events[0]?.metadata).toEqual({ $correlationId: 'root', $causationId: causedBy?.id });
    }
  });

  it('stores no event that evolve refuses', async () => {
    const evolve = (): never => {
      throw new RangeError();
    };
    await expect(handler({ evolve }).handle('a', [1])).rejects.toThrow(RangeError);
    expect(await stored()).toEqual([]);
  });

  it('does not change an initial state that the decider shares', async () => {
    const shared: number[] = [];
    const accounts = handler({ initialState: () => shared });
    await other.append('a', [moved(5)]);
    expect([await accounts.load('a'), await accounts.load('b')]).toEqual([[5], []]);
  });
});

describe('conflicts', () => {
  const handler = (options: CommandHandlerOptions = {}): CommandHandler<number[], Amounts, Moved> =>
    client.typed<Moved>().commandHandler(account, options);
  const disturb = (times: number): void => {
    for (let n = 0; n < times; n += 1) client.beforeAppend(() => other.append('a', [moved(1)]));
  };

  it('lead to a new decision, up to the last attempt', async () => {
    disturb(3);
    expect((await handler({ attemptsMax: 4 }).handle('a', [7])).state).toEqual([1, 1, 1, 7]);
    disturb(4);
    await expect(handler({ attemptsMax: 4 }).handle('a', [8])).rejects.toThrow(WrongExpectedVersionError);
    expect(await stored()).not.toContain(8);
  });

  it('include a deletion between the load and the append', async () => {
    await other.append('a', [moved(5)]);
    client.beforeAppend(() => other.deleteStream('a'));
    await expect(handler().handle('a', [-5])).rejects.toThrow(Overdrawn);
  });

  it('end at the deadline', async () => {
    disturb(1000);
    const endless = handler({ attemptsMax: 1000 }).handle('a', [7], { deadlineMillis: 100 });
    await expect(endless).rejects.toThrow(/deadline|not at the expected version/i);
    expect(client.nextAppends.length).toBeGreaterThan(900);
  });

  it('load a state anew that cannot be copied', async () => {
    class Total {
      #value = 0;
      add(amount: number): number {
        return (this.#value += amount);
      }
    }
    const totals = client.typed<Moved>().commandHandler({
      initialState: () => new Total(),
      evolve: (total, { data }) => (total.add(data.amount), total),
      decide: (amount: number, total) => moved(total.add(amount)),
    });
    await other.append('a', [moved(1)]);
    disturb(1);
    expect((await totals.handle('a', 10)).events).toEqual([moved(12)]);
  });

  it('do not arise among the commands of one handler', async () => {
    const accounts = handler({ attemptsMax: 1 });
    const amounts = Array.from({ length: 30 }, (_, n) => n);
    await Promise.all(amounts.map((amount) => accounts.handle('a', [amount])));
    expect(await stored()).toEqual(amounts);
  });

  it('do not hold a waiting command beyond its deadline or its signal, nor other streams', async () => {
    const accounts = handler();
    const [reached, released] = [Promise.withResolvers<undefined>(), Promise.withResolvers<undefined>()];
    client.beforeAppend(() => (reached.resolve(undefined), released.promise));
    const slow = accounts.handle('a', [1]);
    await reached.promise;
    await expect(accounts.handle('a', [2], { deadlineMillis: 20 })).rejects.toThrow(DeadlineExceededError);
    await expect(accounts.handle('a', [3], { signal: AbortSignal.abort(new Error('gone')) })).rejects.toThrow('gone');
    const last = accounts.handle('a', [4]);
    await accounts.handle('b', [1]);
    released.resolve(undefined);
    expect((await Promise.all([slow, last]))[1].state).toEqual([1, 4]);
  });
});

describe('a command on a query', () => {
  interface Enrolled {
    type: 'enrolled';
  }
  const query = { items: [{ types: ['enrolled'], tags: ['course:7'] }] };
  const course: Decider<number, null, Enrolled> = {
    initialState: () => 0,
    evolve: (taken) => taken + 1,
    decide: (_, taken) => {
      if (taken >= 3) throw new RangeError('full');
      return [{ type: 'enrolled', tags: ['course:7'] }, { type: 'enrolled' }];
    },
  };
  const handler = (): CommandHandler<number, null, Enrolled> =>
    client.typed<Enrolled>().commandHandler(course, { cache: { streamsMax: 5 } });

  it('keeps a rule across streams and handlers, and folds only matching events', async () => {
    const results = await Promise.allSettled(
      [1, 2, 3, 4, 5, 6].map((n) => handler().handle({ streamId: `s${n}`, query }, null)),
    );
    const outcomes = results.map((one) => String(one.status === 'fulfilled' ? one.value.state : one.reason));
    expect(outcomes.sort()).toEqual(['1', '2', '3', ...Array<string>(3).fill('RangeError: full')]);
  });

  it('takes turns with overlapping queries and with commands on its stream, but not with others', async () => {
    const decide = (tags: string[]): Enrolled & { tags: string[] } => ({ type: 'enrolled', tags });
    const counts = client.typed<Enrolled>().commandHandler({ ...course, decide }, { attemptsMax: 1 });
    const commands = Array.from({ length: 5 }, (_, n) => ['course', `student:${n}`]).flatMap((tags) => [
      ...[tags.map((tag) => ({ tags: [tag] })), [{ tags }], [{ types: ['enrolled'] }]].map((items) =>
        counts.handle({ streamId: 's', query: { items } }, tags),
      ),
      counts.handle('s', tags),
    ]);
    expect((await Promise.all(commands)).at(-1)?.state).toBe(20);

    const inTenant = (streamId: string): Promise<unknown> =>
      counts.handle({ streamId, query: { items: [{ tags: ['tenant', streamId] }] } }, []);
    client.beforeAppend(() => inTenant('free'));
    await Promise.all([counts.handle('busy', []), inTenant('busy')]);
  });

  it('is applied once, and sees deletions at once', async () => {
    const courses = handler();
    const enroll = (streamId: string): Promise<unknown> =>
      courses.handle({ streamId, query }, null, { commandId: 'c' });
    await enroll('s1');
    expect(await enroll('s1')).toMatchObject({ state: 1, duplicate: true });
    await Promise.all(['s2', 's3'].map(enroll));
    expect(await enroll('s3')).toMatchObject({ state: 3, duplicate: true, events: { length: 2 } });
    await other.deleteStream('s1');
    expect(await enroll('s4')).toMatchObject({ state: 3, duplicate: false });
  });
});

it('refuses arguments that would be ignored or misunderstood', async () => {
  const typed = client.typed<Moved>();
  const accounts = typed.commandHandler(account);
  await expect(accounts.handle('a', [1], { commandId: '' })).rejects.toThrow('commandId: is empty');
  await expect(accounts.handle('a', [1], { expectedVersion: NaN })).rejects.toThrow('expectedVersion: is NaN');
  const target = { streamId: 'a', query: { items: [{ tags: ['t'] }] } };
  await expect(accounts.handle(target, [1], { expectedVersion: 0 })).rejects.toThrow('is set for a query');
  await expect(accounts.handle('a', [1], { metadata: [] })).rejects.toThrow('metadata: is an array');
  await expect(accounts.handle('a', [1], { metadata: { at: new Date() } })).rejects.toThrow('metadata.at');
  // @ts-expect-error -- no command of this decider
  await expect(accounts.handle('a', 1)).rejects.toThrow(TypeError);
  // @ts-expect-error -- asynchronous
  const late = typed.commandHandler({ ...account, decide: () => Promise.resolve([]) });
  await expect(late.handle('a', [])).rejects.toThrow('returned a promise');
  // @ts-expect-error -- the command gives the ids
  const named = typed.commandHandler({ ...account, decide: () => ({ ...moved(1), id: 'x' }) });
  await expect(named.handle('a', [])).rejects.toThrow('events[0].id');
  expect(() => typed.commandHandler(account, { cache: { streamsMax: 0 } })).toThrow('options.cache.streamsMax');
  expect(() => typed.commandHandler(account, { attemptsMax: 0 })).toThrow('options.attemptsMax');
  expect(() => typed.commandHandler(account, { snapshots: { name: 'a:b', version: 1 } })).toThrow('snapshots.name');
});
