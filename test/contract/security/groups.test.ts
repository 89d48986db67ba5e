// Consumer groups as users with few rights see them: only those whose events they may all read.
import { describe, expect, it, onTestFinished } from 'vitest';
import { PermissionDeniedError } from '../../../src/client/index.ts';
import type { Grant, GraveyarClient, NewGroup } from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';
import { startSecured } from '../../support/security/secured-service.ts';
import type { SecuredService } from '../../support/security/secured-service.ts';

const EVENT = { type: 't' };

interface Scene extends Pick<SecuredService, 'groups' | 'pipeline'> {
  readonly admin: GraveyarClient;
  /** A client of a new user with these grants. */
  readonly user: (name: string, ...grants: readonly Grant[]) => Promise<GraveyarClient>;
}

async function scene(): Promise<Scene> {
  const { as, groups, pipeline } = await startSecured();
  const admin = as();
  return {
    groups,
    pipeline,
    admin,
    user: async (name, ...grants) => {
      await admin.access.setRole(name, grants);
      await admin.access.setUser(name, { password: 'password 1', roles: [name] });
      return as({ username: name, password: 'password 1' });
    },
  };
}

/** Consumes until it ends. `streams` has the streams of the events. */
function consume(client: GraveyarClient, group: string): { readonly streams: string[]; readonly ended: Promise<void> } {
  const streams: string[] = [];
  const worker = client.consume(group, ({ streamId }) => streams.push(streamId));
  // It rejects with the reason for which the worker has ended.
  onTestFinished(() => worker.stop().catch(() => undefined));
  return { streams, ended: worker.finished };
}

const OWN: Grant = { actions: ['read', 'group-admin'], streams: 'own-*' };

