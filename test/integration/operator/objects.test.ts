// What the operator does for declared consumer groups, projections and indexes in a real store.
import { describe, expect, it } from 'vitest';
import type { AccessRule } from '../../../operator/api/users/grants.ts';
import { OWNERSHIP_RECORDS_MAX } from '../../../operator/declared/objects/ownership.ts';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { ownershipRole } from '../../../src/security/ownership-records.ts';
import { SECRET } from '../../support/webhooks/verify.ts';
import { startReceiver } from '../../support/webhooks/webhook-scene.ts';
import { containing, counting, DELETED, grants, GROUP, PROJECTION, SOON, start } from './objects-scene.ts';

interface Subject {
  readonly kind: string;
  /** Another word needs a reset. */
  readonly spec: (word: string) => object;
  /** It needs a reset, and only the store finds it invalid. */
  readonly refused: object;
  readonly make: (client: GraveyarClient, word: string) => Promise<unknown>;
  readonly remove: (client: GraveyarClient) => Promise<unknown>;
  readonly show: (client: GraveyarClient) => Promise<unknown>;
}

describe.each<Subject>([
  {
    kind: GROUP,
    spec: (stream) => ({ source: { stream } }),
    refused: { source: { streamRegex: '(' } },
    make: ({ groups }, stream) => groups.create('thing', { stream }),
    remove: ({ groups }) => groups.delete('thing'),
    show: ({ groups }) => Array.fromAsync(groups.list()),
  },
  {
    kind: PROJECTION,
    spec: (stream) => ({ script: counting(stream) }),
    refused: { script: '(' },
    make: ({ serverProjections }, stream) => serverProjections.create('thing', counting(stream)),
    remove: async ({ serverProjections }) => {
      await serverProjections.delete('thing');
      await expect.poll(() => serverProjections.list(), SOON).toEqual([]);
    },
    show: ({ serverProjections }) => serverProjections.get('thing').catch(String),
  },
  {
    kind: 'GraveyarIndex',
    spec: (data) => ({ field: { data }, types: ['b', 'a'] }),
    refused: { field: { data: '$.pear' } },
    make: ({ indexes }, data) => indexes.create('thing', { data, types: ['a', 'b'] }),
    remove: ({ indexes }) => indexes.drop('thing'),
    show: ({ indexes }) => indexes.list(),
  },
])('a $kind', ({ kind, spec, refused, make, remove, show }) => {
  const stored = async (admin: GraveyarClient): Promise<unknown> =>
    /apple|pear/.exec(JSON.stringify(await show(admin)))?.[0];
  const doomed = { ...spec('apple'), deletionPolicy: 'Delete' };

  it('is saved once, and waits for consent to each reset', async () => {
    const { scene, admin, apply, later } = await start(kind);
    await apply(spec('apple'));
    await expect.poll(later, SOON).toMatchObject({ status: 'True', reason: 'Saved', lag: 0 });
    const { audited } = scene;
    await later();
    expect(scene.audited, 'only users, roles and tokens are listed').toBe(audited + 3);
    expect(await apply(spec('pear'))).toMatchObject({
      reason: 'ResetRequired',
      isStalled: true,
      message: containing('allowReset to 1'),
    });
    expect(await stored(admin)).toBe('apple');
    await apply({ ...spec('pear'), allowReset: 1 });
    expect(await apply({ ...spec('apple'), allowReset: 1 })).toMatchObject({ message: containing('allowReset to 2') });
    expect(await stored(admin)).toBe('pear');
  });

  it('survives a reset to a definition that the store refuses', async () => {
    const { admin, apply } = await start(kind);
    await apply(spec('apple'));
    expect(await apply({ ...refused, allowReset: 1 })).toMatchObject({ reason: 'Failed', isStalled: true });
    expect(await stored(admin)).toBe('apple');
  });

  it('is created again with a warning after somebody has deleted it', async () => {
    const { scene, admin, apply, later } = await start(kind);
    const warnings = (): unknown[] =>
      [...scene.api.objects.values()].filter((one) => 'reason' in one && one.reason === 'Recreated');
    await apply(spec('apple'));
    await remove(admin);
    expect(warnings()).toEqual([]);
    await later();
    expect(await stored(admin)).toBe('apple');
    await expect.poll(warnings, SOON).toMatchObject([{ type: 'Warning', message: containing('progress') }]);
  });

  it('neither takes over nor deletes what was made by hand, unless it adopts that', async () => {
    const { scene, admin, apply, later } = await start(kind);
    await make(admin, 'apple');
    expect(await apply(doomed)).toMatchObject({
      reason: 'NameTaken',
      isStalled: true,
      message: containing('spec.adopt'),
    });
    await apply(doomed, { metadata: DELETED });
    await scene.withdraw('billing', 'thing');
    expect(await apply({ ...spec('pear'), adopt: true })).toMatchObject({ reason: 'ResetRequired' });
    await apply({ ...doomed, adopt: true });
    await expect.poll(later, SOON).toMatchObject({ reason: 'Saved' });
    await remove(admin);
    await make(admin, 'pear');
    await apply(doomed, { metadata: DELETED });
    expect(await stored(admin)).toBe('pear');
  });

  it('is safe from other resources and namespaces, also after its resource is gone', async () => {
    const { scene, admin, apply, later } = await start(kind);
    await apply(spec('apple'));
    const rival = { ...spec('pear'), name: 'thing', adopt: true, allowReset: 9, deletionPolicy: 'Delete' };
    expect(await apply(rival, { name: 'twin' })).toMatchObject({ message: containing(`belongs to ${kind} thing`) });
    await scene.withdraw('billing', 'twin');
    await scene.withdraw('billing', 'thing');
    const renamed = await apply({ ...spec('apple'), name: 'thing' }, { name: 'twin' });
    expect(renamed).toMatchObject({ reason: 'NameTaken', message: containing(`left behind by ${kind} thing`) });
    await scene.withdraw('billing', 'twin');
    expect(await apply(rival, { namespace: 'sales' })).toMatchObject({ message: containing('another namespace') });
    await apply(rival, { namespace: 'sales', metadata: DELETED });
    expect(await stored(admin)).toBe('apple');
    await apply(spec('apple'));
    await expect.poll(later, SOON).toMatchObject({ reason: 'Saved' });
    await scene.withdraw('billing', 'thing');
    await remove(admin);
    await scene.reconcile();
    expect(JSON.stringify(await admin.access.roles())).not.toContain('k8s-claim');
  });

  it('passes to a waiting successor despite its policy, together with its used consent', async () => {
    const { scene, admin, apply, finalizers } = await start(kind);
    await apply({ ...doomed, allowReset: 1 });
    const successor = { name: 'thing', adopt: true, allowReset: 1 };
    const rename = (more: object): Promise<object> => apply({ ...successor, ...more }, { name: 'twin' });
    expect(await rename(spec('pear'))).toMatchObject({ reason: 'InProgress', isStalled: false });
    await apply(doomed, { metadata: DELETED });
    expect([await stored(admin), finalizers()]).toEqual(['apple', []]);
    await scene.withdraw('billing', 'thing');
    const refusal = { reason: 'ResetRequired', message: containing('allowReset to 2') };
    expect(await rename(spec('pear'))).toMatchObject(refusal);
    await expect.poll(() => rename({ ...spec('apple'), allowReset: 0 }), SOON).toMatchObject({ reason: 'Saved' });
    expect(await rename(spec('pear'))).toMatchObject(refusal);
  });

  it('returns to an earlier resource when renames are rolled back', async () => {
    const { scene, admin, apply } = await start(kind);
    const named = { ...doomed, name: 'thing' };
    const rename = async (from: string, to: string, adopt: boolean): Promise<void> => {
      const declare = (): Promise<object> => apply({ ...named, adopt }, { name: to });
      expect(await declare()).toMatchObject({ reason: 'InProgress', isStalled: false });
      await apply(named, { name: from, metadata: DELETED });
      expect(await stored(admin)).toBe('apple');
      await scene.withdraw('billing', from);
      await expect.poll(declare, SOON).toMatchObject({ reason: 'Saved' });
    };
    await apply(named);
    await rename('thing', 'second', true);
    await rename('second', 'third', true);
    expect(await apply(named, { name: 'stranger' })).toMatchObject({ reason: 'NameTaken' });
    await rename('third', 'thing', false);
  });

  it('passes to another namespace only by the cluster, and only once its resource is gone', async () => {
    const { scene, apply } = await start(kind);
    await apply(spec('apple'));
    const move = (): Promise<object> => apply(spec('apple'), { namespace: 'sales' });
    const rule = { namespaces: ['billing', 'sales'], grants, indexes: ['th*'] };
    const handTo = (heir: string): void =>
      scene.changeCluster({ access: [rule, { namespaces: [heir], grants: [], formerNamespaces: ['billing'] }] });
    handTo('other');
    expect(await move()).toMatchObject({ reason: 'NameTaken', message: containing('formerNamespaces') });
    handTo('sales');
    expect(await move()).toMatchObject({ reason: 'InProgress', message: containing('in billing') });
    for (const name of ['thing', 'app']) await scene.withdraw('billing', name);
    await expect.poll(move, SOON).toMatchObject({ reason: 'Saved' });
    handTo('other');
    expect(await move()).toMatchObject({ reason: 'Saved' });
  });

  it('is deleted by its policy without its user, once the cluster is awake', async () => {
    const { scene, admin, apply, later, finalizers } = await start(kind);
    await apply(doomed);
    await scene.withdraw('billing');
    scene.changeCluster({ hibernate: true });
    expect(await apply(doomed, { metadata: DELETED })).toMatchObject({
      reason: 'ClusterInactive',
      message: containing('Retain'),
    });
    expect([await stored(admin), finalizers()]).toEqual(['apple', ['graveyar.dev/delete-object']]);
    scene.changeCluster({ hibernate: false });
    await later();
    expect(finalizers()).toEqual([]);
    await expect.poll(() => stored(admin), SOON).toBeUndefined();
  });

  it('needs the consent of the cluster, and a user in its own namespace', async () => {
    const { scene, admin, apply } = await start(kind);
    await scene.withdraw('billing');
    expect(await apply(spec('apple'))).toMatchObject({ reason: 'UserNotReady', isStalled: false });
    scene.changeCluster({ access: [{ namespaces: ['sales'], grants: [], indexes: ['other'] }] });
    expect(await apply(spec('apple'), { namespace: 'sales' })).toMatchObject({ reason: 'NotAllowed', isStalled: true });
    expect(await stored(admin)).toBeUndefined();
  });

  if (kind === 'GraveyarIndex') return;
  it('has only the rights of its user, and a refused attempt claims nothing', async () => {
    const { scene, admin, apply, later } = await start(kind);
    scene.ask('billing', { grants: [] });
    expect(await apply(spec('apple'))).toMatchObject({ reason: 'Failed', message: containing('k8s.billing.app') });
    await make(admin, 'apple');
    scene.ask('billing', { grants });
    expect(await later()).toMatchObject({ reason: 'NameTaken' });
  });
});

