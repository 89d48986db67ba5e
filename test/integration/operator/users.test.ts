// What the operator does for GraveyarUsers in a real store.
// test/acceptance/operator/users.api-server.test.ts has what needs an API server.
import { describe, expect, it } from 'vitest';
import { GRANTABLE_ACTIONS } from '../../../operator/api/users/grants.ts';
import type { AccessRule } from '../../../operator/api/users/grants.ts';
import { USER_NAME_MAX } from '../../../operator/api/users/user-definition.ts';
import { splitGrants } from '../../../operator/declared/allowed-grants.ts';
import type { GraveyarClient, GraveyarError } from '../../../src/client/index.ts';
import { ACTIONS } from '../../../src/domain/access/role.ts';
import { MINIMAL_CQL } from '../../support/operator/cluster-specs.ts';
import { newAuthority, UsersScene } from './users-scene.ts';
import { ADMIN } from '../../support/security/secured-service.ts';

const writes = (...patterns: string[]): AccessRule['grants'] =>
  patterns.map((streams) => ({ actions: ['read', 'append'], streams }));
const ACCESS = [{ namespaces: ['billing', 'team-*'], grants: writes('*') }];
const SPEC = { grants: writes('invoices-*'), tokenLifetimeSeconds: 1_000 };

/** `done`, or the code of the error. */
function append(client: GraveyarClient, stream = 'invoices-1'): Promise<string> {
  return client.append(stream, [{ type: 'sent' }]).then(
    () => 'done',
    (error: unknown) => (error as GraveyarError).code,
  );
}

async function withUser(spec = {}): Promise<UsersScene> {
  const scene = await UsersScene.start({ access: ACCESS, ...spec });
  scene.ask('billing', SPEC);
  await scene.reconcile();
  return scene;
}

async function names(scene: UsersScene): Promise<string[]> {
  const { access } = scene.client();
  const all = [...(await access.users()), ...(await access.roles()).filter(({ builtIn }) => !builtIn)];
  return all.map(({ name }) => name);
}