describe('a consumer group', () => {
  it('shows the next due time only to those who may read its event', async () => {
    const { admin, user } = await scene();
    const owner = await user('owner', OWN);
    const filter = { kind: 'stream-prefix', prefix: 'own-' } as const;
    await admin.groups.create('due', { filter, settings: { dueAt: { data: 'at' } } });
    await admin.append('own-1', [{ ...EVENT, data: { at: '2100-01-01T00:00Z' } }]);
    const seenBy = async ({ groups }: GraveyarClient) =>
      [await groups.get('due'), ...(await Array.fromAsync(groups.list()))].map((one) =>
        one.nextDueTime?.getUTCFullYear(),
      );
    expect(await seenBy(owner)).toEqual([2100, 2100]);
    await admin.setStreamMetadata('own-1', { acl: { read: ['admin'] } });
    expect(await seenBy(owner)).toEqual([undefined, undefined]);
    expect(await seenBy(admin)).toEqual([2100, 2100]);
  });

  it('can be managed by users who may read all its events', async () => {
    const { admin, user } = await scene();
    const owner = await user('owner', OWN);
    await owner.groups.create('stream', { stream: 'own-1' });
    await owner.groups.create('prefix', { filter: { kind: 'stream-prefix', prefix: 'own-1' } });
    await admin.groups.create('foreign', { stream: 'foreign' });
    await admin.groups.create('all');
    const foreign: readonly NewGroup[] = [
      { stream: 'foreign' },
      {},
      { filter: { kind: 'stream-prefix', prefix: 'own' } },
      { stream: '$users' },
    ];
    for (const source of foreign) {
      await expect(owner.groups.create('new', source)).rejects.toThrow(
        'needs the action "group-admin" on all events of consumer group "new"',
      );
    }
    for (const name of ['foreign', 'all']) {
      await expect(owner.groups.get(name)).rejects.toThrow(PermissionDeniedError);
      await expect(owner.groups.update(name, { retriesMax: 1 })).rejects.toThrow(PermissionDeniedError);
      await expect(owner.groups.delete(name)).rejects.toThrow(PermissionDeniedError);
      await expect(owner.groups.replay(name)).rejects.toThrow(PermissionDeniedError);
      await expect(owner.groups.parked(name).next()).rejects.toThrow(PermissionDeniedError);
      await expect(consume(owner, name).ended).rejects.toThrow(PermissionDeniedError);
    }
    const listed: string[] = [];
    for await (const { name } of owner.groups.list()) listed.push(name);
    expect(listed).toEqual(['prefix', 'stream']);
    await owner.groups.update('stream', { retriesMax: 1 });
    await owner.groups.delete('stream');
    await owner.groups.delete('stream');
  });

  it('delivers to users with group-consume and read, who cannot change it', async () => {
    const { admin, user } = await scene();
    await admin.groups.create('g', { stream: 's' });
    const consumer = await user('consumer', { actions: ['read', 'group-consume'], streams: 's' });
    await expect(consumer.groups.delete('g')).rejects.toThrow(`"group-admin" on a consumer group's streams`);
    const blind = await user('blind', { actions: ['group-consume'], streams: '*' });
    await expect(consume(blind, 'g').ended).rejects.toThrow('needs the action "read"');
    const { streams, ended } = consume(consumer, 'g');
    await admin.append('s', [EVENT]);
    await eventually('the event', () => streams.length === 1);
    await admin.access.setRole('consumer', [{ actions: ['group-consume'], streams: 's' }]);
    await expect(ended).rejects.toThrow('needs the action "read"');
    await eventually('the stall', async () => (await admin.groups.get('g')).stall?.reason === 'rights');
    expect((await admin.groups.get('g')).stall?.message).toContain('user "consumer"');
    consume(admin, 'g');
    await eventually('its end', async () => (await admin.groups.get('g')).stall === null);
  });

  it('shows the refusal of a user with half of the grants, but not that of a stranger', async () => {
    const { admin, user } = await scene();
    await admin.groups.create('g', { stream: 's' });
    await expect(consume(await user('stranger', OWN), 'g').ended).rejects.toThrow(PermissionDeniedError);
    expect((await admin.groups.get('g')).stall).toBeNull();
    const blind = await user('blind', { actions: ['group-consume'], streams: 's' });
    await expect(consume(blind, 'g').ended).rejects.toThrow(PermissionDeniedError);
    expect((await admin.groups.get('g')).stall?.reason).toBe('rights');
  });

  it('cannot be deleted by a stranger while it is being created', async () => {
    const { admin, user, groups, pipeline } = await scene();
    const stranger = await user('stranger', OWN);
    const [isCreating, isDeleting] = [Promise.withResolvers<null>(), Promise.withResolvers<null>()];
    const append = pipeline.append.bind(pipeline);
    pipeline.append = async (request, signal) => {
      isCreating.resolve(null);
      await isDeleting.promise;
      return append(request, signal);
    };
    const created = admin.groups.create('g', { stream: 's' });
    await isCreating.promise;
    const remove = groups.delete.bind(groups);
    groups.delete = (...given) => {
      isDeleting.resolve(null);
      return remove(...given);
    };
    await expect(stranger.groups.delete('g')).rejects.toThrow(PermissionDeniedError);
    await created;
    expect((await admin.groups.get('g')).name).toBe('g');
  });

  it('says when no grant would help', async () => {
    const { admin, user } = await scene();
    await admin.groups.create('system', { includeSystem: true });
    await admin.groups.create('acl', { stream: 's' });
    await admin.setStreamMetadata('s', { acl: { read: ['admin'] } });
    const consumer = await user('consumer', { actions: ['read', 'group-consume'], streams: '*' });
    await expect(consume(consumer, 'system').ended).rejects.toThrow('only administrators');
    await expect(consume(consumer, 'acl').ended).rejects.toThrow('ACL does not name this user');
  });

  it('delivers no event that an ACL hides from the consumer, but gives it to others', async () => {
    const { admin, user } = await scene();
    await admin.groups.create('g');
    await admin.setStreamMetadata('hidden', { acl: { read: ['admin'] } });
    const consumer = await user('consumer', { actions: ['read', 'group-consume'], streams: '*' });
    const { streams, ended } = consume(consumer, 'g');
    await admin.append('open', [EVENT]);
    await eventually('the event', () => streams.length === 1);
    await admin.append('hidden', [EVENT]);
    await expect(ended).rejects.toThrow('needs the action "read" on all events of consumer group "g"');
    expect(streams).toEqual(['open']);
    const { stall } = await admin.groups.get('g');
    expect([stall?.reason, stall?.message]).toEqual(['hidden-stream', expect.stringContaining('ACL hides')]);
    const others = consume(admin, 'g');
    await eventually('the hidden event', () => others.streams.includes('hidden'));
    expect((await admin.groups.get('g')).stall).toBeNull();
  });
});

