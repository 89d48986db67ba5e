// When users and declared objects are ready, and when they are stalled, in a real store.
import { expect, it } from 'vitest';
import type { StoredObject, Work } from '../../../operator/declared/objects/adapter.ts';
import { problemOf } from '../../../operator/declared/objects/probation.ts';
import { ADMIN } from '../../support/security/secured-service.ts';
import { SECRET } from '../../support/webhooks/verify.ts';
import { startReceiver } from '../../support/webhooks/webhook-scene.ts';
import { containing, counting, grants, GROUP, PROJECTION, SOON, start } from './objects-scene.ts';
import type { UsersScene } from './users-scene.ts';

const READY = { status: 'True', isStalled: false };
const WAITING = { status: 'False', isStalled: false };
const STALLED = { status: 'False', isStalled: true };

function signIn(scene: UsersScene, password = ''): Promise<unknown> {
  return scene.client({ username: 'k8s.billing.app', password }).serverProjections.list();
}

async function withReceiver() {
  const started = await start(GROUP);
  const receiver = await startReceiver();
  started.scene.put({ metadata: { namespace: 'billing', name: 'hook' }, data: { secret: btoa(SECRET) } });
  await started.admin.append('a', [{ type: 'first' }, { type: 'second' }]);
  const settings = { retriesMax: 0, firstRetryMillis: 1, longestRetryMillis: 1, acknowledgeMillis: 600_000 };
  const spec = { source: { streamPrefix: 'a' }, settings, webhook: { secretName: 'hook', url: receiver.url } };
  return { ...started, receiver, spec };
}

it('a script that fails at its first waiting event is not ready, whatever its predecessor handled', async () => {
  const { admin, apply, later } = await start(PROJECTION);
  const script = "fromStream('a').when({ $any() { for (let n = 0; n < 1e6; n++); throw 1 } })";
  for (const keepStates of [false, true]) {
    await admin.append('a', [{ type: 'sent' }]);
    expect(await apply({ script, keepStates })).toMatchObject({ status: 'False' });
    await expect.poll(later, SOON).toMatchObject({ ...STALLED, state: 'faulted' });
    await apply({ script: counting('a'), keepStates: true });
    await expect.poll(later, SOON).toMatchObject(READY);
    await apply({ script: counting('a'), stopped: true });
  }
});

it('a webhook is ready after its first accepted event, and must show that again after an edit', async () => {
  const { scene, apply, later, receiver, spec } = await withReceiver();
  receiver.answer = () => 503;
  expect(await apply(spec)).toMatchObject(WAITING);
  await expect.poll(later, SOON).toMatchObject({ ...WAITING, reason: 'ReceiverUnavailable' });
  receiver.answer = ({ events }) => (events[0]?.type === 'first' ? 204 : 'no answer');
  await expect.poll(later, SOON).toMatchObject({ ...READY, lag: 1 });
  receiver.answer = () => 'no answer';
  expect(await apply({ ...spec, webhook: { ...spec.webhook, url: `${receiver.url}/new` } })).toMatchObject(WAITING);
  await expect.poll(() => receiver.requests.at(-1)?.url, SOON).toContain('/new');
  await scene.restartOperator();
  expect(await later()).toMatchObject(WAITING);
});

it('a webhook whose events are all parked is not ready, although none waits', async () => {
  const { admin, apply, later, receiver, spec } = await withReceiver();
  receiver.answer = () => 400;
  expect(await apply(spec)).toMatchObject(WAITING);
  await expect.poll(() => admin.groups.get('thing'), SOON).toMatchObject({ lagEvents: 0, parked: 2 });
  expect(await later()).toMatchObject({ ...WAITING, message: containing('parked') });
  receiver.answer = () => 204;
  await admin.groups.replay('thing');
  await expect.poll(later, SOON).toMatchObject(READY);
});

it.each<[Partial<Work>, number, boolean]>([
  [{ handled: 6 }, 0, true],
  [{ position: 10 }, 59_999, false],
  [{ position: 10 }, 60_000, true],
  [{ position: 10 }, -60_000, true],
  [{ position: 10, isAtEvent: true }, 60_000, false],
  [{}, 60_000, false],
])('a catch-up that shows %j after %i ms is ready: %s', (change, now, isReady) => {
  const counts = { position: 9, handled: 5 };
  const found = { problem: null, progress: {}, work: { isIdle: false, ...counts, ...change } } as StoredObject;
  expect(problemOf(found, { since: 0, parked: 0, ...counts }, now) === null).toBe(isReady);
});

