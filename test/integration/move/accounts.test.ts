// The take-over of users, default ACLs and persistent subscriptions, from a source in memory.
import { describe, expect, it, vi } from 'vitest';
import { MoveRecord } from '../../../src/tools/import-export/from-store/move-record.ts';
import type { TakeOverContext } from '../../../src/tools/import-export/from-store/take-over/context.ts';
import { takeOverSubscriptions } from '../../../src/tools/import-export/from-store/take-over/subscriptions.ts';
import { aclNamesOf, takeOverUsers } from '../../../src/tools/import-export/from-store/take-over/users.ts';
import type { GraveyarClient } from '../../../src/client/index.ts';
import type { SourceEvent } from '../../../src/tools/import-export/source/source-store.ts';
import { SubscriptionInfo } from '../../../src/wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import { Findings } from '../../../src/tools/import-export/from-store/findings.ts';
import { EMPTY_CHECKPOINT } from '../../../src/tools/import-export/from-store/move-checkpoint.ts';
import { AccessPlan } from '../../../src/tools/import-export/from-store/rights/access-plan.ts';
import { grantProjections } from '../../../src/tools/import-export/from-store/rights/projection-roles.ts';
import { kurrentPassword } from '../../support/security/kurrent-password.ts';
import { startSecured } from '../../support/security/secured-service.ts';

/** The events of each stream of the source, as their data and metadata. */
type Streams = Record<string, readonly (readonly [data: unknown, metadata?: object])[]>;
type Scene = TakeOverContext & { readonly warnings: string[] };

const bytesOf = (value: unknown): Buffer => Buffer.from(typeof value === 'string' ? value : JSON.stringify(value));

async function contextOf(
  client: GraveyarClient,
  streams: Streams,
  info: Partial<SubscriptionInfo> = {},
): Promise<Scene> {
  const eventsOf = (stream: string): SourceEvent[] =>
    (streams[stream] ?? []).map(([data, metadata = {}], revision) => ({
      id: '',
      type: '$authorization-policy-changed',
      contentType: 'application/json',
      data: bytesOf(data),
      metadata: bytesOf(metadata),
      tags: [],
      streamId: stream,
      revision,
      position: 0,
      sourcePosition: { commit: 0, prepare: 0 },
      createdAt: 1,
    }));
  const warnings: string[] = [];
  return {
    client,
    warnings,
    source: {
      async *read(stream, { backwards = false, from = Infinity, count } = {}) {
        const events = await Promise.resolve(eventsOf(stream));
        yield* (backwards ? events.slice(0, from + 1).reverse() : events).slice(0, count);
      },
      last: (stream) => Promise.resolve(eventsOf(stream).at(-1) ?? null),
      endOf: () => Promise.resolve({ state: 'found', last: null, lastRevision: 4 }),
      projectionStatus: () => Promise.resolve(null),
      subscription: () => Promise.resolve({ ...SubscriptionInfo.decode(Buffer.alloc(0)), status: 'Live', ...info }),
    },
    places: await MoveRecord.open(client),
    takesOver: true,
    dryRun: false,
    isInUse: false,
    tookOverAt: null,
    streams: (prefix) => Object.keys(streams).filter((name) => name.startsWith(prefix)),
    streamName: (name) => name,
    copyMetadata: () => Promise.resolve(),
    findings: new Findings(({ message, needsPerson }) => {
      if (needsPerson) warnings.push(message);
    }),
    progress: () => undefined,
  };
}

function user(groups: readonly string[], password = 'pw', disabled = false): Streams[string] {
  return [[{ ...kurrentPassword(password), groups, disabled }]];
}

