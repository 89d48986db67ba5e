// Cached states and snapshots: which calls they save, their bounds, and what removals do to them.
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { CommandHandler, CommandHandlerOptions, GraveyarClient } from '../../../../src/client/index.ts';
import { remaindersOf } from '../../../../src/domain/removal/erasure-remainders.ts';
import { systemClock } from '../../../../src/lib/clock.ts';
import { startTestStore } from '../../../../src/testing/index.ts';
import type { TestStore } from '../../../../src/testing/index.ts';
import { account, moved, Overdrawn, sum, WatchedClient } from '../../../support/client/accounts.ts';
import type { Amounts, Moved } from '../../../support/client/accounts.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { runs } from '../../../support/runs.ts';
import { startSecured } from '../../../support/security/secured-service.ts';
import { forkedService } from '../../../support/store/forked-service.ts';

let store: TestStore;
let other: GraveyarClient;
let client: WatchedClient;
let warnings: string[];

beforeEach(async () => {
  store = await startTestStore();
  other = store.client;
  warnings = [];
  client = new WatchedClient(store.address, { onWarning: (text) => warnings.push(text) });
});
afterEach(async () => {
  client.close();
  await store.stop();
});

const handler = (options: CommandHandlerOptions): CommandHandler<number[], Amounts, Moved> =>
  client.typed<Moved>().commandHandler({ ...account, evolveErased: (state) => [...state, 0] }, options);

it('a stored command is in doubt if its client is closed before the state is loaded again', async () => {
  client.nextAppends.push(async (send) => {
    await send();
    return send().finally(() => client.close());
  });
  await expect(handler({}).handle('a', [1])).rejects.toMatchObject({ name: 'UnavailableError', code: 'CLOSED' });
});