it('an index of a name in quotes becomes ready', async () => {
  const { apply, later } = await start('GraveyarIndex');
  await apply({ field: { data: '"a[0]"' } });
  await expect.poll(later, SOON).toMatchObject({ reason: 'Saved' });
});

it('a consumer group shows its lag, and loses settings that were changed by hand', async () => {
  const { admin, apply, later } = await start(GROUP);
  await admin.append('a', [{ type: 'sent' }, { type: 'other' }]);
  const settings = { retriesMax: 3, strategy: 'single' };
  expect(await apply({ source: { query: [{ types: ['sent'] }] }, settings })).toMatchObject({
    state: 'no consumers',
    lag: 1,
    parked: 0,
  });
  await admin.groups.update('thing', { retriesMax: 4, inFlightMax: 5 });
  await later();
  expect((await admin.groups.get('thing')).settings).toMatchObject({ ...settings, inFlightMax: 100 });
});

it('a stopped consumer group says so, and stays stopped through a change', async () => {
  const { admin, apply } = await start(GROUP);
  const source = { stream: 'a' };
  await apply({ source });
  await admin.groups.stop('thing');
  expect(await apply({ source, settings: { retriesMax: 3 } })).toMatchObject({ state: 'stopped' });
  expect(await admin.groups.get('thing')).toMatchObject({ stopped: true, settings: { retriesMax: 3 } });
});

