// Consumer groups that bring their place and their parked events from KurrentDB.
import { expect, it } from 'vitest';
import type { ImportedGroup } from '../../../src/wire/gen/graveyar/v1/consumer_groups.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';

const eventsOf = (length: number): { type: string }[] => Array.from({ length }, () => ({ type: 't' }));

function parkedAt(places: readonly (number | undefined)[]): ImportedGroup {
  return { annotation: '', parked: places.map((place) => ({ place, reason: 'why', parkedAt: 5_000 })) };
}

it('replays the parked events that exist, and is replaced only until it is used', async () => {
  const client = (await startSecured()).as();
  const { groups } = client;
  await client.append('s', eventsOf(1_003));
  const group = { stream: 's', after: 1_001 };
  await groups.importGroup('g', group, parkedAt([...eventsOf(1_001).keys()]));
  expect(await groups.get('g')).toMatchObject({ parked: 1_001, lagEvents: 1 });
  await groups.importGroup('g', group, parkedAt([undefined, 7, undefined]));
  const kept = { event: { revision: 7 }, reason: 'why', parkedAt: new Date(5) };
  expect(await Array.fromAsync(groups.parked('g'))).toMatchObject([{ event: null }, kept, { event: null }]);
  expect(await groups.replay('g')).toBe(3);
  expect(await groups.get('g')).toMatchObject({ parked: 0, lagEvents: 2, settledUntil: 6 });
  await expect(groups.importGroup('g', group, parkedAt([]))).rejects.toMatchObject({ code: 'GROUP_EXISTS' });
});

it('needs an administrator, and different parked events up to its start', async () => {
  const { as } = await startSecured();
  const { groups, access } = as();
  const group = { stream: 'future', after: 3 };
  await groups.importGroup('g', group, parkedAt([3]));
  for (const places of [[4], [3, 3]])
    await expect(groups.importGroup('g', group, parkedAt(places))).rejects.toThrow('below 4, each at most once');
  await access.setRole('groups', [{ actions: ['read', 'group-admin'], streams: '*' }]);
  await access.setUser('ann', { password: ADMIN.password, roles: ['groups'] });
  const byAnn = as({ ...ADMIN, username: 'ann' }).groups.importGroup('h', group, parkedAt([]));
  await expect(byAnn).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
});
