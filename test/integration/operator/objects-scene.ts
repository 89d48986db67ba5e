/**
 * A cluster with the user `app` in two namespaces, for tests of declared objects.
 */
import { expect } from 'vitest';
import type { AccessRule } from '../../../operator/api/users/grants.ts';
import { UsersScene } from './users-scene.ts';

export const SOON = { timeout: 60_000 };
export const GROUP = 'GraveyarConsumerGroup';
export const PROJECTION = 'GraveyarProjection';
export const grants: AccessRule['grants'] = [
  { actions: ['read', 'group-admin', 'group-push', 'projection-admin'], streams: '*' },
];
export const DELETED = { deletionTimestamp: '2026-01-01T00:00:00Z' };
export const counting = (stream: string, step = 1): string =>
  `fromStream('${stream}').when({ $init: () => ({ n: 0 }), $any(state) { state.n += ${step} } })`;
export const containing = (text: string): unknown => expect.stringContaining(text);

/** The resources of this kind are named `billing/thing` by default. */
export async function start(kind: string) {
  const scene = await UsersScene.start({ access: [{ namespaces: ['billing', 'sales'], grants, indexes: ['th*'] }] });
  for (const namespace of ['billing', 'sales']) scene.ask(namespace, { grants });
  /** Resolves to the status of the resource after a reconciliation. */
  const apply = async (
    spec: object,
    { namespace = 'billing', name = 'thing', metadata = {} } = {},
  ): Promise<object> => {
    scene.declare(kind, namespace, name, { user: 'app', ...spec }, metadata);
    await scene.reconcile();
    return scene.status(namespace, name);
  };
  const later = (): Promise<object> => scene.reconcile(60).then(() => scene.status('billing', 'thing'));
  const finalizers = (): unknown => scene.api.objects.get('billing/thing')?.metadata?.finalizers;
  return { scene, admin: scene.client(), apply, later, finalizers };
}