it('a consumer group can change its delay, but loses it only by a reset', async () => {
  const { admin, apply } = await start(GROUP);
  const source = { stream: 'a' };
  for (const delayMillis of [1000, 2 ** 33]) {
    expect(await apply({ source, settings: { delayMillis } })).toMatchObject({ reason: 'Saved' });
    expect((await admin.groups.get('thing')).settings).toMatchObject({ delayMillis });
  }
  expect(await apply({ source })).toMatchObject({ reason: 'ResetRequired' });
});

it('a consumer group changes its due times only by a reset', async () => {
  const { admin, apply } = await start(GROUP);
  const [source, dueAt] = [{ stream: 'a' }, { data: 'at', offsetMillis: 0 }];
  for (const retriesMax of [1, 2]) {
    expect(await apply({ source, settings: { dueAt, retriesMax } })).toMatchObject({ reason: 'Saved' });
    expect((await admin.groups.get('thing')).settings).toMatchObject({ dueAt: { data: 'at' }, retriesMax });
  }
  for (const settings of [{}, { dueAt: { data: 'other' } }])
    expect(await apply({ source, settings })).toMatchObject({ reason: 'ResetRequired' });
});

it('a webhook follows its Secret, and runs as its user', async () => {
  const { scene, admin, apply, later } = await start(GROUP);
  const { url } = await startReceiver();
  const source = { streamPrefix: 'a' };
  const withKeys = (keys: Record<string, string>): Promise<object> => {
    const data = Object.fromEntries(Object.entries(keys).map(([key, text]) => [key, btoa(text)]));
    scene.put({ metadata: { namespace: 'billing', name: 'hook' }, data });
    return later();
  };
  expect(await apply({ source, webhook: { secretName: 'hook' } })).toMatchObject({
    message: containing('billing/hook'),
    isStalled: false,
  });
  expect(await withKeys({ url })).toMatchObject({
    reason: 'Failed',
    message: containing('lacks the key secret'),
    isStalled: false,
  });
  expect(await withKeys({ url, secret: SECRET, headers: 'hidden' })).toMatchObject({
    message: containing('header 1 is not valid'),
    isStalled: false,
  });
  expect(await withKeys({ url, secret: SECRET })).toMatchObject({ reason: 'Saved' });
  await withKeys({ url, secret: SECRET, headers: 'X-Key: a:b\r\n' });
  await admin.groups.setWebhook('thing');
  await later();
  await admin.append('a', [{ type: 'sent' }]);
  const webhook = { owner: 'k8s.billing.app', headerNames: ['x-key'] };
  await expect.poll(() => admin.groups.get('thing'), SOON).toMatchObject({ lagEvents: 0, parked: 0, webhook });
  await apply({ source });
  expect((await admin.groups.get('thing')).webhook).toBeUndefined();
});