describe('the cache', () => {
  it('needs one call for a command, and no read for a few missed events', async () => {
    const accounts = handler({ cache: { streamsMax: 1 }, attemptsMax: 1 });
    await other.append('a', [moved(1)]);
    await accounts.load('a');
    expect(await client.callsOf(() => accounts.handle('a', [2]))).toEqual(['append a']);
    await other.append('a', [moved(3)]);
    expect(await client.callsOf(() => accounts.handle('a', [4]))).toEqual(['append a', 'append a']);
    await other.append('a', Array<Moved>(2000).fill(moved(1)));
    expect(await client.callsOf(() => accounts.handle('a', [5]))).toEqual(['append a', 'read a 3', 'append a']);
    expect(sum(await accounts.load('a'))).toBe(2015);
  });

  it('drops the stream that was used least recently', async () => {
    const accounts = handler({ cache: { streamsMax: 2 } });
    for (const streamId of ['a', 'b', 'a', 'c']) await accounts.handle(streamId, [1]);
    expect(await client.callsOf(() => accounts.handle('a', [1]))).toEqual(['append a']);
    expect(await client.callsOf(() => accounts.handle('b', [1]))).toEqual(['read b -', 'append b']);
  });

  it.each([
    ['erased', () => client.eraseEvents('a', [0], { reason: 'r' }), [0, 1, 2]],
    ['truncated', () => client.setStreamMetadata('a', { truncateBefore: 1 }), [1, 2]],
  ])('drops a stream that its own client has %s, and no other', async (_, remove, state) => {
    const accounts = handler({ cache: { streamsMax: 2 } });
    for (const streamId of ['a', 'b']) await accounts.handle(streamId, [7, 1]);
    await remove();
    expect((await accounts.handle('a', [2])).state).toEqual(state);
    await accounts.handle('b', [1]);
    expect(await client.callsOf(() => accounts.handle('b', [1]))).toEqual(['append b']);
  });

  it('does not continue a state that its own client has erased during the command', async () => {
    const accounts = handler({ cache: { streamsMax: 1 } });
    await accounts.handle('a', [7, 1]);
    client.beforeAppend(async () => {
      await client.eraseEvents('a', [0], { reason: 'r' });
      await other.append('a', [moved(2)]);
    });
    expect((await accounts.handle('a', [3])).state).toEqual([0, 1, 2, 3]);
  });

  it('keeps what others have erased until its age is reached, however often it is used, or until forget', async () => {
    // Calls send their deadline as a time of day.
    const clock = Object.assign(new ManualClock(), { nowMicros: () => Date.now() * 1000 });
    client.close();
    client = new WatchedClient(store.address, { clock, discover: false });
    const accounts = handler({ cache: { streamsMax: 1, ageMillisMax: 600_000 } });
    await accounts.handle('a', [7, 1]);
    await other.eraseEvents('a', [0], { reason: 'r' });
    clock.advance(599_999);
    expect((await accounts.handle('a', [2])).state).toEqual([7, 1, 2]);
    clock.advance(1);
    expect((await accounts.handle('a', [3])).state).toEqual([0, 1, 2, 3]);
    client.beforeAppend(async () => {
      await other.eraseEvents('a', [1], { reason: 'r' });
      expect(await accounts.forget('a')).toBeNull();
    });
    await accounts.handle('a', [4]);
    expect(await accounts.load('a')).toEqual([0, 0, 2, 3, 4]);
  });

  it.each(['monotonicMillis', 'nowMicros'] as const)('checks the age by %s, even if no timer has run', async (name) => {
    const clock = { ...systemClock };
    client.close();
    client = new WatchedClient(store.address, { clock, discover: false });
    const accounts = handler({ cache: { streamsMax: 1 } });
    await accounts.handle('a', [7, 1]);
    await other.eraseEvents('a', [0], { reason: 'r' });
    clock[name] = () => systemClock[name]() + 60_000_000;
    expect((await accounts.handle('a', [2])).state).toEqual([0, 1, 2]);
  });

  it.each([
    ['that it has read', [5], [[1000]]],
    ['that it has created', [], [[5, 1000]]],
  ])('spends nothing that a restore has lost, of a stream %s', async (_, stored, commands) => {
    const parent = await forkedService();
    await parent.client().append('first', [moved(1)]);
    for (const amount of stored) await parent.client().append('a', [moved(amount)]);
    const accounts = parent
      .client({ discover: false })
      .typed<Moved>()
      .commandHandler(account, { cache: { streamsMax: 1 }, attemptsMax: 1 });
    for (const amounts of commands) await accounts.handle('a', amounts);
    await parent.server.stop(0);
    await (await forkedService(parent, 1, parent.port)).client().append('a', [moved(5), moved(10)]);
    await expect(accounts.handle('a', [-900])).rejects.toThrow(Overdrawn);
    expect((await accounts.handle('a', [-15])).state).toEqual([5, 10, -15]);
  });

  it('says once that it cannot keep a state', async () => {
    const decider = { initialState: () => String, evolve: () => String, decide: () => moved(1) };
    const accounts = client.typed<Moved>().commandHandler(decider, { cache: { streamsMax: 1 } });
    for (const streamId of ['a', 'a']) await accounts.handle(streamId, null);
    expect(warnings).toEqual([expect.stringContaining('the state of stream "a" is not cached')]);
  });
});

