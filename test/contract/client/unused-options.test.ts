// Whatever a call of the SDK accepts takes effect. It refuses other keys before it sends anything.
import { afterAll, describe, expect, it } from 'vitest';
import { AppendConditionFailedError, GraveyarClient, memoryDatabase } from '../../../src/client/index.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';

/** A closed client fails with CLOSED as soon as a call tries to send something. */
const closed = new GraveyarClient('127.0.0.1:1');
closed.close();
const typed = closed.typed();
const decider = { initialState: () => 0, evolve: () => 0, decide: () => [] };
const model = { name: 'm', database: memoryDatabase(null), reset: String, handle: String };
const session = closed.session();
afterAll(() => session.close());

const EVENTS = [{ type: 't' }];
const query = { items: [{ types: ['t'] }] };
const stray = { stray: true };

/** The arguments before the options of each method. Null: the method has no options. */
type Methods = Record<string, readonly unknown[] | null>;
const each = (names: string, args: Methods[string]): Methods =>
  Object.fromEntries(names.split(' ').map((name) => [name, args]));
const SHARED: Methods = {
  append: ['s', EVENTS],
  transaction: [[{ streamId: 's', events: EVENTS }]],
  readStream: ['s'],
  readAll: [],
  subscribe: [{}],
  consume: ['g', String],
};
const OBJECTS: Record<string, [object, Methods]> = {
  client: [
    closed,
    {
      ...SHARED,
      ...each('typed session countEvents listEventTypes listStreams listStreamsPage', []),
      ...each('deliveries streamMetadata deleteStream eraseStream', ['s']),
      ...each('traceEvent close', null),
      typedBy: [{}],
      setStreamMetadata: ['s', {}],
      eraseEvents: ['s', 'all'],
      eraseMatching: [{ tag: 'a' }],
      untilErased: [null],
    },
  ],
  typed: [
    typed,
    {
      ...SHARED,
      ...each('encode decode', null),
      commandHandler: [decider],
      readModel: [],
      eraseEvents: ['s', 'all'],
      eraseMatching: [{ tag: 'a' }],
    },
  ],
  handler: [typed.commandHandler(decider), { ...each('load loadWithRevision forget', ['s']), handle: ['s', null] }],
  model: [typed.readModel(model), { ...each('run lag metrics', []), until: [0], rebuild: null }],
  session: [session, { append: ['s', EVENTS], ...each('ready close', null) }],
  groups: [
    closed.groups,
    {
      ...each('removeWebhook stop start delete deleteWithCheckpoint get parked parkedSummary', ['g']),
      ...each('create ensure setWebhook update', ['g', {}]),
      ...each('replay discard', ['g', { ids: [1] }]),
      importGroup: ['g', {}, {}],
      unpark: [true, 'g', { ids: [1] }],
      seek: ['g', { after: 'end' }],
      list: [],
    },
  ],
  indexes: [closed.indexes, { list: [], create: ['i', { data: 'a' }], drop: ['i'], switch: ['i', true] }],
  serverProjections: [
    closed.serverProjections,
    {
      ...each('start stop reset delete get state stateJson partitions', ['p']),
      ...each('create try', ['p', '']),
      update: ['p', {}],
      ensure: ['p', 'script'],
      replace: ['p', 'etag', {}],
      skip: ['p', 1],
      list: [],
    },
  ],
  access: [
    closed.access,
    {
      ...each('users roles removeDefaultAcl defaultAcl tokens', []),
      ...each('setUser disableUser enableUser removeUser removeRole createToken revokeToken', ['a']),
      ...each('changePassword setDefaultAcl', ['a', 'b']),
      ...each('listing importUser', null),
      setRole: ['r', []],
    },
  ],
  cluster: [
    closed.cluster,
    {
      ...each('status members clients rotateKey invite watch', []),
      ...each('erasure discard heal promote remove transferLeadership', [1]),
      bootstrap: ['c', 1],
      addLearner: ['a:1'],
      replace: [1, 2],
    },
  ],
};

/** Calls a method, and waits for its result, its first item, or the end of its worker. */
async function call(object: object, name: string, ...args: unknown[]): Promise<unknown> {
  const result = Reflect.apply(Reflect.get(object, name) as () => object, object, args) as object;
  if (Symbol.asyncIterator in result) return Array.fromAsync(result as AsyncIterable<unknown>);
  return 'finished' in result ? result.finished : result;
}

describe.each(Object.entries(OBJECTS))('the methods of %s', (_, [object, methods]) => {
  it('are all in this test', () => {
    const names = Object.getOwnPropertyNames(Object.getPrototypeOf(object)).filter((name) => name !== 'constructor');
    expect(Object.keys(methods).sort()).toEqual(names.sort());
  });

  it.each(Object.entries(methods).filter(([, args]) => args !== null))('%s refuses an option', async (name, args) => {
    const refusal = { code: 'INVALID_ARGUMENT', field: 'options.stray' };
    await expect(call(object, name, ...(args ?? []), stray)).rejects.toMatchObject(refusal);
  });
});

const part = { streamId: 's', events: EVENTS };
const byQuery = (item: object): object => ({ filter: { kind: 'query', query: { items: [{ tags: ['a'], ...item }] } } });