it('a missing grant stalls an object only if the deployment does not bring it', async () => {
  const { scene, apply, later } = await start(GROUP);
  scene.ask('billing', { grants: [] });
  expect(await apply({ source: { all: true } })).toMatchObject({ ...WAITING, reason: 'Failed' });
  expect(await later()).toMatchObject(STALLED);
  scene.ask('billing', { grants });
  expect(await later()).toMatchObject(READY);
});

it('a user is not refused by a policy that the cache has outdated', async () => {
  const { scene } = await start(GROUP);
  scene.ask('new', { grants });
  scene.put({ metadata: { namespace: 'shop', name: 'orders', generation: 1e6 } });
  await scene.reconcile();
  expect(scene.status('new')).not.toHaveProperty('conditions');
  scene.changeCluster({});
  await scene.reconcile();
  expect(scene.status('new')).toMatchObject({ ...STALLED, reason: 'NamespaceNotAllowed' });
});

it('a renamed user waits for the Secret of its predecessor', async () => {
  const { scene, later } = await start(GROUP);
  scene.declare('GraveyarUser', 'billing', 'thing', { grants, secretName: 'store' });
  expect(await later()).toMatchObject({ ...WAITING, reason: 'SecretTaken' });
});

it('a hibernated cluster reports mistakes, and gives a Secret that works once it is awake', async () => {
  const { scene, apply, later } = await start('GraveyarIndex');
  scene.changeCluster({ hibernate: true });
  scene.ask('billing', { grants, password: true });
  scene.ask('sales', { grants: [{ actions: ['erase'], streams: '*' }] });
  const spec = { field: { data: 'a' } };
  expect([await apply(spec), scene.status('billing')]).toMatchObject([READY, READY]);
  expect([await apply(spec, { name: 'forbidden' }), scene.status('sales')]).toMatchObject([STALLED, STALLED]);
  const secret = scene.secret('billing') ?? {};
  await expect(scene.application('billing').serverProjections.list()).rejects.toMatchObject({
    code: 'UNAUTHENTICATED',
  });
  scene.changeCluster({ hibernate: false });
  await later();
  expect(Object.keys(scene.secret('billing') ?? {})).toEqual(Object.keys(secret));
  expect(await signIn(scene, secret['password'])).toEqual([]);
  expect(await scene.application('billing').serverProjections.list()).toEqual([]);
});

it('nothing is ready during a promotion', async () => {
  const { scene, apply } = await start(GROUP);
  scene.changeCluster({ standby: { primaryDomain: 'primary.test', promote: 'PrimaryIsStoppedOrCutOff' } });
  expect(await apply({ source: { all: true } })).toMatchObject({ status: 'Unknown', message: containing('promoted') });
});

it('a refused sign-in is repeated within seconds', async () => {
  const { scene } = await start(GROUP);
  scene.setPassword('not applied yet');
  await scene.reconcile();
  expect(scene.status('billing')).toMatchObject({ status: 'Unknown', isStalled: false });
  scene.setPassword(ADMIN.password);
  await scene.reconcile(2);
  expect(scene.status('billing')).toMatchObject(READY);
});

it('a disabled user is reported, and stays disabled through edits', async () => {
  const { scene, admin } = await start(GROUP);
  await scene.reconcile();
  await admin.access.disableUser('k8s.billing.app');
  scene.ask('billing', { grants: [], password: true });
  for (const seconds of [0, 60]) {
    await scene.reconcile(seconds);
    expect(scene.status('billing')).toMatchObject({ ...STALLED, reason: 'UserDisabled' });
  }
  await admin.access.enableUser('k8s.billing.app');
  await scene.reconcile(60);
  expect(scene.status('billing')).toMatchObject(READY);
});

it('a restored Secret without an owner keeps its password', async () => {
  const { scene } = await start(GROUP);
  scene.ask('billing', { grants, password: true });
  await scene.reconcile();
  const [backup, { password }] = [scene.api.objects.get('billing/store'), scene.secret('billing') ?? {}];
  await scene.withdraw('billing');
  await scene.reconcile();
  scene.put({ ...backup, metadata: { ...backup?.metadata, ownerReferences: [] } });
  scene.ask('billing', { grants, password: true });
  for (const seconds of [0, 60]) await scene.reconcile(seconds);
  expect(await signIn(scene, password)).toEqual([]);
});
