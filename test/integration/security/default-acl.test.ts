// The default ACL: how set-up code for KurrentDB sets it, and what it allows through both APIs.
import { randomUUID } from 'node:crypto';
import { status as Code } from '@grpc/grpc-js';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { notServing } from '../../../src/domain/errors.ts';
import { limits } from '../../../src/domain/limits.ts';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import type { AppendReq_Options, ReadResp } from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { eventually } from '../../support/eventually.ts';
import { append, login, proposed, read, streamsClient } from '../../support/kurrent/raw-streams.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import type { SecuredService } from '../../support/security/secured-service.ts';
import { snapshotOf } from '../../support/security/snapshot-event.ts';

const EVENT = { type: 'Placed' };
const DENIED = { code: 'PERMISSION_DENIED' };
const CLOSED = { $r: [], $w: [], $d: [], $mr: [], $mw: [] };
const START = { $case: 'start', start: {} } as const;
const APPENDED = { result: { $case: 'success' } };

interface Write {
  readonly by?: string;
  readonly id?: string;
  readonly expected?: AppendReq_Options['expectedStreamRevision'];
}

interface Scene extends SecuredService {
  readonly admin: GraveyarClient;
  /** Ann is in the group `sales`, for which no role exists. Bob is in none. */
  readonly ann: GraveyarClient;
  readonly bob: GraveyarClient;
  /** Appends a document through KurrentDB's API. */
  readonly write: (stream: string, document: unknown, how?: Write) => Promise<unknown>;
  /** Reads through KurrentDB's API. Resolves to the data of the events, or to a status code. */
  readonly shown: (stream: string, user: string) => Promise<readonly string[] | number>;
}

/** `orders-1` and `orders-2` have one event each. Only administrators may read `orders-2`. */
async function scene(): Promise<Scene> {
  const service = await startSecured({ more: kurrentMethods });
  const { password } = ADMIN;
  const { signal } = new AbortController();
  await service.access.accounts.setUser({ name: 'ann', password, roles: ['sales'] }, null, signal);
  await service.access.accounts.setUser({ name: 'bob', password, roles: [] }, null, signal);
  const admin = service.as();
  await admin.append('orders-1', [{ ...EVENT, data: 1 }]);
  await admin.append('orders-2', [{ ...EVENT, data: 2 }]);
  await admin.setStreamMetadata('orders-2', { acl: { read: [] } });
  const client = streamsClient(service.address);
  const write: Scene['write'] = (stream, document, { by = 'admin', id = randomUUID(), expected } = {}) => {
    const expectedStreamRevision = expected ?? { $case: 'any', any: {} };
    const options = { streamIdentifier: { streamName: Buffer.from(stream) }, expectedStreamRevision };
    const metadata = { type: stream.startsWith('$$') ? '$metadata' : 'any', 'content-type': 'application/json' };
    const proposedMessage = proposed(id, { metadata, data: Buffer.from(JSON.stringify(document)) });
    const contents = [
      { $case: 'options', options },
      { $case: 'proposedMessage', proposedMessage },
    ] as const;
    return append(client, contents, login({ username: by, password }));
  };
  const shown: Scene['shown'] = async (name, username) => {
    const stream = { streamIdentifier: { streamName: Buffer.from(name) }, revisionOption: START };
    const streamOption =
      name === '$all' ? ({ $case: 'all', all: { allOption: START } } as const) : ({ $case: 'stream', stream } as const);
    const answers = await read(client, { streamOption, resolveLinks: true }, login({ username, password }));
    if ('code' in answers) return answers.code;
    const dataOf = (one: ReadResp['content']): string[] =>
      one?.$case === 'event' && one.event.event !== undefined ? [String(one.event.event.data)] : [];
    return answers.flatMap(dataOf);
  };
  const [ann, bob] = [service.as({ username: 'ann', password }), service.as({ username: 'bob', password })];
  return { ...service, admin, ann, bob, write, shown };
}

