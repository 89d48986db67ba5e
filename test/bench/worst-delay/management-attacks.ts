/**
 * Attacks with the calls that manage consumer groups, users and streams, or ask about the cluster.
 * The last ones remove the events of `fill.ts`, so they must run after all other attacks.
 */
import { atOnce, times } from './attack.ts';
import type { Attack, AttackTools } from './attack.ts';

const PARKED = 10_000;
const CONSUME_MILLIS = 5_000;
const LARGEST = { inFlightMax: 1000, bufferEvents: 10_000 };

async function consumeAll({ client, signal }: AttackTools): Promise<string> {
  const enough = AbortSignal.any([signal, AbortSignal.timeout(CONSUME_MILLIS)]);
  return atOnce(20, async (n) => {
    await client.groups.create(`consumed-${n}`, { settings: LARGEST });
    await client.consume(`consumed-${n}`, () => undefined, { concurrency: 500, signal: enough }).finished;
  });
}

async function parkAndReplay({ client }: AttackTools): Promise<string> {
  await client.groups.create('parking', { settings: { ...LARGEST, strategy: 'round-robin' } });
  const deliveries = client.deliveries('parking', { window: 1000 });
  for (let n = 0; n < PARKED; n++) (await deliveries.next())?.refuse({ action: 'park', reason: 'x'.repeat(1000) });
  await deliveries.close();
  await atOnce(8, () => Array.fromAsync(client.groups.parked('parking')));
  return `${await client.groups.replay('parking')} replayed`;
}

export const MANAGEMENT_ATTACKS: readonly Attack[] = [
  { call: 'Consume', what: '20 consumer groups over everything', run: consumeAll },
  { call: 'ListParked, ReplayParked', what: '10,000 parked events', run: parkAndReplay },
  {
    call: 'CreateGroup, UpdateGroup, GetGroup, ListGroups, DeleteGroup',
    what: '200 consumer groups at once',
    run: ({ client: { groups } }) =>
      atOnce(200, async (n) => {
        await groups.create(`worst-${n}`);
        await groups.update(`worst-${n}`, LARGEST);
        await groups.get(`worst-${n}`);
        await Array.fromAsync(groups.list());
        await groups.delete(`worst-${n}`);
      }),
  },
  {
    call: 'all of the service Access',
    what: '20 users at once, with password, token and 100 grants',
    run: ({ client: { access } }) =>
      atOnce(20, async (n) => {
        const grants = times(100, (grant) => ({ actions: ['read'], streams: `${'x'.repeat(1000)}${grant}` }));
        await access.setRole(`role-${n}`, grants);
        await access.setUser(`user-${n}`, { roles: [`role-${n}`], password: 'x'.repeat(1000) });
        const { id } = await access.createToken(`user-${n}`);
        await Promise.all([access.users(), access.roles(), access.tokens()]);
        await access.revokeToken(id);
        await access.removeUser(`user-${n}`);
        await access.removeRole(`role-${n}`);
      }),
  },
  {
    call: 'Status, ListMembers',
    what: '2,000 of each at once',
    run: ({ client: { cluster } }) => atOnce(2000, () => Promise.all([cluster.status(), cluster.members()])),
  },
  {
    call: 'SetStreamMetadata, GetStreamMetadata',
    what: '200 of 60 kB at once',
    run: ({ client }) =>
      atOnce(200, async (n) => {
        await client.setStreamMetadata(`fill-${n}`, { maxCount: 1400, custom: { numbers: times(30_000, () => 0) } });
        await client.streamMetadata(`fill-${n}`);
      }),
  },
  {
    call: 'EraseEvents, GetErasure',
    what: '50 of 250 ranges at once, until they are done',
    run: ({ client, signal }) =>
      atOnce(50, async (n) => {
        const revisions = times(250, (range) => 2 * range);
        await client.untilErased(await client.eraseEvents(`fill-${n}`, revisions, { reason: 'worst' }), { signal });
      }),
  },
  {
    call: 'EraseStream',
    what: '50 at once, until they are done',
    run: ({ client, signal }) =>
      atOnce(50, async (n) => {
        await client.untilErased(await client.eraseStream(`fill-${50 + n}`, { reason: 'worst' }), { signal });
      }),
  },
  {
    call: 'DeleteStream',
    what: '100 at once',
    run: ({ client }) => atOnce(100, (n) => client.deleteStream(`fill-${100 + n}`, { tombstone: true })),
  },
];