describe('a consumer group that a user creates', () => {
  const ALL: Grant = { actions: ['read', 'group-admin'], streams: '*' };

  it('delivers what a later role lets the user read, also after a seek to a time', async () => {
    const { admin, user } = await scene();
    const ann = await user('ann', ALL);
    await admin.setStreamMetadata('invoices', { acl: { read: ['finance'] } });
    await admin.append('invoices', [EVENT]);
    await ann.groups.create('g', { settings: { strategy: 'single', inFlightMax: 1 } });
    await admin.append('open', [EVENT]);
    expect((await ann.groups.get('g')).lagEvents).toBe(1);
    const { streams } = consume(ann, 'g');
    await eventually('the open event', () => streams.length === 1);

    await admin.access.setRole('finance', []);
    const { roles = [] } = (await admin.access.users()).find(({ name }) => name === 'ann') ?? {};
    await admin.access.setUser('ann', { roles: [...roles, 'finance'] });
    await admin.append('invoices', [EVENT]);
    await eventually('the new invoice', () => streams.length === 2);
    expect(streams).toEqual(['open', 'invoices']);
    await ann.groups.seek('g', { after: new Date(1) });
    await eventually('the skipped invoice', () => streams.length === 5);
    expect(streams.slice(2)).toEqual(['invoices', 'open', 'invoices']);
  });

  it('leaves out the streams that ACLs hide from the user, and keeps delivering', async () => {
    const { admin, user } = await scene();
    const ann = await user('ann', ALL);
    const readers = { hidden: ['bob'], nobody: [], named: ['bob', 'ann'], everybody: ['$all'], operators: ['$ops'] };
    for (const [stream, read] of Object.entries(readers)) await admin.setStreamMetadata(stream, { acl: { read } });
    const appendAll = async (): Promise<void> => {
      for (const stream of [...Object.keys(readers), 'open']) await admin.append(stream, [EVENT]);
    };
    await appendAll();
    await ann.groups.create('g', { settings: { strategy: 'single', inFlightMax: 1 } });
    const { streams } = consume(ann, 'g');
    await eventually('the old events', () => streams.includes('open'));
    await appendAll();
    await eventually('the new events', () => streams.length >= 6);
    expect(streams).toEqual(['named', 'everybody', 'open', 'named', 'everybody', 'open']);
  });

  it('does not reveal whether a filter matches a hidden event', async () => {
    const { admin, user } = await scene();
    const ann = await user('ann', ALL);
    await admin.setStreamMetadata('layoff-bob', { acl: { read: ['admin'] } });
    await admin.append('layoff-bob', [EVENT]);
    for (const name of ['ann', 'bob'])
      await ann.groups.create(name, { filter: { kind: 'stream-prefix', prefix: `layoff-${name}` } });
    const [absent, hidden] = await Array.fromAsync(ann.groups.list());
    expect(hidden).toMatchObject({ name: 'bob', lagEvents: absent?.lagEvents, lagMillis: 0 });
    expect(absent?.lagMillis).toBe(0);
  });

  it('drops the waiting events of a stream that becomes hidden', async () => {
    const { admin, user } = await scene();
    const ann = await user('ann', ALL);
    await ann.groups.create('g', { settings: { strategy: 'single', inFlightMax: 1 } });
    for (const stream of ['first', 'later-hidden', 'last']) await admin.append(stream, [EVENT]);
    const streams: string[] = [];
    const worker = ann.consume('g', async ({ streamId }) => {
      if (streamId === 'first') await admin.setStreamMetadata('later-hidden', { acl: { read: ['admin'] } });
      streams.push(streamId);
    });
    onTestFinished(() => worker.stop());
    await eventually('the last event', () => streams.includes('last'));
    expect(streams).toEqual(['first', 'last']);
  });

  it('does not reveal through its start position when a hidden event was created', async () => {
    const { admin, user } = await scene();
    const ann = await user('ann', OWN);
    await admin.setStreamMetadata('own-hidden', { acl: { read: ['admin'] } });
    for (const stream of ['foreign', 'own-hidden']) await admin.append(stream, [EVENT]);
    const { firstPosition } = await admin.append('own-open', [EVENT]);
    await ann.groups.create('g', { filter: { kind: 'stream-prefix', prefix: 'own-' }, after: new Date(1) });
    expect((await ann.groups.get('g')).settledUntil).toBe(firstPosition - 1);
  });
});