describe('users', () => {
  it('get no role of ours by its name, and a dry run says the same without a write', async () => {
    const { as, pipeline } = await startSecured();
    const { access } = as();
    await access.setRole('keys', [{ actions: ['users'], streams: '*' }]);
    const context = await contextOf(as(), {
      '$user-admin': user([]),
      '$user-ann': user(['admin', 'imported-admin', 'keys', 'sales', 'a b']),
      '$user-boss': user(['$admins'], 'pw', true),
      '$user-gone': [],
      '$user-no name': user([]),
      '$user-ops': user(['$ops'], 'changeit'),
      '$user-reader': user([]),
    });
    const appends = vi.spyOn(pipeline, 'append');
    expect(await takeOverUsers({ ...context, takesOver: false })).toBe(6);
    await takeOverUsers({ ...context, dryRun: true });
    expect(appends).not.toHaveBeenCalled();
    const foretold = context.warnings.splice(0);
    expect(foretold.join()).toContain('User "no name" cannot be taken over');
    await takeOverUsers(context);
    expect(context.warnings).toEqual(foretold);
    const roles: unknown[] = [
      'imported-admin',
      'imported-imported-admin',
      'imported-keys',
      'sales',
      expect.stringMatching(/^imported-a_b-/u),
    ];
    expect(await access.users()).toMatchObject([
      { name: 'admin', roles: ['admin'] },
      { name: 'ann', roles },
      { name: 'boss', roles: ['admin'], disabled: true },
      { name: 'ops', roles: ['kurrentdb-ops'], disabled: true },
      { name: 'reader', roles: ['imported-reader'] },
    ]);
    expect((await access.roles()).at(-1)).toMatchObject({
      name: 'kurrentdb-ops',
      grants: [{ actions: ['cluster-read'] }],
    });
    await access.setRole('sales', []);
    const names = ['reader', '$ops', '$all', 'sales'].flatMap(await aclNamesOf(context));
    expect(names).toEqual(['imported-reader', 'kurrentdb-ops', '$all', 'sales']);
  });

  it('follow the source in a repeat, unless they were changed here or the store is in use', async () => {
    const client = (await startSecured()).as();
    await takeOverUsers(
      await contextOf(client, { '$user-ann': user([]), '$user-bob': user([]), '$user-cat': user([]) }),
    );
    await client.access.setUser('cat', { roles: ['monitor'] });
    const before = await client.access.users();
    const later = await contextOf(client, { '$user-ann': user(['x']), '$user-bob': [], '$user-cat': user(['x']) });
    await takeOverUsers({ ...later, isInUse: true });
    expect(await client.access.users()).toEqual(before);
    await takeOverUsers(later);
    expect((await client.access.users()).map(({ roles }) => roles)).toEqual([['admin'], ['x'], ['monitor']]);
  });

  it.each([
    [100, ['kurrentdb-projections']],
    [101, ['kurrentdb-projections', 'kurrentdb-projections-2']],
  ])('get enough roles for %i projections, if they have room', async (length, roles) => {
    const client = (await startSecured()).as();
    const names = Array.from({ length }, (_, at) => `p${at}`);
    const full = names.slice(0, 100);
    const context = await contextOf(client, { '$user-ann': user([]), '$user-bob': user(full) });
    const plan = new AccessPlan();
    await grantProjections(context, plan, names, new Set());
    await takeOverUsers(context, plan);
    expect(await client.access.users()).toMatchObject([{}, { roles }, { roles: full }]);
    const grants = (await client.access.roles()).flatMap((role) => (role.builtIn ? [] : role.grants));
    expect(grants).toEqual(names.map((streams) => ({ actions: ['projection-read'], streams })));
  });

  it('are reported as ignored without authentication', async () => {
    const context = await contextOf((await startSecured({}, { required: false })).as(), { '$user-ann': user([]) });
    await takeOverUsers(context);
    expect(context.warnings).toEqual([expect.stringContaining('--authentication')]);
  });

  it('get no entry for a view that the source has opened since the last run', async () => {
    const client = (await startSecured()).as();
    const entriesWith = async ($r: string): Promise<string[]> => {
      await takeOverUsers(await contextOf(client, { '$user-ann': user([]), '$$$ce-s': [[{ $acl: { $r } }]] }));
      return (await client.access.defaultAcl()).map(({ streams }) => streams);
    };
    expect(await entriesWith('ann')).toContain('$ce-s');
    expect(await entriesWith('$all')).not.toContain('$ce-s');
  });

  const policy = (streamAccessPolicyType: string): Streams => ({
    '$authorization-policy-settings': [[{ streamAccessPolicyType }]],
    $policies: [[{}]],
  });
  it.each<[string, Streams, reads: boolean[], warnings: number]>([
    ['no settings', {}, [true, true, true], 0],
    ['settings with single quotes', { $settings: [["{'$userStreamAcl':{'$r':'x',}}"]] }, [false, true, true], 0],
    ['invalid settings', { $settings: [['{"$userStreamAcl":']] }, [false, true, true], 1],
    ['deleted settings', { $settings: [] }, [false, true, true], 1],
    ['a closed category', { '$$$ce-s': [[{ $acl: { $r: 'x' }, $maxCount: 1 }]] }, [true, true, false], 1],
    ['stream policies', policy('streampolicy'), [false, false, true], 1],
    ['stream policies by configuration', { $policies: [[{}]] }, [false, false, true], 1],
    ['former stream policies', policy('acl'), [true, true, true], 0],
  ])('read no more than in a source with %s', async (_, streams, expected, warnings) => {
    const { as } = await startSecured();
    const client = as();
    const context = await contextOf(client, { '$user-ann': user([]), ...streams });
    for (const stream of ['s-1', 's-2']) await client.append(stream, [{ type: 't' }]);
    await client.setStreamMetadata('s-2', { acl: { read: (await aclNamesOf(context))('ann') } });
    await takeOverUsers(context);
    const ann = as({ username: 'ann', password: 'pw' });
    const reads = [
      ann.readStream('s-1'),
      ann.readStream('s-2'),
      ann.readAll({ filter: { kind: 'stream-prefix', prefix: 's-' } }),
    ];
    const outcomes = await Promise.allSettled(reads.map((read) => read.toArray()));
    expect(outcomes.map(({ status }) => status === 'fulfilled')).toEqual(expected);
    expect(context.warnings).toHaveLength(warnings);
  });
});