describe('snapshots', () => {
  const SNAPSHOTS = 'snapshot:n:a';
  const snapshots = { name: 'n', version: 1, every: 3 };
  const load = (version = 1): Promise<number[]> => handler({ snapshots: { ...snapshots, version } }).load('a');
  const kept = async (): Promise<unknown[]> =>
    (await other.readAll({ filter: { kind: 'stream-prefix', prefix: SNAPSHOTS } }).toArray()).map((one) => one.json());
  beforeEach(async () => {
    await other.append('a', [1, 2, 3].map(moved));
  });

  it('are stored after enough events, replace each other, and shorten the read', async () => {
    await load();
    await other.append('a', [4, 5].map(moved));
    expect(await client.callsOf(load)).toEqual([`read ${SNAPSHOTS} -`, 'read a -', 'read a 2']);
    expect(await kept()).toMatchObject([{ state: [1, 2, 3] }]);
    await other.append('a', [moved(6)]);
    await load();
    expect(await kept()).toMatchObject([{ state: [1, 2, 3, 4, 5, 6] }]);
    expect(await client.callsOf(load)).toContain('read a 5');
  });

  it('are read in the form that 0.2.0 has stored', async () => {
    const marks = (await other.readStream('a').toArray()).map(({ id, revision, position, erased }) => ({
      id,
      revision,
      position,
      erased,
    }));
    await other.append(SNAPSHOTS, [
      { type: '$snapshot', data: { version: 1, state: [42], first: marks[0], last: marks[1] } },
    ]);
    expect(await load()).toEqual([42, 3]);
  });

  it('of another version are replaced', async () => {
    await load();
    expect(await client.callsOf(() => load(2))).not.toContain('read a 2');
    expect(await kept()).toMatchObject([{ version: 2 }]);
  });

  it('get the ACL of their stream', async () => {
    await other.setStreamMetadata('a', { acl: { read: ['ann'] } });
    await load();
    expect((await other.streamMetadata(SNAPSHOTS)).metadata).toEqual({ maxCount: 1, acl: { read: ['ann'] } });
  });

  it('are closed when their stream is, but no stream with a similar name', async () => {
    await load();
    await other.append('snapshot:camera:a', [moved(1)]);
    await other.setStreamMetadata('snapshot:camera:a', { maxCount: 1 });
    await other.setStreamMetadata('a', { acl: { read: ['ann'] } });
    expect((await other.streamMetadata(SNAPSHOTS)).metadata).toEqual({ maxCount: 1, acl: { read: ['ann'] } });
    expect((await other.streamMetadata('snapshot:camera:a')).metadata).toEqual({ maxCount: 1 });
  });

  it.each<[string, () => Promise<unknown>, number[]]>([
    ['a deletion', () => other.deleteStream('a'), [9]],
    ['a truncation', () => other.setStreamMetadata('a', { truncateBefore: 1 }), [2, 3, 9]],
    ['an erasure of all events', () => other.eraseEvents('a', 'all', { reason: 'r' }), [0, 0, 0, 9]],
  ])('are not used after %s', async (_, remove, state) => {
    await load();
    await remove();
    await other.append('a', [moved(9)]);
    expect(await load()).toEqual(state);
  });

  it('are erased with an event of their stream, once for each erasure id', async () => {
    await load();
    const erase = (): Promise<number> => other.eraseEvents('a', [1], { reason: 'r', erasureId: 'one' });
    const position = await erase();
    expect(await kept()).toEqual([undefined]);
    const erasures = await other.readStream('$erasures').toArray();
    expect(erasures.map((event) => event.json())).toMatchObject([
      { streamId: 'a' },
      { streamId: SNAPSHOTS, ranges: [[0, 1]] },
      { streamId: 'a', ranges: [[1, 1]] },
    ]);
    expect(erasures.at(-1)?.position).toBe(position);
    expect(await load()).toEqual([1, 0, 3]);
    await handler({ snapshots: { ...snapshots, name: 'later' } }).load('a');
    expect(await erase()).toBe(position);
    expect(await kept()).toMatchObject([{ state: [1, 0, 3] }]);
    await other.untilErased(await handler({ snapshots }).forget('a'));
    expect(await kept()).toEqual([undefined]);
  });

  it('are closed to writers by an ACL without a list of readers', async () => {
    await load();
    await other.setStreamMetadata('a', { acl: { write: ['ann'] } });
    expect((await other.streamMetadata(SNAPSHOTS)).metadata).toEqual({ maxCount: 1, acl: { write: ['ann'] } });
  });

  it('are erased although another event has displaced them', async () => {
    await load();
    const { lastRevision } = await other.append(SNAPSHOTS, [moved(1)]);
    await other.eraseEvents('a', [1], { reason: 'r' });
    const erased = await Array.fromAsync(other.readStream('$erasures'), (event) => event.json());
    expect(erased[1]).toMatchObject({ streamId: SNAPSHOTS, ranges: [[0, lastRevision - 1]] });
  });

  it('of all handlers are erased, among many streams, but no event with a similar name', async () => {
    for (const name of ['m', 'n', 'n-2', 'o']) await handler({ snapshots: { ...snapshots, name } }).load('a');
    const [snapshot] = (await kept()) as [{ version: number }];
    const others = [...Array.from({ length: 450 }, (_, n) => `snapshot:n:${n}`), 'snapshot:n:x:a', 'snapshot:n:ab'];
    await Promise.all(others.map((streamId) => other.append(streamId, [{ type: '$snapshot', data: snapshot }])));
    await other.append('snapshot:camera:a', [moved(1), { type: '$snapshot', data: { photo: 1 } }]);
    await other.append('snapshot:mixed:a', [moved(1), { type: '$snapshot', data: snapshot }, moved(2)]);
    await other.eraseStream('a', { reason: 'r' });
    const erased = await Array.fromAsync(other.readStream('$erasures'), (event) => event.json());
    expect(erased.slice(1, -1)).toMatchObject([
      { streamId: 'snapshot:m:a' },
      { streamId: 'snapshot:mixed:a', ranges: [[1, 1]] },
      ...['n-2', 'n', 'o'].map((name) => ({ streamId: `snapshot:${name}:a` })),
    ]);
    expect(await other.readStream('snapshot:mixed:a').toArray()).toHaveLength(3);
  });

  it.each([0, 1])('are not stored if an erasure comes before append %d of their first load', async (appends) => {
    if (appends === 1) client.nextAppends.push((send) => send());
    client.beforeAppend(() => other.eraseEvents('a', [1], { reason: 'r' }));
    await load();
    expect([(await kept()).filter(Boolean), warnings]).toEqual([[], []]);
    expect(await load()).toEqual([1, 0, 3]);
  });

  it('are erased for a user who may erase only their stream', async () => {
    const service = await startSecured();
    const admin = service.as();
    await admin.append('a', [1, 2, 3].map(moved));
    await admin.typed<Moved>().commandHandler(account, { snapshots }).load('a');
    const eraseWith = async (streams: string): Promise<boolean> => {
      await admin.access.setRole('eraser', [{ actions: ['erase'], streams }]);
      await admin.access.setUser('ann', { password: 'password1', roles: ['eraser'] });
      const ann = service.as({ username: 'ann', password: 'password1' });
      await Promise.allSettled([ann.eraseEvents('a', [1], { reason: 'r' })]);
      return (await admin.readStream(SNAPSHOTS).toArray()).every(({ data }) => data.length === 0);
    };
    expect([await eraseWith('b'), await eraseWith('a')]).toEqual([false, true]);
  });

  it('leave no erasure to wait for if they are off', async () => {
    await expect(other.untilErased(await handler({}).forget('a'))).resolves.toBeUndefined();
  });

  it('are not stored by a load that began before forget', async () => {
    client.beforeAppend(async () => {
      await other.eraseEvents('a', [1], { reason: 'r' });
      await handler({ snapshots }).forget('a');
    });
    await load();
    expect([await kept(), warnings]).toEqual([[undefined], []]);
  });

  describe('of a state with constants', () => {
    const OPEN = { name: 'open' };
    const SHUT = { name: 'shut' };
    const doors = <State>(initialState: () => State, evolve: (state: State) => State) =>
      client.typed<Moved>().commandHandler({ initialState, evolve, decide: () => [] }, { snapshots });

    it.each<[string, (door: object) => unknown, (state: unknown) => unknown]>([
      ['is', (door) => door, (state) => state],
      ['has', (door) => ({ none: undefined, all: [door] }), (state) => (state as { all: object[] }).all[0]],
    ])('give the plain fold if the state %s one', async (_, wrap, unwrap) => {
      const toggled = doors(
        () => wrap(OPEN),
        (state) => wrap(unwrap(state) === SHUT ? OPEN : unwrap(state) === OPEN ? SHUT : {}),
      );
      for (let events = 3; events < 12; events += 1) {
        expect(await toggled.load('a')).toStrictEqual(wrap(events % 2 === 0 ? OPEN : SHUT));
        await other.append('a', [moved(1)]);
      }
      expect(await kept()).toMatchObject([{ last: { revision: 7 } }]);
    });

    it('warn once of a constant of evolve, and do not search for it again', async () => {
      const shut = doors(
        () => OPEN,
        () => SHUT,
      );
      await shut.load('a');
      expect(await client.callsOf(() => shut.load('a'))).toEqual([`read ${SNAPSHOTS} -`, 'read a -']);
      expect([await kept(), warnings]).toEqual([
        [undefined],
        [expect.stringContaining('state: has a shared constant')],
      ]);
    });

    it('are used until the constant of the initial state is another', async () => {
      const loadFrom = (door: object) =>
        doors(
          () => ({ door }),
          (state) => state,
        ).load('a');
      await loadFrom(OPEN);
      expect(await client.callsOf(() => loadFrom({ ...OPEN }))).toContain('read a 2');
      expect(await loadFrom(SHUT)).toEqual({ door: SHUT });
      expect([await kept(), warnings]).toMatchObject([[{ state: { door: SHUT } }], []]);
    });
  });

  it('fail no command when they cannot be stored or read', async () => {
    const decider = {
      initialState: () => new Set<number>(),
      evolve: (all: Set<number>) => all.add(1),
      decide: () => [],
    };
    const sets = client.typed<Moved>().commandHandler(decider, { snapshots });
    for (const streamId of ['a', 'a']) await sets.handle(streamId, null);
    await other.append(SNAPSHOTS, [{ type: 'snapshot' }]);
    await other.deleteStream(SNAPSHOTS, { tombstone: true });
    expect(await load()).toEqual([1, 2, 3]);
    expect(warnings).toEqual([
      expect.stringContaining('cannot be stored: state: is an instance of Set'),
      expect.stringContaining('cannot be read'),
    ]);
  });
});

