// Conditions that match events in a stream that an ACL hides from the caller.
import { describe, expect, it } from 'vitest';
import { PermissionDeniedError } from '../../../src/client/index.ts';
import { loggerInto } from '../../support/cluster/local-servers.ts';
import { startSecured } from '../../support/security/secured-service.ts';
import { basic } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';

const ANN = { username: 'ann', password: 'password 1' };

/** The type `taken` is in two hidden streams. Ann has `match-hidden` on `streams`, if given. */
async function scene(streams?: string) {
  const lines: string[] = [];
  const service = await startSecured({}, { logger: loggerInto(lines) });
  const admin = service.as();
  await admin.access.setRole('unique', streams === undefined ? [] : [{ actions: ['match-hidden'], streams }]);
  await admin.access.setUser('ann', { password: ANN.password, roles: ['writer', 'unique'] });
  for (const streamId of ['user-1', 'user-2']) {
    await admin.append(streamId, [{ type: 'taken' }]);
    await admin.setStreamMetadata(streamId, { acl: { read: [] } });
  }
  const ann = service.as(ANN);
  const unless = (type: string, afterPosition: number | null = null) =>
    ann.transaction([{ streamId: 'user-3', events: [{ type: 'own' }] }], {
      condition: { query: { items: [{ types: [type], tags: [] }] }, afterPosition },
    });
  return { service, admin, ann, unless, lines };
}

it.each([undefined, 'other-*'])('fail with a grant on %s, and reveal neither stream nor position', async (streams) => {
  const { admin, ann, unless } = await scene(streams);
  const query = { items: [{ types: ['taken'], tags: [] }] };
  expect(await ann.readAll({ filter: { kind: 'query', query } }).toArray()).toEqual([]);
  await expect(ann.readStream('user-1').toArray()).rejects.toThrow(PermissionDeniedError);
  const message = 'the condition failed: an event that you may not read matches its query';
  const failure = { code: 'APPEND_CONDITION_FAILED', message, hidden: true, position: 0 };
  await expect(unless('taken')).rejects.toMatchObject(failure);

  // This event is among those that the leader checks in memory.
  const { lastPosition } = await admin.append('user-1', [{ type: 'taken' }]);
  await expect(unless('taken', lastPosition - 1)).rejects.toMatchObject(failure);
  // Ann cannot have seen these events, whatever she has read.
  await expect(unless('taken', lastPosition)).rejects.toMatchObject({ ...failure, afterPosition: lastPosition });
});

it('reveal no more over HTTP', async () => {
  const { port } = await webOfTest((await scene()).service);
  const appends = [{ streamId: 'user-3', events: [{ type: 'own' }] }];
  const body = JSON.stringify({ appends, condition: { query: { items: [{ types: ['taken'] }] } } });
  const url = `http://127.0.0.1:${port}/api/v1/transactions`;
  const response = await fetch(url, { method: 'POST', body, headers: basic(ANN) });
  expect(await response.json()).toMatchObject({ error: { details: { position: 0, hidden: true } } });
});

it('still name a visible match, and never see system streams', async () => {
  const { admin, unless } = await scene();
  const { lastPosition: position } = await admin.append('user-4', [{ type: 'open' }]);
  await expect(unless('open')).rejects.toMatchObject({ position, hidden: false });
  await unless('open', position);
  await unless('$user', position);
  await unless('$user');
});

it('are in the audit, with their stream', async () => {
  const { unless, lines } = await scene();
  const audited = () => lines.filter((line) => line.includes('which has failed a condition'));
  await unless('free');
  expect(audited()).toEqual([]);
  await expect(unless('taken')).rejects.toMatchObject({ hidden: true });
  expect(audited()).toEqual([expect.stringMatching(/"user":"ann".*user-1/)]);
});

it('fail a condition on every event only if they come after its position', async () => {
  const { admin, ann } = await scene();
  const attempt = async (between: () => Promise<unknown>): Promise<string> => {
    const read = ann.readAll({ reportPosition: true });
    await read.toArray();
    await between();
    const condition = { all: true, afterPosition: read.examinedPosition } as const;
    const append = ann.transaction([{ streamId: 'user-3', events: [{ type: 'own' }] }], { condition });
    return append.then(() => 'appended', String);
  };
  expect(await attempt(() => admin.append('user-1', [{ type: 'late' }]))).toMatch(/an event that you may not read/);
  expect(await attempt(() => Promise.resolve())).toBe('appended');
});

describe('a condition on a field', () => {
  const SECRET = 'secret@example.org';

  async function fieldScene(...grants: string[]) {
    const parts = await scene();
    await parts.admin.append('user-1', [{ type: 'registered', data: { email: SECRET } }]);
    const granted = grants.map((grant) => grant.split(' on '));
    await parts.admin.access.setRole(
      'unique',
      granted.map(([action = '', streams = '']) => ({ actions: [action], streams })),
    );
    const { lastPosition } = await parts.admin.append('other', [{ type: 'other' }]);
    const outcome = (value: string, afterPosition: number | null = null, key = 'email') =>
      parts.ann
        .transaction([{ streamId: 'user-3', events: [{ type: 'own' }] }], {
          condition: { query: { items: [{ data: { key, value } }] }, afterPosition },
        })
        .then(() => 'appended', String);
    return { ...parts, outcome, lastPosition };
  }

  it.each([[[]], [['match-hidden on *']]])('is refused alike for any value without its action: %j', async (grants) => {
    const { outcome, lines } = await fieldScene(...grants);
    expect(await outcome(SECRET)).toMatch(/^PermissionDenied.*"match-hidden-fields on \*"/);
    expect(await outcome('free')).toBe(await outcome(SECRET));
    expect(lines.join()).not.toContain(SECRET);
  });

  it('is refused before the store has an ACL', async () => {
    const service = await startSecured();
    await service.as().access.setUser('ann', { password: ANN.password, roles: ['writer'] });
    const condition = { query: { items: [{ data: { key: 'email', value: SECRET } }] } };
    const append = service.as(ANN).transaction([{ streamId: 'user-1', events: [{ type: 'own' }] }], { condition });
    await expect(append).rejects.toThrow('match-hidden-fields');
  });

  it('reveals no content outside its grant, where an item without fields still counts', async () => {
    const { outcome, admin, ann } = await fieldScene('match-hidden-fields on other-*');
    const { lastPosition } = await admin.append('user-1', [{ type: 'late' }]);
    for (const afterPosition of [null, lastPosition]) {
      expect(await outcome(SECRET, afterPosition)).toBe('appended');
      const mixed = (type: string) =>
        ann.transaction([{ streamId: 'user-3', events: [{ type: 'own' }] }], {
          condition: {
            query: { items: [{ data: { key: 'email', value: SECRET } }, { types: [type] }] },
            afterPosition,
          },
        });
      await mixed('free');
      await expect(mixed('late')).rejects.toMatchObject({ hidden: true });
    }
  });

  it.each([[[]], [['match-hidden on user-*']]])('counts a hidden match with its own action: %j', async (more) => {
    const { outcome, lastPosition } = await fieldScene('match-hidden-fields on *', ...more);
    for (const after of [null, lastPosition])
      expect(await outcome(SECRET, after)).toMatch(/an event that you may not read/);
    expect(await outcome('free')).toBe('appended');
    expect(await outcome('ann', null, 'name'), 'a user in a system stream').toBe('appended');
  });
});
