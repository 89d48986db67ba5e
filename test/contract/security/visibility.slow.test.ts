// What reads of all, subscriptions, listings and conditions show, and that they end in time.
import { describe, expect, it, vi } from 'vitest';
import { AppendConditionFailedError, PermissionDeniedError } from '../../../src/client/index.ts';
import type { GraveyarClient, RecordedEvent, SubscriptionMessage } from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';
import { startSecured } from '../../support/security/secured-service.ts';
import type { SecuredService } from '../../support/security/secured-service.ts';

const EVENT = { type: 't', tags: ['tag'] };

interface Scene extends SecuredService {
  readonly admin: GraveyarClient;
  /** May read and append to `own-*`. */
  readonly ann: GraveyarClient;
}

async function scene(): Promise<Scene> {
  const service = await startSecured();
  const admin = service.as();
  await admin.access.setRole('owner', [{ actions: ['read', 'append'], streams: 'own-*' }]);
  await admin.access.setUser('ann', { password: 'password 1', roles: ['owner'] });
  for (const streamId of ['own-1', 'foreign-1', 'own-2', 'foreign-2']) await admin.append(streamId, [EVENT]);
  return { ...service, admin, ann: service.as({ username: 'ann', password: 'password 1' }) };
}

async function streamsOf(events: AsyncIterable<RecordedEvent>): Promise<string[]> {
  const streamIds = [];
  for await (const { streamId } of events) streamIds.push(streamId);
  return streamIds;
}

async function listed(client: GraveyarClient, pageSize: number): Promise<string[]> {
  const streamIds = [];
  for await (const { streamId } of client.listStreams({ pageSize })) streamIds.push(streamId);
  return streamIds;
}

/** Collects the streams of a subscription, and how it ends. */
function follow(messages: AsyncIterable<SubscriptionMessage>): { streams: string[]; ended: Promise<unknown> } {
  const streams: string[] = [];
  const run = async (): Promise<unknown> => {
    try {
      for await (const message of messages) {
        if (message.kind === 'events') streams.push(...message.events.map(({ streamId }) => streamId));
      }
      return null;
    } catch (error) {
      return error;
    }
  };
  return { streams, ended: run() };
}