it('give the results of a plain list, among other writers, deletions, restarts and repeated ids', async () => {
  const step = fc.record({
    kind: fc.constantFrom('handle', 'handle', 'handle', 'handle', 'append', 'delete', 'restart'),
    process: fc.nat(1),
    amounts: fc.array(fc.integer({ min: -5, max: 5 }), { maxLength: 3 }),
    commandId: fc.constantFrom(null, 'c', 'd', 'e'),
  });
  const options = { cache: { streamsMax: 1 }, snapshots: { name: 'n', version: 1, every: 2 } };
  let streams = 0;
  const property = fc.property(fc.array(step, { minLength: 10, maxLength: 25 }), async (steps) => {
    const streamId = `s${(streams += 1)}`;
    const handlers = new Map<number, ReturnType<typeof handler>>();
    const [list, applied] = [[] as number[], new Set<string | null>()];
    for (const { kind, process, amounts, commandId } of steps) {
      if (kind === 'restart') handlers.delete(process);
      if (kind === 'append' && list.push(3) > 0) await other.append(streamId, [moved(3)]);
      if (kind === 'delete' && list.splice(0).length > 0)
        await other.deleteStream(streamId).then(() => applied.clear());
      if (kind !== 'handle') continue;
      const accounts = handlers.get(process) ?? handler(options);
      handlers.set(process, accounts);
      const result = await accounts.handle(streamId, amounts, { commandId }).catch((error: unknown) => error);
      const duplicate = commandId !== null && applied.has(commandId);
      if (!duplicate && sum([...list, ...amounts]) < 0) {
        expect(result).toBeInstanceOf(Overdrawn);
        continue;
      }
      if (!duplicate && amounts.length > 0 && list.push(...amounts) > 0) applied.add(commandId);
      expect(result).toMatchObject({ state: list, duplicate });
    }
  });
  await fc.assert(property, { numRuns: runs(25), endOnFailure: true });
  expect(warnings).toEqual([]);
});