describe('$settings', () => {
  it('allows access beside the grants, where the ACL of a stream has no list', async () => {
    const { admin, ann, bob, write, shown } = await scene();
    expect(await shown('orders-1', 'ann')).toBe(Code.PERMISSION_DENIED);
    await write('$settings', { $userStreamAcl: { ...CLOSED, $r: 'sales', $w: ['ann'] } });
    expect(await shown('orders-1', 'ann')).toEqual(['1']);
    expect(await shown('orders-2', 'ann')).toBe(Code.PERMISSION_DENIED);
    expect(await shown('$$orders-1', 'ann')).toBe(Code.PERMISSION_DENIED);
    await ann.append('orders-2', [EVENT]);
    await expect(ann.deleteStream('orders-1')).rejects.toMatchObject(DENIED);
    await expect(bob.append('orders-1', [EVENT])).rejects.toMatchObject(DENIED);
    await admin.access.setUser('bob', { roles: ['writer'] });
    await bob.append('orders-1', [EVENT]);
  });

  it('opens what it leaves out, except erasure and streams that begin with $', async () => {
    const { bob, write, shown } = await scene();
    await write('$settings', { $userStreamAcl: CLOSED });
    await write('$settings', {});
    await bob.setStreamMetadata('orders-1', { maxCount: 5 });
    await expect(bob.eraseStream('orders-1', { reason: 'asked' })).rejects.toMatchObject(DENIED);
    await bob.deleteStream('orders-1');
    await expect(bob.append('$own', [EVENT])).rejects.toMatchObject(DENIED);
    expect(await shown('$settings', 'bob')).toBe(Code.PERMISSION_DENIED);
  });

  it('never opens the system streams, or the default ACL itself', async () => {
    const { bob, write, shown } = await scene();
    await write('$settings', { $systemStreamAcl: { $r: '$all', $w: '$all', $mw: '$all' } });
    await bob.append('$own', [EVENT]);
    expect(await shown('$users', 'bob')).toBe(Code.PERMISSION_DENIED);
    expect(await write('$settings', {}, { by: 'bob' })).toMatchObject({ code: Code.PERMISSION_DENIED });
    expect(await write('$$$all', {}, { by: 'bob' })).toMatchObject({ code: Code.PERMISSION_DENIED });
  });

  it('reads back, checks the expected version, and is not set again by a retry', async () => {
    const { write, shown } = await scene();
    const first = { id: randomUUID(), expected: { $case: 'noStream', noStream: {} } } as const;
    const closed = { $userStreamAcl: CLOSED };
    expect(await write('$settings', {}, first)).toMatchObject(APPENDED);
    await write('$settings', closed);
    expect(await write('$settings', {}, first)).toMatchObject(APPENDED);
    const conflict = await write('$settings', {}, { expected: first.expected });
    expect(conflict).toMatchObject({ result: { $case: 'wrongExpectedVersion' } });
    expect(await shown('$settings', 'admin')).toEqual(['{}', JSON.stringify(closed)]);
    expect(await shown('orders-1', 'bob')).toBe(Code.PERMISSION_DENIED);
  });

  it('grants nothing when it comes from our own API', async () => {
    const { admin, write, shown } = await scene();
    await admin.append('$settings', [{ type: '$settings', data: {} }]);
    await admin.setStreamMetadata('$all', { acl: { read: ['$all'] } });
    expect(await admin.access.defaultAcl()).toEqual([]);
    await write('$$$ce-other', {});
    expect(await shown('orders-1', 'bob')).toBe(Code.PERMISSION_DENIED);
    expect(await shown('$all', 'bob')).toBe(Code.PERMISSION_DENIED);
  });

  it.each([
    ['$settings', [], 'not a JSON object'],
    ['$settings', { $userStreamACL: CLOSED }, 'unknown member "$userStreamACL"'],
    ['$settings', { $userStreamAcl: { r: [] } }, 'unknown member "r"'],
    ['$settings', { $userStreamAcl: null }, '$userStreamAcl'],
    ['$settings', { $userStreamAcl: { $r: [1] } }, '$userStreamAcl.$r'],
    ['$settings', { $userStreamAcl: { $r: Array<string>(limits.aclNames + 1).fill('a') } }, '$userStreamAcl.$r'],
    ['$$$ce-orders', { $maxCount: 1 }, '$maxCount'],
  ])('refuses %s with %j', async (stream, document, cause) => {
    const { admin, write } = await scene();
    const details = expect.stringContaining(cause) as string;
    expect(await write(stream, document)).toMatchObject({ code: Code.INVALID_ARGUMENT, details });
    expect(await admin.access.defaultAcl()).toEqual([]);
  });

  it('is audited', async () => {
    const { admin, audit, write } = await scene();
    await write('$settings', {});
    await admin.access.setDefaultAcl('$all', '{}');
    await admin.access.removeDefaultAcl();
    expect(audit).toContainEqual(expect.objectContaining({ user: 'admin', target: 'default ACL $settings' }));
  });

  it('lets a condition count what the user may not read', async () => {
    const { ann, write } = await scene();
    await write('$settings', {});
    const unless = (type: string): Promise<unknown> =>
      ann.transaction([{ streamId: 'notes', events: [{ type: 'Noted' }] }], {
        condition: { query: { items: [{ types: [type], tags: [] }] }, afterPosition: null },
      });
    await unless('free');
    await expect(unless('any')).rejects.toMatchObject({ hidden: true });
    await expect(unless('Placed')).rejects.toMatchObject({ code: 'APPEND_CONDITION_FAILED', hidden: false });
  });
});