describe('a GraveyarUser', () => {
  it.each([
    ['volumes', { size: '1Gi' }],
    ['a database', { cql: MINIMAL_CQL }],
  ])('of a cluster over %s gets its grants, and no more', async (_, storage) => {
    const scene = await withUser({ storage });
    expect(scene.status('billing')).toMatchObject({ status: 'True', user: 'k8s.billing.app', secretName: 'store' });
    expect(Object.keys(scene.secret('billing') ?? {})).toEqual(['address', 'ca.crt', 'token']);
    expect(scene.secret('billing')).toMatchObject({ address: 'orders-rw.shop.svc:4000' });
    expect(await append(scene.application('billing'))).toBe('done');
    expect(await append(scene.application('billing'), 'orders-1')).toBe('PERMISSION_DENIED');
  });

  it('has the usual labels on its Secret, but not the one that gives a Secret to a cluster', async () => {
    const scene = await withUser();
    const inheritedMetadata = { labels: { team: 'shop' }, annotations: { contact: 'ops' } };
    scene.changeCluster({ inheritedMetadata });
    await scene.reconcile();
    const { metadata } = scene.api.objects.get('billing/store') ?? {};
    expect(metadata).toMatchObject(inheritedMetadata);
    expect(metadata?.labels).toEqual({
      ...inheritedMetadata.labels,
      'app.kubernetes.io/name': 'graveyar-db',
      'app.kubernetes.io/instance': 'orders',
      'app.kubernetes.io/managed-by': 'graveyar-db-operator',
      'app.kubernetes.io/component': 'database',
      'app.kubernetes.io/version': '1',
      'graveyar.dev/user': 'app',
    });
  });

  it('can have every action but those that make an administrator, under the longest names', async () => {
    expect(ACTIONS.filter((action) => !GRANTABLE_ACTIONS.some((one) => one === action))).toEqual([
      'cluster-admin',
      'users',
    ]);
    const { access } = (await UsersScene.start({})).client();
    const longest = `k8s-role.${'n'.repeat(63)}.${'a'.repeat(USER_NAME_MAX)}`;
    await access.setRole(longest, [{ actions: GRANTABLE_ACTIONS, streams: '*' }]);
    await expect(access.setRole(`${longest}a`, [])).rejects.toThrow('is not a valid name');
  });

  it('causes no call to the store between syncs, and no write while nothing changes', async () => {
    const scene = await withUser();
    const [audited, secret] = [scene.audited, scene.secret('billing')];
    scene.api.calls.length = 0;
    await scene.reconcile(30);
    expect(scene.audited).toBe(audited);
    await scene.reconcile(31);
    expect(scene.audited).toBe(audited + 3);
    // In the background, the caches keep trying to list the kinds whose definitions are missing.
    const calls = scene.api.calls.filter((call) => call !== 'list');
    expect([new Set(calls), scene.secret('billing')]).toEqual([new Set(['get']), secret]);
  });

  it('gets a new token at half of the lifetime, while the old one lasts', async () => {
    const scene = await withUser();
    const [old, { token }] = [scene.application('billing'), scene.secret('billing') ?? {}];
    await scene.reconcile(470);
    expect(scene.secret('billing')).toMatchObject({ token });
    await scene.reconcile(30);
    expect(scene.secret('billing')).not.toMatchObject({ token });
    await scene.reconcile(400);
    expect(await append(old)).toBe('done');
    await scene.reconcile(100);
    expect([await append(old), await append(scene.application('billing'))]).toEqual(['UNAUTHENTICATED', 'done']);
  });

  it('gets a new token when the lifetime changes, and a new authority at once', async () => {
    const scene = await withUser();
    const old = scene.application('billing');
    scene.ask('billing', { ...SPEC, tokenLifetimeSeconds: 300 });
    await scene.reconcile();
    expect(await scene.client().access.tokens()).toHaveLength(2);
    expect(await append(old)).toBe('done');
    const { certificate } = newAuthority();
    scene.trust(certificate);
    await scene.reconcile();
    expect(scene.secret('billing')?.['ca.crt']).toContain(certificate.trim());
  });

  it.each(['deleted', 'edited'])('loses its token when the Secret is %s', async (how) => {
    const scene = await withUser();
    const old = scene.application('billing');
    if (how === 'deleted') scene.api.objects.delete('billing/store');
    else scene.put({ ...scene.api.objects.get('billing/store'), data: { token: btoa('mine') } });
    await scene.reconcile();
    expect([await append(old), await append(scene.application('billing'))]).toEqual(['UNAUTHENTICATED', 'done']);
  });

  it('loses the token of a deleted Secret although the store refuses its grants', async () => {
    const scene = await withUser();
    const old = scene.application('billing');
    scene.ask('billing', { grants: writes('$users') });
    await scene.reconcile();
    scene.api.objects.delete('billing/store');
    await scene.reconcile();
    expect([await append(old), await append(scene.application('billing'))]).toEqual(['UNAUTHENTICATED', 'done']);
    expect(scene.status('billing')).toMatchObject({ reason: 'Failed' });
  });

  it('is removed when it is deleted, also while no operator runs', async () => {
    const scene = await withUser();
    scene.ask('team-a', SPEC);
    await scene.reconcile();
    const [first, second] = [scene.application('billing'), scene.application('team-a')];
    await scene.restartOperator(false);
    await scene.reconcile();
    expect(await append(first)).toBe('done');
    await scene.withdraw('billing');
    await scene.reconcile();
    expect([await append(first), await append(second)]).toEqual(['UNAUTHENTICATED', 'done']);
    scene.ask('team-a', SPEC, { deletionTimestamp: '2026-01-01T00:00:00Z' });
    await scene.reconcile();
    expect(await names(scene)).toEqual(['admin']);
  });

  it('does not inherit the token of an earlier one of its name', async () => {
    const scene = await withUser();
    const old = scene.application('billing');
    scene.ask('billing', SPEC, { uid: 'another' });
    await scene.reconcile();
    expect([await append(old), await append(scene.application('billing'))]).toEqual(['UNAUTHENTICATED', 'done']);
    expect(scene.api.objects.get('billing/store')?.metadata?.ownerReferences).toMatchObject([{ uid: 'another' }]);
  });

  it('works after a restore, and what the restore brought back does not', async () => {
    const scene = await withUser();
    await scene.replaceStore();
    const { access } = scene.client();
    const stale = ['billing.app', 'gone.app'].map(async (name) => {
      await access.setRole(`k8s-role.${name}`, writes('*'));
      await access.setUser(`k8s.${name}`, { roles: [`k8s-role.${name}`, 'writer'] });
      return scene.client({ token: (await access.createToken(`k8s.${name}`)).secret });
    });
    const clients = await Promise.all(stale);
    await scene.reconcile(60);
    for (const client of clients) expect(await append(client)).toBe('UNAUTHENTICATED');
    expect(await append(scene.application('billing'))).toBe('done');
    expect(await append(scene.application('billing'), 'orders-1')).toBe('PERMISSION_DENIED');
  });
});