it.each<[string, object, string, ...unknown[]]>([
  ['options.dryRun', closed, 'eraseStream', 's', { reason: 'r', dryRun: true }],
  ['options.commandId', closed, 'append', 's', EVENTS, { commandId: 'c' }],
  ['options.expectedVersion', closed, 'transaction', [part], { expectedVersion: 0 }],
  ['options.condition', session, 'append', 's', EVENTS, { condition: { query } }],
  ['options.filter', closed, 'readStream', 's', { filter: { kind: 'type-prefix', prefix: 'a' } }],
  ['options.deadlineMillis', closed, 'subscribe', {}, { deadlineMillis: 1 }],
  ['options.window', closed, 'consume', 'g', String, { window: 1 }],
  ['options', closed, 'append', 's', EVENTS, new AbortController().signal],
  ['missedEvents', closed, 'append', 's', EVENTS, { condition: { query }, missedEvents: true }],
  ['condition', closed, 'append', 's', EVENTS, { condition: false }],
  ['condition.after', closed, 'append', 's', EVENTS, { condition: { query, after: 1 } }],
  ['condition.query.stray', closed, 'append', 's', EVENTS, { condition: { query: { ...query, ...stray } } }],
  ['parts[0].condition', closed, 'transaction', [{ ...part, condition: { query } }]],
  ['parts[0].erased', closed, 'transaction', [{ ...part, erased: true }]],
  ['parts[0].createdAt', closed, 'transaction', [{ ...part, createdAt: 0 }]],
  ['deletions[0].stray', closed, 'transaction', [], { deletions: [{ streamId: 's', ...stray }] }],
  ['deletionId', closed, 'deleteStream', 's', { deletionId: 'a', metadataEventId: 'b' }],
  ['filter.types', closed, 'readAll', { filter: { kind: 'stream-prefix', prefix: 'a', types: ['t'] } }],
  ['filter.prefix', closed, 'readAll', { filter: { kind: 'type-regex', pattern: 'a', prefix: 'b' } }],
  ['filter.prefix', closed, 'readAll', { filter: { kind: 'query', query, prefix: 'b' } }],
  ['filter.query.items[0].streamPrefix', closed.groups, 'create', 'g', byQuery({ streamPrefix: 'a' })],
  ['filter.query.items[0].data.email', closed, 'readAll', byQuery({ data: { email: 'a' } })],
  ['target.name', closed, 'subscribe', { name: 'mailer' }],
  ['includeRemovals', closed, 'subscribe', { stream: 's', includeRemovals: true }],
  ['change.stopped', closed.serverProjections, 'update', 'p', { stopped: true }],
  ['change.emitFrom', closed.serverProjections, 'replace', 'p', 'etag', { emitFrom: 1 }],
  ['grants[0].except', closed.access, 'setRole', 'r', [{ actions: ['read'], streams: '*', except: 'a' }]],
])('refuses %s (%#)', async (field, object, name, ...args) => {
  await expect(call(object, name, ...args)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', field });
});

it.each<[string, object]>([
  ['options.timeout', { timeout: 1 }],
  ['tls.rejectUnauthorized', { tls: { rejectUnauthorized: false } }],
  ['credentials.username', { credentials: { token: 't', username: 'ann' } }],
])('refuses %s of a client', (field, options) => {
  expect(() => new GraveyarClient('127.0.0.1:1', options)).toThrow(`${field}: is unknown`);
});

it('accepts an unknown key whose value is undefined, and the own keys of an event', async () => {
  const client = (await serviceOfTest()).client();
  const [event, options] = [
    { type: 't', label: 'own' },
    { deadlineMillis: 30_000, dryRun: undefined },
  ];
  await expect(client.append('s', [event], options)).resolves.toMatchObject({ lastRevision: 0 });
});

it('limits the wait for a listing and for metadata by silenceMillis', async () => {
  const client = (await serviceOfTest()).client();
  const late = { code: 'DEADLINE_EXCEEDED' };
  await expect(Array.fromAsync(client.listStreams({ silenceMillis: 0 }))).rejects.toMatchObject(late);
  await expect(client.streamMetadata('s', { silenceMillis: 0 })).rejects.toMatchObject(late);
  await expect(client.streamMetadata('s', { silenceMillis: 30_000 })).resolves.toMatchObject({ revision: null });
});

it('applies the condition of an append, beside its expected version and its ids', async () => {
  const client = (await serviceOfTest()).client();
  const events = [{ type: 't', id: crypto.randomUUID() }];
  const condition = { query };
  const first = await client.append('a', events, { condition, expectedVersion: 'no-stream' });
  expect(await client.append('a', events, { condition })).toEqual({ ...first, duplicate: true });
  await expect(client.typed().append('b', EVENTS, { condition })).rejects.toThrow(AppendConditionFailedError);
  const later = { condition: { query, afterPosition: first.lastPosition } };
  const wrong = { code: 'WRONG_EXPECTED_VERSION' };
  await expect(client.append('b', EVENTS, { ...later, expectedVersion: 0 })).rejects.toMatchObject(wrong);
  await expect(client.append('b', EVENTS, later)).resolves.toMatchObject({ firstRevision: 0, duplicate: false });
});