it('a webhook loses hidden settings that its own user has changed by hand', async () => {
  const { scene, admin, apply, later } = await start(GROUP);
  const { url, requests } = await startReceiver();
  scene.put({ metadata: { namespace: 'billing', name: 'hook' }, data: { secret: btoa(SECRET) } });
  await apply({ source: { stream: 'a' }, webhook: { secretName: 'hook', url: new URL('/declared', url).href } });
  await scene.application('billing').groups.setWebhook('thing', { url: new URL('/by-hand', url).href });
  await later();
  const { audited } = scene;
  await later();
  expect(scene.audited, 'it is saved only once').toBe(audited + 3);
  await admin.append('a', [{ type: 'sent' }]);
  await expect.poll(() => requests[0], SOON).toMatchObject({ url: '/declared' });
});

it('projections stop without their user, and go on with their states when it returns', async () => {
  const { scene, admin, apply, later } = await start(PROJECTION);
  const stateOf = (name: string) => async (): Promise<unknown> =>
    (await admin.serverProjections.state(name, { atLeast: 'end' })).state;
  await admin.append('a', [{ type: 'sent' }]);
  await apply({ script: counting('a', 10) });
  await scene.application('billing').serverProjections.create('by-hand', counting('a'));
  await expect.poll(stateOf('thing'), SOON).toEqual({ n: 10 });
  await apply({ script: counting('a'), keepStates: true });
  for (const name of ['thing', 'app']) await scene.withdraw('billing', name);
  const rival = await apply({ script: counting('a'), adopt: true }, { namespace: 'sales', name: 'by-hand' });
  expect(rival).toMatchObject({ reason: 'NameTaken' });
  await admin.append('a', [{ type: 'sent' }]);
  await expect
    .poll(() => admin.serverProjections.list(), SOON)
    .toMatchObject([{ status: 'blocked' }, { status: 'blocked' }]);
  scene.ask('billing', { grants });
  await apply({ script: counting('a') });
  await expect.poll(stateOf('thing'), SOON).toEqual({ n: 11 });
  await expect.poll(stateOf('by-hand'), SOON).toEqual({ n: 2 });
  expect(await apply({ script: counting('a'), stopped: true })).toMatchObject({ status: 'True', state: 'stopped' });
  await apply({ script: "fromStream('a').when({ $any() { throw 1 } })", allowReset: 1 });
  await expect.poll(later, SOON).toMatchObject({ status: 'False', reason: 'NotRunning', state: 'faulted' });
});