describe('a persistent subscription', () => {
  const ENTRY = { stream: 's-1', group: 'g', historyBufferSize: 500, maxRetryCount: 3 };
  const FILTERED = {
    stream: '$all',
    startPosition: 'C:0/P:0',
    filter: { context: 'streamid', type: 'prefix', data: 's-,t-' },
  };
  const AHEAD = { ...FILTERED, filter: { context: 'streamid', type: 'regex', data: '^(?!a)(?!\\$)(?=s).*' } };
  const PASSED = ['C:200/P:200', 'C:550/P:550'];

  /** Stream `s-1` has five links, at the source's positions 100 to 500. */
  async function moved(entries: readonly object[], streams: Streams, info = {}): Promise<Scene> {
    const client = (await startSecured()).as();
    const record = await MoveRecord.open(client);
    await record.begin();
    const positions = [100, 200, 300, 400, 500];
    const events = positions.map((at) => ({
      type: '$>',
      data: bytesOf(`${at}@x`),
      sourcePosition: { commit: at, prepare: at },
    }));
    await client.transaction([{ streamId: 's-1', events, firstRevision: 0 }], { sequence: true });
    await record.save({ checkpoint: EMPTY_CHECKPOINT, end: { commit: 600, prepare: 600 }, notes: [], links: [] });
    const $persistentSubscriptionConfig = [[{ entries: entries.map((entry) => ({ ...ENTRY, ...entry })) }]] as const;
    const links = positions.map((at) => ['', { $c: at, $p: at }] as const);
    const context = await contextOf(client, { $persistentSubscriptionConfig, '$ce-s': links, ...streams }, info);
    await takeOverSubscriptions({ ...context, dryRun: true });
    expect(await Array.fromAsync(client.groups.list())).toEqual([]);
    const foretold = context.warnings.splice(0);
    expect(await takeOverSubscriptions(context)).toBe(entries.length);
    expect(context.warnings).toEqual(foretold);
    return context;
  }

  it.each<[string, entry: object, checkpoints: string[], info: object, due: number, warnings: number]>([
    ['its checkpoint', {}, ['0', '2'], {}, 2, 0],
    ['a checkpoint at the end of its stream', {}, ['4'], {}, 0, 0],
    ['what waits, if its checkpoint is beyond the end', {}, ['5'], { readBufferCount: 1 }, 1, 0],
    ['its start, if it is behind such a checkpoint', { stream: '$ce-s' }, ['5'], { status: 'Behind' }, 5, 1],
    ['its start', { startPosition: '1' }, [], {}, 4, 0],
    ['its start in $all', { ...FILTERED, startPosition: 'C:300/P:300' }, [], {}, 3, 0],
    ['a link of a category', { stream: '$ce-s' }, ['3'], {}, 1, 0],
    ['what has come since the end', { startFrom: -1 }, [], { readBufferCount: 2 }, 2, 0],
    ['the beginning, if the end is unknown', { startFrom: -1 }, [], { status: 'Behind' }, 5, 1],
    ['the events that its checkpoint has passed', FILTERED, PASSED, { readBufferCount: 1 }, 1, 0],
    ['such events of a filter with look-aheads', AHEAD, PASSED, { readBufferCount: 1 }, 1, 0],
    ['an older checkpoint, if it is behind', FILTERED, PASSED, { status: 'Behind' }, 3, 1],
    ['an older checkpoint, if it retries', FILTERED, PASSED, { retryBufferCount: 1 }, 3, 2],
    ['a checkpoint beyond the import', FILTERED, ['C:900/P:900'], {}, 0, 0],
  ])('goes on from %s', async (...[, entry, checkpoints, info, due, warnings]) => {
    const name = `${{ ...ENTRY, ...entry }.stream}::g`;
    const streams = { [`$persistentsubscription-${name}-checkpoint`]: checkpoints.map((one) => [`"${one}"`] as const) };
    const context = await moved([entry], streams, info);
    const expected = { lagEvents: due, lagIsUpperBound: false, settings: { retriesMax: 3 } };
    await expect.poll(() => context.client.groups.get(name), { timeout: 20_000 }).toMatchObject(expected);
    expect(context.warnings).toHaveLength(warnings);
  });

  it.each([
    ['s-1', '200@x'],
    ['$ce-s', '1@s-1'],
  ])('of %s keeps each parked event once, unless it is due anyway', async (stream, link) => {
    const { client } = await moved([{ stream }], {
      [`$persistentsubscription-${stream}::g-checkpoint`]: [['"3"']],
      [`$persistentsubscription-${stream}::g-parked`]: [[link, { reason: 'why' }], [link], ['0@gone'], ['4@s-1']],
    });
    const parked = await Array.fromAsync(client.groups.parked(`${stream}::g`));
    expect(parked).toMatchObject([{ event: { revision: 1 }, reason: 'why' }, { event: null }]);
  });

  it('that cannot be expressed is named, and the others arrive', async () => {
    const odd = [{ stream: '$streams' }, { group: 'a::b' }, { namedConsumerStrategy: 'Own' }, { startPosition: '?' }];
    const { client, warnings } = await moved([...odd, { group: 'fine' }], {});
    expect(warnings).toHaveLength(odd.length);
    expect(await Array.fromAsync(client.groups.list())).toMatchObject([{ name: 's-1::fine' }]);
  });
});