describe('a password', () => {
  const WITH_PASSWORD = { ...SPEC, password: true };
  const signIn = (scene: UsersScene, key = 'password', username = 'k8s.billing.app'): GraveyarClient =>
    scene.client({ username, password: scene.secret('billing')?.[key] ?? '' });

  async function withPassword(): Promise<UsersScene> {
    const scene = await withUser();
    scene.ask('billing', WITH_PASSWORD);
    await scene.reconcile();
    expect(await append(signIn(scene))).toBe('done');
    return scene;
  }

  it('is noted in its token in the form that operators of every release read', async () => {
    const tokens = await (await withPassword()).client().access.tokens();
    expect(tokens.map(({ description }) => description)).toContainEqual(
      expect.stringMatching(/^GraveyarUser [^\s,]+, for 1000 s, password hash \S+$/),
    );
  });

  it('comes with a connection string, and outlasts the token and a restore', async () => {
    const scene = await withPassword();
    const { username, password } = scene.secret('billing') ?? {};
    const expected = `kurrentdb+discover://${username}:${password}@orders-r.shop.svc:4000?tlsCaFile=/var/run/graveyar/ca.crt`;
    await scene.reconcile(600);
    await scene.replaceStore();
    await scene.reconcile(60);
    expect(scene.secret('billing')).toMatchObject({
      username: 'k8s.billing.app',
      password,
      'connection-string': expected,
    });
    expect(await append(signIn(scene))).toBe('done');
  });

  it.each<[string, (scene: UsersScene) => unknown, boolean]>([
    ['the Secret is deleted', (scene) => scene.api.objects.delete('billing/store'), true],
    ['the resource is made anew', (scene) => scene.ask('billing', WITH_PASSWORD, { uid: 'another' }), true],
    ['the field is cleared', (scene) => scene.ask('billing', SPEC), false],
    [
      'both Secret and field go',
      (scene) => scene.api.objects.delete('billing/store') && scene.ask('billing', SPEC),
      false,
    ],
  ])('is revoked when %s', async (_, revoke, isReplaced) => {
    const scene = await withPassword();
    const old = signIn(scene);
    revoke(scene);
    await scene.reconcile();
    expect(await append(old)).toBe('UNAUTHENTICATED');
    if (isReplaced) expect(await append(signIn(scene))).toBe('done');
    else expect(Object.keys(scene.secret('billing') ?? {})).toEqual(['address', 'ca.crt', 'token']);
  });

  it('stays if an administrator has set it', async () => {
    const scene = await withUser();
    await scene.client().access.setUser('k8s.billing.app', { password: 'set by hand' });
    scene.put({ ...scene.api.objects.get('billing/store'), data: { password: btoa('set by hand') } });
    await scene.reconcile();
    expect(await append(signIn(scene))).toBe('done');
  });

  it('can be a token of the same user, which still expires and changes no password', async () => {
    const scene = await withPassword();
    const client = signIn(scene, 'token');
    expect([await append(client), await append(signIn(scene, 'token', 'admin'))]).toEqual(['done', 'UNAUTHENTICATED']);
    const change = client.access.changePassword(scene.secret('billing')?.['token'] ?? '', 'another password');
    await expect(change).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
    await scene.reconcile(1001);
    expect(await append(client)).toBe('UNAUTHENTICATED');
  });
});

describe('a revocation', () => {
  it.each<[string, (scene: UsersScene) => unknown]>([
    ['the last user is deleted while no operator runs', (scene) => scene.withdraw('billing')],
    ['a Secret is deleted', (scene) => scene.api.objects.delete('billing/store')],
    ['access is narrowed', (scene) => scene.changeCluster({ access: [] })],
  ])('is overdue 30 s after %s, until the store has it', async (_, revoke) => {
    const scene = await withUser();
    const old = scene.application('billing');
    const overdueAfter = (seconds: number): Promise<unknown> => scene.reconcile(seconds).then(() => scene.overdue());
    scene.setPod({ isReady: false });
    expect([await overdueAfter(60), await overdueAfter(60)]).toEqual([null, null]);
    await revoke(scene);
    expect([await overdueAfter(0), await overdueAfter(20)]).toEqual([null, null]);
    expect(await overdueAfter(10)).toBe('no member is ready');
    scene.setPod({});
    expect([await overdueAfter(0), await append(old)]).toEqual([null, 'UNAUTHENTICATED']);
  });
});