it('a reinstalled projection warns that it emits its events again', async () => {
  const { scene, admin, apply, later } = await start(PROJECTION);
  const all: AccessRule['grants'] = [...grants, { actions: ['append'], streams: 'out' }];
  scene.changeCluster({ access: [{ namespaces: ['billing', 'sales'], grants: all }] });
  scene.ask('billing', { grants: all });
  const script = "fromStream('a').when({ $any() { emit('out', 'copied', {}) } })";
  const spec = { script, emit: true, deletionPolicy: 'Delete' };
  await admin.append('a', [{ type: 'sent' }]);
  await apply(spec);
  await admin.serverProjections.state('thing', { atLeast: 'end' });
  expect(await later()).toMatchObject({ message: 'server projection "thing" is as declared' });
  await apply(spec, { metadata: DELETED });
  await scene.withdraw('billing', 'thing');
  await expect.poll(() => admin.serverProjections.list(), SOON).toEqual([]);
  await apply(spec);
  const message = containing('a second time');
  await expect.poll(later, SOON).toMatchObject({ status: 'True', message });
  const event: unknown = expect.objectContaining({ type: 'Warning', reason: 'StoreWarns', message });
  await expect.poll(() => [...scene.api.objects.values()], SOON).toContainEqual(event);
});

it('a deleted resource is not ready while the finalizer of somebody else holds it', async () => {
  const { scene, apply } = await start(GROUP);
  const spec = { source: { all: true } };
  await apply(spec);
  const metadata = { ...DELETED, finalizers: ['example.com/hold'] };
  scene.declare('GraveyarUser', 'billing', 'app', { grants }, metadata);
  const held = { status: 'False', reason: 'Released', message: containing('example.com/hold') };
  expect([await apply(spec, { metadata }), scene.status('billing')]).toMatchObject([held, held]);
});

it('the store of a standby gets no call', async () => {
  const { scene, apply } = await start(GROUP);
  scene.changeCluster({ standby: { primaryDomain: 'primary.test' } });
  const { audited } = scene;
  const inactive = { status: 'True', reason: 'ClusterInactive', message: containing('standby') };
  expect([await apply({ source: { all: true } }), scene.status('billing')]).toMatchObject([inactive, inactive]);
  expect(scene.audited).toBe(audited);
});

it('a standby lets a resource go, and leaves its object to the primary', async () => {
  const { scene, admin, apply, finalizers } = await start(GROUP);
  const spec = { source: { all: true }, deletionPolicy: 'Delete' };
  await apply(spec);
  scene.changeCluster({ standby: { primaryDomain: 'primary.test' } });
  await apply(spec, { metadata: DELETED });
  expect(finalizers()).toEqual([]);
  expect(await admin.groups.get('thing')).toMatchObject({ name: 'thing' });
});