describe('what a caller may not read', () => {
  it('is in no read of all, in either direction, with a filter or with system streams', async () => {
    const { ann } = await scene();
    expect(await streamsOf(ann.readAll())).toEqual(['own-1', 'own-2']);
    expect(await streamsOf(ann.readAll({ direction: 'backwards', limit: 1 }))).toEqual(['own-2']);
    expect(await streamsOf(ann.readAll({ includeSystem: true }))).toEqual(['own-1', 'own-2']);
    const query = { items: [{ types: [], tags: ['tag'] }] };
    expect(await streamsOf(ann.readAll({ filter: { kind: 'query', query } }))).toEqual(['own-1', 'own-2']);
  });

  it('is in no listing, whatever the size of its pages', async () => {
    const { ann, admin } = await scene();
    for (const size of [1, 2, 3]) expect(await listed(ann, size)).toEqual(['own-1', 'own-2']);
    expect(await listed(admin, 3)).toEqual(['foreign-1', 'foreign-2', 'own-1', 'own-2']);
    expect(await ann.listStreamsPage({ pageSize: 2 })).toMatchObject({ nextPageToken: '' });
  });

  it('is not sent to subscriptions, neither existing events nor live ones', async () => {
    const { ann, admin } = await scene();
    const { streams } = follow(ann.subscribe({}).messages());
    await eventually('existing events', () => streams.length === 2);
    for (const streamId of ['foreign-1', 'own-3', 'foreign-3', 'own-1']) await admin.append(streamId, [EVENT]);
    await eventually('live events', () => streams.length === 4);
    expect(streams).toEqual(['own-1', 'own-2', 'own-3', 'own-1']);
  });

  it('cannot be found out with a condition', async () => {
    const { ann, admin } = await scene();
    const condition = { query: { items: [{ types: [], tags: ['other'] }] } };
    const parts = [{ streamId: 'own-1', events: [EVENT] }];
    await expect(ann.transaction(parts, { condition })).rejects.toThrow(PermissionDeniedError);
    await ann.transaction(parts);
    await admin.access.setUser('ann', { roles: ['writer'] });
    await ann.transaction(parts, { condition });
  });

  it('is checked for each of the transactions that share a call', async () => {
    const { ann, admin } = await scene();
    const parts = (...ids: string[]) => ids.map((streamId) => ({ streamId, events: [EVENT] }));
    const [, allowed, ...refused] = await Promise.allSettled([
      ann.append('own-3', [EVENT]),
      ann.transaction(parts('own-4', 'own-5')),
      ann.transaction(parts('own-6', 'foreign-3')),
      ann.transaction(parts('own-7'), { condition: { query: { items: [{ types: [], tags: ['other'] }] } } }),
      ann.transaction(parts('own-8'), { deletions: [{ streamId: 'foreign-1' }] }),
    ]);
    expect(allowed.status).toBe('fulfilled');
    for (const one of refused) expect((one as PromiseRejectedResult).reason).toBeInstanceOf(PermissionDeniedError);
    expect(await listed(admin, 10)).toEqual(['foreign-1', 'foreign-2', 'own-1', 'own-2', 'own-3', 'own-4', 'own-5']);
  });

  it('does not fail a condition if it is in a system stream', async () => {
    const { ann, admin } = await scene();
    await admin.access.setUser('ann', { roles: ['writer'] });
    const parts = [{ streamId: 'own-1', events: [{ type: 'own' }] }];
    const unless = (client: GraveyarClient, type: string): Promise<unknown> =>
      client.transaction(parts, { condition: { query: { items: [{ types: [type], tags: [] }] } } });
    const [user] = await admin.readStream('$users').toArray();
    await unless(ann, user?.type ?? '');
    await expect(unless(admin, user?.type ?? '')).rejects.toThrow(AppendConditionFailedError);
  });

  it('does not delay a condition that ignores it, for as long as such events are appended', async () => {
    const { ann, admin, pipeline } = await scene();
    await admin.access.setRole('own-fields', [{ actions: ['match-hidden-fields'], streams: 'own-*' }]);
    await admin.access.setUser('ann', { roles: ['writer', 'own-fields'] });
    await admin.setStreamMetadata('hidden', { acl: { read: [] } });
    const secret = { type: 'secret', data: { key: 'value' } };
    await admin.append('hidden', [secret]);
    const lookUp = pipeline.acls.of.bind(pipeline.acls);
    vi.spyOn(pipeline.acls, 'of').mockImplementation(async (streamId) => {
      // Each search of the store is overtaken by a newer match.
      if (streamId === 'hidden') await admin.append('hidden', [secret]);
      return lookUp(streamId);
    });
    const condition = { query: { items: [{ types: ['secret'], data: { key: 'key', value: 'value' } }] } };
    expect(await ann.transaction([{ streamId: 'own-1', events: [EVENT] }], { condition })).toBeDefined();
  });
});