describe('spec.access', () => {
  it.each([
    ['a-*', 'a-*', true],
    ['a-1*', 'a-*', true],
    ['a-', 'a-*', true],
    ['a', 'a', true],
    ['a*', 'a-*', false],
    ['a*', 'a', false],
    ['*', 'a-*', false],
    ['ab', 'a', false],
  ])('allows %s within %s: %s', (asked, limit, isAllowed) => {
    expect(splitGrants(writes(asked), writes(limit)).allowed).toEqual(isAllowed ? writes(asked) : []);
  });

  it('judges each action', () => {
    const on = (...actions: string[]): { actions: string[]; streams: string }[] => [{ actions, streams: '*' }];
    expect(splitGrants(on('read', 'erase', 'group-consume'), [...on('read'), ...on('group-admin')])).toEqual({
      allowed: on('read', 'group-consume'),
      refused: on('erase'),
    });
  });

  it.each(['read', 'append', 'delete'] as const)(
    'allows metadata, and so ACLs, only together with %s',
    async (last) => {
      const others = (['metadata', 'read', 'append', 'delete'] as const).filter((action) => action !== last);
      const allowing = (streams: string): AccessRule[] => [
        { namespaces: ['billing'], grants: [{ actions: others, streams: '*' }] },
        { namespaces: ['*'], grants: [{ actions: [last], streams }] },
      ];
      const scene = await UsersScene.start({ access: allowing('invoices-1*') });
      scene.ask('billing', { grants: [{ actions: ['metadata'], streams: 'invoices-*' }] });
      await scene.reconcile();
      const open = (): Promise<unknown> =>
        scene.application('billing').setStreamMetadata('invoices-2', { acl: { read: ['$all'] } });
      await expect(open()).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
      expect(scene.status('billing')).toMatchObject({
        reason: 'GrantsNotAllowed',
        message: expect.stringMatching(/not get "metadata on invoices-\*".*ACLs.*read, append and delete/) as unknown,
      });
      scene.changeCluster({ access: allowing('invoices-*') });
      await scene.reconcile();
      await open();
      expect(scene.status('billing')).toMatchObject({ reason: 'Issued' });
    },
  );

  it.each(['shop', 'team', 'billing-2'])('admits no namespace that it does not name: %s', async (namespace) => {
    const scene = await UsersScene.start({ access: ACCESS });
    scene.ask(namespace, SPEC);
    await scene.reconcile();
    expect(scene.status(namespace)).toMatchObject({ status: 'False', reason: 'NamespaceNotAllowed' });
    expect([scene.secret(namespace), await names(scene)]).toEqual([null, ['admin']]);
  });

  it('takes grants and users away when it is narrowed', async () => {
    const scene = await withUser();
    scene.ask('billing', { grants: writes('invoices-*', 'orders-*') });
    await scene.reconcile();
    const client = scene.application('billing');
    scene.changeCluster({ access: [{ namespaces: ['*'], grants: writes('invoices-*') }] });
    await scene.reconcile();
    expect([await append(client), await append(client, 'orders-1')]).toEqual(['done', 'PERMISSION_DENIED']);
    expect(scene.status('billing')).toMatchObject({
      reason: 'GrantsNotAllowed',
      message: expect.stringMatching(/not get "read,append on orders-\*".* "read,append on invoices-\*"/) as unknown,
    });
    scene.changeCluster({ access: [] });
    await scene.reconcile();
    expect(await append(client)).toBe('UNAUTHENTICATED');
    expect(scene.status('billing')).not.toHaveProperty('tokenExpiresAt');
  });

  it('is narrowed also for a user with a grant that the store refuses, who stops no other', async () => {
    const scene = await withUser();
    scene.ask('billing', { grants: [{ actions: ['read'], streams: '$users' }] });
    scene.ask('team-a', { grants: [] });
    scene.changeCluster({ access: [{ namespaces: ['*'], grants: [{ actions: ['read'], streams: '*' }] }] });
    await scene.reconcile();
    expect(scene.status('billing')).toMatchObject({
      reason: 'Failed',
      message: expect.stringContaining('system streams') as unknown,
    });
    expect(await append(scene.application('billing'))).toBe('PERMISSION_DENIED');
    expect(scene.status('team-a')).toMatchObject({ reason: 'Issued' });
  });
});