describe('the metadata of another stream that begins with $', () => {
  it('takes effect, and needs the right that $systemStreamAcl gives', async () => {
    const { admin, write, shown } = await scene();
    await admin.append('$bc-7', [{ ...EVENT, data: 1 }]);
    await admin.append('$bc-7', [{ ...EVENT, data: 2 }]);
    await write('$settings', { $systemStreamAcl: { $mw: 'ann' } });
    const metadata = { $maxCount: 1, $acl: { $r: 'bob' } };
    expect(await write('$$$bc-7', metadata, { by: 'bob' })).toMatchObject({ code: Code.PERMISSION_DENIED });
    expect(await write('$$$bc-7', metadata, { by: 'ann' })).toMatchObject(APPENDED);
    expect(await shown('$bc-7', 'bob')).toEqual(['2']);
    expect(await shown('$bc-7', 'ann')).toBe(Code.PERMISSION_DENIED);
  });

  it('is refused where its ACL would not decide', async () => {
    const { write } = await scene();
    const refusal = { code: Code.INVALID_ARGUMENT, details: expect.stringContaining('reserved') as string };
    for (const stream of ['$settings', '$users', '$$orders-1', '$idx-all', '$persistentsubscription-a::b-parked'])
      expect(await write(`$$${stream}`, {}), stream).toMatchObject(refusal);
  });
});

