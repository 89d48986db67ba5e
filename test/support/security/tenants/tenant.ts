/**
 * What a tenant has in a store.
 *
 * Invariant: each name and each content of a tenant has a marker, such as `south-cart1`. So a
 * search finds them in any answer, whatever its encoding.
 */
import { expect } from 'vitest';
import type { Credentials, GraveyarClient, NewGroup } from '../../../../src/client/index.ts';
import { SECRET } from '../../webhooks/verify.ts';
import { snapshotOf } from '../snapshot-event.ts';

export const PASSWORD = 'a made-up password';
/** A stream of south whose name has no marker, because north's own links and scripts repeat it. */
export const KNOWN_STREAM = 'known';
export const SCRIPT_BODY = 'when({ $any: (state, event) => ({ last: event.data }) })';

export interface Clients {
  readonly admin: GraveyarClient;
  readonly connect: (credentials: Credentials) => GraveyarClient;
}

export interface Tenant {
  readonly name: string;
  readonly token: { readonly id: string; readonly secret: string };
  /** The position of an erasure that a projection has to follow. */
  readonly erasure: number;
  readonly webhook: { readonly url: string; readonly secret: string };
}

/** Returns the tenant's markers in the text. */
export function markersIn(text: string, tenant: string): Set<string> {
  return new Set(text.match(new RegExp(`${tenant}-[a-z]+\\d`, 'g')));
}

/** The consumer groups by their stream and their own name, as KurrentDB's clients name them. */
export function groupsOf(name: string): readonly (readonly [string, string, NewGroup])[] {
  const category = { filter: { kind: 'stream-prefix', prefix: `${name}-` } } as const;
  const query = { items: [{ types: [`${name}-type1`], tags: [] }] };
  return [
    [`${name}-cart1`, `${name}-group1`, { stream: `${name}-cart1` }],
    [`$ce-${name}`, `${name}-group2`, category],
    [`$et-${name}-type1`, `${name}-group3`, { filter: { kind: 'query', query } }],
    ['$all', `${name}-group4`, { ...category, settings: { delayMillis: 3_600_000 } }],
    [`${name}-cart2`, `${name}-group5`, { stream: `${name}-cart2` }],
  ];
}

/** Gives the tenant these actions on all that is its own. */
export function grant(admin: GraveyarClient, name: string, actions: readonly string[]): Promise<void> {
  const patterns = [`${name}-*`, `snapshot:totals:${name}-*`, `$projections-${name}-*`];
  return admin.access.setRole(
    `${name}-role1`,
    patterns.map((streams) => ({ actions, streams })),
  );
}

/** Creates the tenant, and waits until its projection and its webhook have nothing left to do. */
export async function createTenant({ admin, connect }: Clients, name: string, receiverUrl: string): Promise<Tenant> {
  await admin.access.setUser(`${name}-user1`, { password: PASSWORD, roles: [`${name}-role1`] });
  const token = await admin.access.createToken(`${name}-user1`, { description: `${name}-token1` });
  const event = {
    type: `${name}-type1`,
    tags: [`${name}-tag1`, 'common'],
    data: { text: `${name}-data1` },
    metadata: { text: `${name}-metadata1` },
  };
  const { lastPosition } = await admin.append(`${name}-cart1`, [event]);
  for (const number of [1, 2, 3, 4]) await admin.append(`${name}-cart${number}`, [event]);
  await admin.setStreamMetadata(`${name}-cart1`, { custom: { text: `${name}-custom1` } });
  await admin.append(`snapshot:totals:${name}-cart1`, [snapshotOf(`${name}-state1`)]);
  await admin.deleteStream(`${name}-cart4`, { tombstone: true });

  for (const [stream, group, options] of groupsOf(name)) {
    const place = 'stream' in options ? 0 : lastPosition;
    const imported = { annotation: '', parked: [{ place, reason: `${name}-reason1`, parkedAt: 1 }] };
    // An import is the shortest way to a parked event, but allows no delay.
    if (options.settings !== undefined) await admin.groups.create(`${stream}::${group}`, options);
    else await admin.groups.importGroup(`${stream}::${group}`, { ...options, after: place }, imported);
  }
  const webhook = { url: `${receiverUrl}/${name}-url1`, secret: SECRET };
  const pushing = `${name}-cart2::${name}-group5`;
  // These jobs have their owner's rights. An administrator's projection would follow any link.
  const owner = connect({ token: token.secret });
  await owner.groups.setWebhook(pushing, webhook);
  await expect.poll(async () => (await admin.groups.get(pushing)).consumers, { timeout: 30_000 }).toHaveLength(1);

  await owner.serverProjections.create(`${name}-projection1`, `fromCategory('${name}').${SCRIPT_BODY}.outputState()`);
  await admin.serverProjections.state(`${name}-projection1`, { atLeast: 'end' });
  const erasure = await admin.eraseEvents(`${name}-cart3`, 'all', { reason: `${name}-reason2` });
  await admin.serverProjections.state(`${name}-projection1`, { atLeast: 'end' });
  return { name, token, erasure, webhook };
}

/** Returns all that the tenant has, without the figures that move when others append. */
export async function possessions(admin: GraveyarClient, { name }: Tenant): Promise<unknown> {
  const own = <T extends { readonly name: string }>(all: readonly T[]): T[] =>
    all.filter((one) => one.name.includes(name));
  const events = await Array.fromAsync(admin.readAll({ includeSystem: true }));
  const ownStream = new RegExp(`^(\\$\\$)?(snapshot:totals:|\\$projections-)?${name}-`);
  const groups = own(await Array.fromAsync(admin.groups.list())).map(async (group) => {
    const { source, settings, webhook, consumers, stall, redeliveries } = group;
    const parked = await Array.fromAsync(admin.groups.parked(group.name));
    return {
      name: group.name,
      source,
      settings,
      webhook,
      consumers,
      stall,
      redeliveries,
      parked,
      settledUntil: group.settledUntil,
    };
  });
  const projections = own(await admin.serverProjections.list()).map(async (projection) => {
    const { script, status, version, owner } = projection;
    const { state } = await admin.serverProjections.state(projection.name, { atLeast: 'end' });
    return { name: projection.name, script, status, version, owner, state };
  });
  return {
    events: events.filter(({ streamId }) => ownStream.test(streamId) || streamId === KNOWN_STREAM),
    groups: await Promise.all(groups),
    projections: await Promise.all(projections),
    users: own(await admin.access.users()),
    roles: own(await admin.access.roles()),
    tokens: (await admin.access.tokens()).filter(({ user }) => user.includes(name)),
    defaultAcl: await admin.access.defaultAcl(),
  };
}
