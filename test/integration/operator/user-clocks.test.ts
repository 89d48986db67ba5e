// The tokens of GraveyarUsers while the clock of the operator or the store is wrong.
import { describe, expect, it } from 'vitest';
import type { GraveyarClient, GraveyarError } from '../../../src/client/index.ts';
import { UsersScene } from './users-scene.ts';

/** `done`, or the code of the error. */
function append(client: GraveyarClient): Promise<string> {
  return client.append('invoices-1', [{ type: 'sent' }]).then(
    () => 'done',
    (error: unknown) => (error as GraveyarError).code,
  );
}

async function withUser(): Promise<UsersScene> {
  const grants = [{ actions: ['append' as const], streams: '*' }];
  const scene = await UsersScene.start({ access: [{ namespaces: ['billing'], grants }] });
  scene.ask('billing', { grants, tokenLifetimeSeconds: 1_000 });
  await scene.reconcile();
  return scene;
}

describe('a wrong clock', () => {
  const tokenOf = (scene: UsersScene): string | undefined => scene.secret('billing')?.['token'];
  /** The operator revokes every token of the user that is not among these. */
  const idsOf = ({ api }: UsersScene): string[] =>
    api.objects.get('billing/store')?.metadata?.annotations?.['graveyar.dev/token-ids']?.split(',') ?? [];
  const RIGHT = { operator: 0, store: 0 };

  it.each([
    ['the operator is ahead', 0, { operator: 700, store: 0 }],
    ['the operator is behind', 0, { operator: -5_000, store: 0 }],
    ['the store is behind when the token is due', 500, { operator: 0, store: -700 }],
  ])('replaces no token while %s, and delays no later renewal', async (_, age, skew) => {
    const scene = await withUser();
    const [mounted, token] = [scene.application('billing'), tokenOf(scene)];
    scene.skew = skew;
    await scene.reconcile(age);
    for (let sync = 0; sync < 10; sync++) {
      await scene.restartOperator();
      await scene.reconcile(1);
    }
    scene.skew = RIGHT;
    expect([await append(mounted), tokenOf(scene)]).toEqual(['done', token]);
    expect(await scene.client().access.tokens()).toHaveLength(1);
    await scene.reconcile(age === 0 ? 500 : 60);
    expect(tokenOf(scene)).not.toBe(token);
  });

  it.each([
    [240, 1],
    [260, 2],
  ])('of the operator leaves a user whose token is %i of 1000 seconds old with %i tokens', async (age, count) => {
    const scene = await withUser();
    scene.skew = { operator: 400, store: 0 };
    await scene.reconcile(age);
    expect(await scene.client().access.tokens()).toHaveLength(count);
  });

  it('of the store revokes no mounted token, and leaves none that lasts too long', async () => {
    const scene = await withUser();
    const [mountedId] = idsOf(scene);
    scene.skew = { operator: 0, store: 100_000 };
    await scene.reconcile(61);
    const lasting = scene.application('billing');
    const [lastingId] = idsOf(scene);
    scene.skew = RIGHT;
    await scene.reconcile(61);
    await scene.reconcile(61);
    expect(idsOf(scene)).toEqual([expect.any(String), lastingId, mountedId]);
    expect(await append(lasting)).toBe('done');
    await scene.reconcile(500);
    await scene.reconcile(61);
    expect([await append(lasting), await append(scene.application('billing'))]).toEqual(['UNAUTHENTICATED', 'done']);
  });

  it('hides no overdue revocation, and leaves no future time in the status', async () => {
    const scene = await withUser();
    scene.setPod({ isReady: false });
    scene.api.objects.delete('billing/store');
    scene.skew = { operator: 100_000, store: 0 };
    await scene.reconcile();
    scene.skew = RIGHT;
    await scene.reconcile();
    const { lastTransitionTime } = scene.status('billing') as { lastTransitionTime: string };
    expect(Date.parse(lastTransitionTime)).toBeLessThanOrEqual(Date.now());
    await scene.reconcile(30);
    expect(scene.overdue()).toBe('no member is ready');
  });
});