describe("an ACL from KurrentDB's API", () => {
  const SNAPSHOTS = 'snapshot:totals:orders-1';

  it('closes the snapshots of its stream at once', async () => {
    const { admin, write, shown } = await scene();
    await admin.append(SNAPSHOTS, [snapshotOf(1)]);
    await write('$settings', {});
    expect(await shown(SNAPSHOTS, 'bob')).toHaveLength(1);
    await write('$$orders-1', { $acl: { $r: 'sales' } });
    expect(await shown(SNAPSHOTS, 'bob')).toBe(Code.PERMISSION_DENIED);
    expect(await shown(SNAPSHOTS, 'ann')).toHaveLength(1);
  });

  it('holds for the snapshots when the copy of an earlier ACL is late', async () => {
    const { admin, pipeline, write, shown } = await scene();
    await admin.append(SNAPSHOTS, [snapshotOf(1)]);
    const plain = pipeline.append.bind(pipeline);
    pipeline.append = async (request, signal) => {
      if (request.streams[0]?.streamId === `$$${SNAPSHOTS}`) {
        pipeline.append = plain;
        await write('$$orders-1', { $acl: { $r: 'ann' } });
      }
      return plain(request, signal);
    };
    await write('$$orders-1', { $acl: { $r: 'bob' } });
    expect(await shown(SNAPSHOTS, 'bob')).toBe(Code.PERMISSION_DENIED);
    expect(await shown(SNAPSHOTS, 'ann')).toHaveLength(1);
  });

  it.each<[string, (on: Scene) => Promise<unknown>]>([
    ['that API', ({ write }) => write('$$orders-1', {})],
    ['the name of the default', ({ write }) => write('$$orders-1', { $acl: '$userStreamAcl' })],
    ['our own API', ({ admin }) => admin.setStreamMetadata('orders-1', { acl: {} })],
  ])('leaves the snapshots when it is removed through %s', async (_, remove) => {
    const on = await scene();
    await on.admin.append(SNAPSHOTS, [snapshotOf(1)]);
    await on.write('$$orders-1', { $acl: { $r: 'bob' } });
    expect(await on.shown(SNAPSHOTS, 'bob')).toHaveLength(1);
    await remove(on);
    expect(await on.shown(SNAPSHOTS, 'bob')).toBe(Code.PERMISSION_DENIED);
  });

  it('leaves the snapshots when a failed removal is repeated under another id', async () => {
    const { admin, pipeline, write, shown } = await scene();
    await admin.append(SNAPSHOTS, [snapshotOf(1)]);
    await write('$$orders-1', { $acl: { $r: 'bob' } });
    const listing = vi.spyOn(pipeline, 'listStreams').mockRejectedValueOnce(notServing('the leader has changed'));
    expect(await write('$$orders-1', {})).toMatchObject({ code: Code.UNAVAILABLE });
    listing.mockRestore();
    await write('$$orders-1', {});
    expect(await shown(SNAPSHOTS, 'bob')).toBe(Code.PERMISSION_DENIED);
  });

  it.each([
    ['never had one', [], {}],
    ['has lost its own', [{ $acl: { $r: 'bob' } }, {}], {}],
    ['keeps its own', [{ $acl: { $r: 'bob' } }], { $acl: { $r: 'bob' } }],
  ])('stays on the snapshots of a stream that %s, if it was set there', async (_, earlier, same) => {
    const { admin, write } = await scene();
    await admin.append(SNAPSHOTS, [snapshotOf(1)]);
    for (const document of earlier) await write('$$orders-1', document);
    const now = Date.now();
    await eventually('a later time', () => Date.now() > now + 1);
    await write(`$$${SNAPSHOTS}`, { $acl: { $r: 'ann' } });
    await write('$$orders-1', { ...same, $maxCount: 9 });
    expect((await admin.streamMetadata(SNAPSHOTS)).metadata).toEqual({ acl: { read: ['ann'] } });
  });
});

describe('a view', () => {
  it('shows only the events and link targets that the user may read', async () => {
    const { admin, write, shown } = await scene();
    await admin.append('links-1', [{ type: '$>', data: Buffer.from('0@orders-2') }]);
    await write('$settings', {});
    expect(await shown('$ce-orders', 'bob')).toEqual(['1']);
    expect(await shown('$et-Placed', 'bob')).toEqual(['1']);
    expect(await shown('$all', 'bob')).toBe(Code.PERMISSION_DENIED);
    await write('$$$all', { $acl: { $r: 'bob' } });
    expect(await shown('$all', 'bob')).toEqual(['1']);
    expect(await shown('$$$all', 'admin')).toEqual(['{"$acl":{"$r":"bob"}}']);
  });

  it('follows its own ACL, and then $systemStreamAcl', async () => {
    const { admin, write, shown } = await scene();
    const readers = async (): Promise<unknown> => [await shown('$ce-orders', 'ann'), await shown('$ce-orders', 'bob')];
    await write('$settings', { $systemStreamAcl: { $r: 'bob' } });
    await write('$$$ce-orders', { $acl: { $r: 'sales' } });
    expect(await readers()).toEqual([['1'], Code.PERMISSION_DENIED]);
    await write('$$$ce-orders', {});
    expect(await readers()).toEqual([Code.PERMISSION_DENIED, ['1']]);
    await admin.access.removeDefaultAcl({ view: '$ce-orders' });
    expect(await readers()).toEqual([['1'], ['1']]);
  });

  it('may have an ACL until the limit is reached', async () => {
    const { access, admin } = await scene();
    const { signal } = new AbortController();
    const set = (_: unknown, n: number): Promise<unknown> =>
      access.accounts.setDefaultAcl({ stream: `$ce-${n}`, document: Buffer.from('{}') }, null, signal);
    await Promise.all(Array.from({ length: limits.roles - 1 }, set));
    await admin.access.setDefaultAcl('$all', '{}');
    await admin.access.setDefaultAcl('$all', '{}');
    await expect(admin.access.setDefaultAcl('$et-a', '{}')).rejects.toThrow(`at most ${limits.roles}`);
  });
});