describe('what others have made', () => {
  it('stays: a user of the same name', async () => {
    const scene = await UsersScene.start({ access: ACCESS });
    const { access } = scene.client();
    await access.setUser('k8s.billing.app', { roles: ['writer'] });
    const own = scene.client({ token: (await access.createToken('k8s.billing.app')).secret });
    scene.ask('billing', SPEC);
    await scene.reconcile();
    expect([scene.status('billing'), scene.secret('billing')]).toMatchObject([{ reason: 'UserTaken' }, null]);
    await scene.withdraw('billing');
    await scene.reconcile();
    expect(await append(own, 'orders-1')).toBe('done');
  });

  it('is not shared: a user whose roles were replaced loses the token of the resource', async () => {
    const scene = await withUser();
    await scene.client().access.setUser('k8s.billing.app', { roles: ['admin'] });
    await scene.reconcile(60);
    expect(await append(scene.application('billing'))).toBe('UNAUTHENTICATED');
  });

  it.each([
    {},
    { labels: { 'graveyar.dev/user': 'other' } },
    { ownerReferences: [{ apiVersion: 'graveyar.dev/v1alpha1', kind: 'GraveyarUser', name: 'other', uid: '1' }] },
  ])('stays: a Secret with %j', async (metadata) => {
    const scene = await UsersScene.start({ access: ACCESS });
    scene.put({ metadata: { namespace: 'billing', name: 'store', ...metadata }, data: { token: btoa('mine') } });
    scene.ask('billing', SPEC);
    await scene.reconcile();
    expect(scene.status('billing')).toMatchObject({ reason: 'SecretTaken' });
    expect([scene.secret('billing'), await scene.client().access.tokens()]).toEqual([{ token: 'mine' }, []]);
  });
});

describe('two clusters over one keyspace', () => {
  async function both(): Promise<readonly [UsersScene, UsersScene]> {
    const storage = { cql: MINIMAL_CQL };
    const first = await withUser({ storage });
    return [first, await UsersScene.start({ access: ACCESS, storage }, first)];
  }

  it('each remove only their own users', async () => {
    const [first, second] = await both();
    const billing = first.application('billing');
    second.ask('team-a', SPEC);
    await second.reconcile();
    const team = second.application('team-a');
    await first.reconcile(60);
    expect([await append(billing), await append(team)]).toEqual(['done', 'done']);
    await first.withdraw('billing');
    await first.reconcile();
    expect([await append(billing), await append(team)]).toEqual(['UNAUTHENTICATED', 'done']);
    await second.withdraw('team-a');
    await second.reconcile();
    expect(await names(first)).toEqual(['admin']);
  });

  it('hand a user over when its resource names the other one', async () => {
    const [first, second] = await both();
    const old = first.application('billing');
    await first.withdraw('billing');
    second.ask('billing', SPEC);
    await second.reconcile();
    await first.reconcile();
    expect([await append(old), await append(second.application('billing'))]).toEqual(['UNAUTHENTICATED', 'done']);
  });

  it('leave no user in a copy on volumes', async () => {
    const [first] = await both();
    await (await UsersScene.start({}, first)).reconcile();
    expect(await names(first)).toEqual(['admin']);
  });
});

describe('a cluster', () => {
  it('without security gives only its address, until all members have TLS', async () => {
    const scene = await withUser({ security: { mode: 'Disabled' } });
    expect(scene.status('billing')).toMatchObject({ status: 'True', reason: 'SecurityDisabled' });
    scene.setPod({ args: [] });
    scene.changeCluster({ security: { mode: 'Preferred' } });
    await scene.reconcile();
    expect(scene.secret('billing')).toEqual({ address: 'orders-rw.shop.svc:4000' });
    scene.setPod({});
    await scene.reconcile();
    expect(await append(scene.application('billing'))).toBe('done');
    scene.changeCluster({ security: { mode: 'Disabled' } });
    await scene.reconcile();
    expect(scene.secret('billing')).toEqual({ address: 'orders-rw.shop.svc:4000' });
  });

  it.each([
    ['no member is ready', (scene: UsersScene) => scene.setPod({ isReady: false })],
    ['paused', (scene: UsersScene) => scene.changeCluster({}, { 'graveyar.dev/paused': 'true' })],
    ['password', (scene: UsersScene) => scene.setPassword('wrong horse')],
  ])('that cannot be changed leaves the Secret as it is: %s', async (cause, disturb) => {
    const scene = await withUser();
    const secret = scene.secret('billing');
    disturb(scene);
    await scene.reconcile(600);
    const message = expect.stringContaining(cause) as unknown;
    expect(scene.status('billing')).toMatchObject({ status: 'Unknown', message, secretName: 'store' });
    expect(scene.secret('billing')).toEqual(secret);
    scene.setPod({});
    scene.changeCluster({});
    scene.setPassword(ADMIN.password);
    await scene.reconcile();
    expect(scene.status('billing')).toMatchObject({ status: 'True' });
    expect(scene.secret('billing')).not.toEqual(secret);
  });
});
