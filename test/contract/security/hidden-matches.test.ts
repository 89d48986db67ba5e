// Conditions that match events in a stream that an ACL hides from the caller.
import { describe, expect, it, vi } from 'vitest';
import { PermissionDeniedError } from '../../../src/client/index.ts';
import { loggerInto } from '../../support/cluster/local-servers.ts';
import { startSecured } from '../../support/security/secured-service.ts';
import { basic } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';

const ANN = { username: 'ann', password: 'password 1' };

/** The type `taken` is in two hidden streams. Ann has `match-hidden` on `streams`, if given. */
async function scene(streams?: string) {
  const lines: string[] = [];
  const counted = vi.fn();
  const service = await startSecured({}, { logger: loggerInto(lines), countIgnoredMatch: counted });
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
  const warnings = () => lines.filter((line) => line.startsWith('a condition ignored'));
  return { service, admin, ann, unless, warnings, counted, lines };
}

it('fail with the grant, and reveal neither the stream nor the position', async () => {
  const { admin, ann, unless, counted } = await scene('user-*');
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
  expect(counted).not.toHaveBeenCalled();
});

it('reveal no more over HTTP', async () => {
  const { port } = await webOfTest((await scene('*')).service);
  const appends = [{ streamId: 'user-3', events: [{ type: 'own' }] }];
  const body = JSON.stringify({ appends, condition: { query: { items: [{ types: ['taken'] }] } } });
  const url = `http://127.0.0.1:${port}/api/v1/transactions`;
  const response = await fetch(url, { method: 'POST', body, headers: basic(ANN) });
  expect(await response.json()).toMatchObject({ error: { details: { position: 0, hidden: true } } });
});

it('still name a visible match, and never see system streams', async () => {
  const { admin, unless, counted } = await scene('*');
  const { lastPosition: position } = await admin.append('user-4', [{ type: 'open' }]);
  await expect(unless('open')).rejects.toMatchObject({ position, hidden: false });
  await unless('open', position);
  await unless('$user', position);
  await unless('$user');
  expect(counted).not.toHaveBeenCalled();
});

it.each([undefined, 'other-*'])('pass with a grant on %s, and the operator is told', async (streams) => {
  const { unless, warnings, counted } = await scene(streams);
  await unless('free');
  expect(warnings()).toEqual([]);
  await unless('taken');
  expect(warnings()).toEqual([expect.stringMatching(/"user":"ann","stream":"user-1".*match-hidden/)]);
  expect(counted).toHaveBeenCalledOnce();
});

it.each([
  ['user-*', /an event that you may not read/],
  [undefined, /appended/],
])('count for a condition on every event only with a grant: %s', async (streams, outcome) => {
  const { ann } = await scene(streams);
  const read = ann.readAll({ reportPosition: true });
  expect(await read.toArray()).toEqual([]);
  const condition = { all: true, afterPosition: read.examinedPosition } as const;
  const append = ann.transaction([{ streamId: 'user-3', events: [{ type: 'own' }] }], { condition });
  expect(await append.then(() => 'appended', String)).toMatch(outcome);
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

  it('ignores a hidden match without a grant, and logs no value', async () => {
    const { outcome, warnings, ann, lines } = await fieldScene();
    expect(await outcome(SECRET)).toBe('appended');
    expect(warnings()).toEqual([expect.stringContaining('the action match-hidden-fields')]);
    const query = { items: [{ data: { key: 'email', value: SECRET } }] };
    expect(await ann.readAll({ filter: { kind: 'query', query } }).toArray()).toEqual([]);
    expect(lines.join()).not.toContain(SECRET);
  });

  it.each([[[]], [['match-hidden-fields on user-1*']]])(
    'is refused alike for any value where only match-hidden is granted: %j',
    async (more) => {
      const { outcome, unless } = await fieldScene('match-hidden on user-*', ...more);
      expect(await outcome(SECRET)).toMatch(/^PermissionDenied.*add the grant "match-hidden-fields on user-\*"/);
      expect(await outcome('free')).toBe(await outcome(SECRET));
      await expect(unless('taken')).rejects.toMatchObject({ hidden: true });
    },
  );

  it.each([[[]], [['match-hidden on user-*']]])('counts a hidden match with its own action: %j', async (more) => {
    const { outcome, lastPosition } = await fieldScene('match-hidden-fields on *', ...more);
    for (const after of [null, lastPosition])
      expect(await outcome(SECRET, after)).toMatch(/an event that you may not read/);
    expect(await outcome('free')).toBe('appended');
    expect(await outcome('ann', null, 'name'), 'a user in a system stream').toBe('appended');
  });
});