it('a deletion waits for an uninstalled cluster only while its volume claims remain', async () => {
  const { scene, apply, later, finalizers } = await start(GROUP);
  const spec = { source: { all: true }, deletionPolicy: 'Delete' };
  await apply(spec);
  await scene.uninstall({ keepsClaims: true });
  expect(await apply(spec, { metadata: DELETED })).toMatchObject({ message: containing('The deletion waits') });
  expect(finalizers()).toHaveLength(1);
  await scene.uninstall({ keepsClaims: false });
  await later();
  expect(finalizers()).toEqual([]);
  const event: unknown = expect.objectContaining({ type: 'Warning', reason: 'NotDeleted' });
  await expect.poll(() => [...scene.api.objects.values()], SOON).toContainEqual(event);
});

it('an ownership record of 0.5.0 keeps its meaning', async () => {
  const { admin, apply } = await start(PROJECTION);
  await admin.serverProjections.create('thing', counting('a'));
  const saved = { basis: 'a1e38db9e7206077', inputs: '0000000000000000' };
  const record = { kind: PROJECTION, name: 'thing', namespace: 'billing', resource: 'thing', allowReset: 3, saved };
  await admin.access.setRole('k8s-claim.d93e82c65dbd8047725f1fdf842fe65b', [
    { actions: [], streams: JSON.stringify(record) },
  ]);
  expect(await apply({ script: counting('b') })).toMatchObject({ message: containing('allowReset to 4') });
});

it('objects leave half of the roles to users', async () => {
  const { admin, apply } = await start(GROUP);
  for (let n = 1; n < OWNERSHIP_RECORDS_MAX; n++) {
    const claim = { kind: 'Later', name: String(n), namespace: 'a', resource: 'a', allowReset: 0, saved: null };
    await admin.access.setRole(ownershipRole(claim), [{ actions: [], streams: JSON.stringify(claim) }]);
  }
  expect(await apply({ source: { all: true } })).toMatchObject({ reason: 'Saved' });
  expect(await apply({ source: { all: true } }, { name: 'more' })).toMatchObject({
    message: containing('at most 500'),
  });
});

it('a projection names its resource, but not while it is only retained', async () => {
  const { scene, admin, apply } = await start(PROJECTION);
  const declarers = async () => (await admin.serverProjections.list()).map((one) => one.declaredBy);
  await admin.serverProjections.create('by-hand', counting('apple'));
  await apply({ script: counting('apple') });
  await expect.poll(declarers, SOON).toEqual(['', 'billing/thing']);
  await scene.withdraw('billing', 'thing');
  await scene.reconcile();
  await expect.poll(declarers, SOON).toEqual(['', '']);
  await apply({ script: counting('apple') });
  await expect.poll(declarers, SOON).toEqual(['', 'billing/thing']);
});

it('a consumer group gains a type without a reset, but needs one to lose it', async () => {
  const { admin, apply } = await start(GROUP);
  const of = (...types: string[]) => ({ source: { query: [{ types }] } });
  await apply(of('a'));
  await admin.append('s', [{ type: 'b' }]);
  expect(await apply(of('a', 'b'))).toMatchObject({ status: 'True', lag: 1 });
  expect(await apply(of('b'))).toMatchObject({ reason: 'ResetRequired' });
});

it('a projection keeps a higher version than its resource has', async () => {
  const { admin, apply } = await start(PROJECTION);
  const at = (version: number) => ({ script: counting('a', version), version, keepStates: true });
  const stored = () => admin.serverProjections.get('thing');
  for (const version of [1, 3, 2]) await apply(at(version));
  expect(await stored()).toMatchObject({ script: counting('a', 3), deployedVersion: 3 });
  expect(await apply({ ...at(2), keepStates: false })).not.toMatchObject({ reason: 'ResetRequired' });
  expect(await apply({ ...at(4), version: 3 })).toMatchObject({
    status: 'False',
    message: containing('raise the version'),
  });
  expect(await apply({ ...at(4), keepStates: false })).toMatchObject({ reason: 'ResetRequired' });
  await apply({ ...at(4), keepStates: false, allowReset: 1 });
  expect(await stored()).toMatchObject({ script: counting('a', 4), deployedVersion: 4 });
});