describe('a consumer group', () => {
  function consume(client: GraveyarClient, group: string): { streams: string[]; ended: Promise<void> } {
    const streams: string[] = [];
    const worker = client.consume(group, ({ streamId }) => streams.push(streamId));
    // It rejects with the reason for which the worker has ended.
    onTestFinished(() => worker.stop().catch(() => undefined));
    return { streams, ended: worker.finished };
  }

  it('serves whoever may read its stream, until the default ACL is removed', async () => {
    const { admin, ann, bob, write } = await scene();
    await admin.groups.create('one', { stream: 'orders-1' });
    await admin.groups.create('two', { stream: 'orders-2' });
    await write('$settings', { $userStreamAcl: { $r: 'sales' } });
    await expect(consume(bob, 'one').ended).rejects.toMatchObject(DENIED);
    await expect(consume(ann, 'two').ended).rejects.toMatchObject(DENIED);
    await expect(ann.groups.delete('one')).rejects.toMatchObject(DENIED);
    const { streams, ended } = consume(ann, 'one');
    await eventually('the event', () => streams.length === 1);
    await Promise.all([expect(ended).rejects.toMatchObject(DENIED), admin.access.removeDefaultAcl()]);
  });

  it.each<[string, Readonly<Record<string, object>>, boolean]>([
    ['orders-', { $settings: { $userStreamAcl: CLOSED } }, false],
    ['orders-', { $settings: { $userStreamAcl: { ...CLOSED, $r: 'bob' } } }, true],
    ['orders-', { $settings: { $userStreamAcl: CLOSED }, '$ce-orders': { $acl: { $r: 'bob' } } }, true],
    ['$bc-', { $settings: { $userStreamAcl: { ...CLOSED, $r: 'bob' } } }, false],
    ['orders', { $settings: { $userStreamAcl: CLOSED, $systemStreamAcl: { $r: 'bob' } } }, false],
    ['orders', { $settings: { $userStreamAcl: { ...CLOSED, $r: '$all' }, $systemStreamAcl: { $r: 'bob' } } }, true],
    ['orders', { $all: { $acl: { $r: 'bob' } } }, true],
  ])('of the prefix %s under %j is open to bob: %s', async (prefix, documents, isOpen) => {
    const { admin, bob } = await scene();
    await admin.groups.create('g', { filter: { kind: 'stream-prefix', prefix } });
    for (const [name, acl] of Object.entries(documents)) await admin.access.setDefaultAcl(name, JSON.stringify(acl));
    expect(await Array.fromAsync(bob.groups.list())).toHaveLength(isOpen ? 1 : 0);
  });

  it('of a view refuses a consumer at an event that it may not read', async () => {
    const { admin, ann, bob, write } = await scene();
    await admin.groups.create('links', { filter: { kind: 'stream-prefix', prefix: 'orders-' } });
    await write('$settings', {});
    await write('$$$ce-orders', { $acl: { $r: 'sales' } });
    await expect(bob.groups.get('links')).rejects.toMatchObject(DENIED);
    const { streams, ended } = consume(ann, 'links');
    await expect(ended).rejects.toThrow('hides one of them');
    expect(streams).not.toContain('orders-2');
  });
});