it('untilErased fails unless all that keeps derived data is accepted', async () => {
  await other.append('a', [moved(1)]);
  expect(await client.untilErased(await other.eraseStream('a', { reason: 'r' }))).toMatchObject({ done: true });
  expect(warnings).toEqual([]);
  const remainders = remaindersOf({ projectionsToReset: ['sums'], deletedProjections: ['old'] }, []);
  const left = { done: true, members: [], remainders };
  client.cluster.erasure = () => Promise.resolve(left);
  await expect(client.untilErased(0)).rejects.toThrow(/"sums".*\n.*"old"/);
  await expect(client.untilErased(0, { accept: ['projection:sums'] })).rejects.toMatchObject({
    code: 'ERASURE_INCOMPLETE',
    position: 0,
    remainders: [{ name: 'output:old' }],
  });
  expect(await client.untilErased(0, { accept: ['projection:sums', 'output:old'] })).toEqual(left);
  expect(warnings).toEqual([]);
});

it.each([256, 257])('warns once if a decider gets copies of a constant with %d members', async (length) => {
  const constant = Object.fromEntries(Array.from({ length }, (_, n) => [`key${n}`, n]));
  let isCopy = false;
  const decide = (_: null, state: object): [] => {
    isCopy = state !== constant;
    return [];
  };
  const large = client
    .typed<Moved>()
    .commandHandler({ initialState: () => constant, evolve: (state) => state, decide });
  for (const streamId of ['a', 'b']) await large.handle(streamId, null);
  expect([isCopy, warnings]).toEqual(length > 256 ? [true, [expect.stringContaining('freeze')]] : [false, []]);
});