describe("a stream's ACL", () => {
  it('decides instead of the grants, for reads, appends and subscriptions', async () => {
    const { ann, admin } = await scene();
    const { streams } = follow(ann.subscribe({}).messages());
    await eventually('existing events', () => streams.length === 2);
    await admin.setStreamMetadata('own-1', { acl: { read: ['bob'], write: ['bob'] } });
    await admin.setStreamMetadata('foreign-1', { acl: { read: ['owner'], write: ['ann'] } });
    await expect(ann.append('own-1', [EVENT])).rejects.toThrow(PermissionDeniedError);
    await ann.append('foreign-1', [EVENT]);
    expect(await streamsOf(ann.readAll())).toEqual(['foreign-1', 'own-2', 'foreign-1']);
    await admin.append('own-1', [EVENT]);
    await admin.append('own-2', [EVENT]);
    await eventually('live events', () => streams.length === 4);
    expect(streams).toEqual(['own-1', 'own-2', 'foreign-1', 'own-2']);
  });

  it.each([false, true])('still hides it after its deletion (tombstone: %j)', async (tombstone) => {
    const { ann, admin } = await scene();
    await admin.setStreamMetadata('own-1', { acl: { read: ['bob'] } });
    await admin.deleteStream('own-1', { tombstone });
    await expect(ann.readStream('own-1').toArray()).rejects.toThrow(PermissionDeniedError);
  });

  it('hides nothing from the action backup, which shows metadata, but no other system streams', async () => {
    const { ann, admin } = await scene();
    for (const streamId of ['own-1', 'foreign-1']) await admin.setStreamMetadata(streamId, { acl: { read: [] } });
    const all = (): Promise<string[]> => streamsOf(ann.readAll({ includeSystem: true }));
    await admin.access.setRole('owner', [{ actions: ['backup'], streams: 'own-*' }]);
    expect(await all()).toEqual(['own-1', 'own-2', '$$own-1']);
    await admin.access.setRole('owner', [{ actions: ['backup'], streams: '*' }]);
    expect(await all()).toEqual(['own-1', 'foreign-1', 'own-2', 'foreign-2', '$$own-1', '$$foreign-1']);
    await expect(ann.readStream('$$$audit').toArray()).rejects.toThrow(PermissionDeniedError);
  });

  it('keeps the order of a session when an append is refused while an earlier one waits', async () => {
    const { ann, admin, pipeline, audit } = await scene();
    await admin.setStreamMetadata('own-2', { maxCount: 5 });
    const slow = Promise.withResolvers<null>();
    const lookUp = vi.spyOn(pipeline.acls, 'of');
    lookUp.mockImplementation((streamId) => (streamId === 'own-1' ? slow.promise : Promise.resolve(null)));
    const session = ann.session();
    const first = session.append('own-1', [EVENT]);
    const refused = session.append('foreign-1', [EVENT]).catch(String);
    const last = session.append('own-2', [EVENT]);
    await eventually('the refusal', () => audit.some(({ outcome }) => outcome === 'denied'));
    slow.resolve(null);
    expect((await first).firstPosition).toBeLessThan((await last).firstPosition);
    await refused;
    await session.close();
  });

  it('keeps the order of the appends of a session while it is loaded', async () => {
    const { ann, admin } = await scene();
    await admin.setStreamMetadata('foreign-1', { acl: { write: ['ann'] } });
    await ann.append('own-1', [EVENT]);
    const session = ann.session();
    const results = await Promise.all(
      ['foreign-1', 'own-1', 'own-9', 'own-1'].map((streamId) => session.append(streamId, [EVENT])),
    );
    await session.close();
    const positions = results.map(({ firstPosition }) => firstPosition);
    expect(positions).toEqual(positions.toSorted((a, b) => a - b));
  });
});

describe('a grant that is taken back', () => {
  it('ends subscriptions to a stream and to all', async () => {
    const { ann, admin } = await scene();
    const one = follow(ann.subscribe({ stream: 'own-1' }).messages());
    const all = follow(ann.subscribe({}).messages());
    await eventually('existing events', () => one.streams.length === 1 && all.streams.length === 2);
    await admin.access.setUser('ann', { roles: [] });
    expect(await one.ended).toBeInstanceOf(PermissionDeniedError);
    expect(await all.ended).toBeInstanceOf(PermissionDeniedError);
  });
});

it('batch sizes do not reveal whether a query matches hidden events', async () => {
  const { admin, ann } = await scene();
  const session = admin.session();
  const secret = (n: number) => [{ type: 't', tags: ['secret'], data: 'x'.repeat(n % 200 === 0 ? 3_000_000 : 1) }];
  const appends = Array.from({ length: 600 }, (_, n) =>
    n % 50 < 3 ? session.append('foreign-1', secret(n)) : session.append('own-1', [{ type: 't', tags: ['public'] }]),
  );
  await Promise.all(appends);
  await session.close();
  for (const direction of ['forwards', 'backwards'] as const) {
    const sizes = async (guess: string): Promise<number[]> => {
      const query = { items: ['public', guess].map((tag) => ({ types: [], tags: [tag] })) };
      const batches = await Array.fromAsync(ann.readAll({ direction, filter: { kind: 'query', query } }).batches());
      return batches.map(({ length }) => length);
    };
    const wrong = await sizes('wrong');
    expect(wrong.length).toBeGreaterThan(1);
    expect(wrong.reduce((sum, size) => sum + size)).toBe(564);
    expect(await sizes('secret')).toEqual(wrong);
  }
});
