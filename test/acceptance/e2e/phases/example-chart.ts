/**
 * The example chart is installed, removed and installed again. Its webhook and its projection must
 * stop without their user, and then go on from their progress.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { GraveyarClient } from '../../../../src/client/index.ts';
import type { Scene } from '../scene.ts';
import { EXAMPLE_NAMESPACE, imageValues, NAMESPACE, STORE } from '../test-cluster.ts';
import { clientOptions } from './secured-store.ts';

const HERE = ['--namespace', EXAMPLE_NAMESPACE];
const RELEASE = 'invoicer';
const GROUP = 'invoices-mail';
const PROJECTION = 'invoices-total';
const KINDS = 'gyu,gyg,gyp,gyi';

/** The phase. */
export async function reinstallExample({ cluster, images }: Scene): Promise<void> {
  using client = new GraveyarClient(cluster.address, await clientOptions(cluster, NAMESPACE));
  const { groups, serverProjections, indexes } = client;
  const issue = (customer: string, cents: number): Promise<unknown> =>
    client.append('invoices-issued', [{ type: 'issued', data: { customer, cents } }]);
  const hasIndex = async (): Promise<boolean> =>
    (await indexes.list()).indexes.some(({ name }) => name === 'invoices-customer');
  const install = async (): Promise<void> => {
    const values = [...imageValues(images[0]), '--set', `cluster.name=${STORE},cluster.namespace=${NAMESPACE}`];
    await cluster.helm('install', RELEASE, 'charts/example-application', ...HERE, ...values);
    await cluster.kubectl('rollout', 'status', ...HERE, `deployment/${RELEASE}`, '--timeout=3m');
    await cluster.kubectl('wait', ...HERE, '--for=condition=Ready', KINDS, '--all', '--timeout=3m');
    assert.ok(await hasIndex());
  };
  const handles = async (customer: string, cents: number): Promise<void> => {
    await cluster.until(`the invoice of ${customer}, and no other`, async () => {
      const log = await cluster.kubectl('logs', ...HERE, `deployment/${RELEASE}`);
      assert.deepEqual(new Set(log.match(/(?<=mailed to )\w+/g)), new Set([customer]), log);
      assert.equal((await groups.get(GROUP)).lagEvents, 0);
      assert.deepEqual((await serverProjections.state(PROJECTION, { atLeast: 'end' })).state, { cents });
      return null;
    });
  };

  await cluster.kubectl('create', 'namespace', EXAMPLE_NAMESPACE);
  const secret = `--from-literal=secret=whsec_${randomBytes(32).toString('base64')}`;
  await cluster.kubectl('create', 'secret', 'generic', 'invoicer-webhook', ...HERE, secret);
  await install();
  await issue('ann', 100);
  await handles('ann', 100);
  console.log(await cluster.kubectl('get', KINDS, ...HERE));

  await cluster.helm('uninstall', RELEASE, ...HERE, '--wait', '--cascade=foreground');
  await cluster.until('the user and the index to be removed', async () => {
    const hasUser = (await client.access.users()).some(({ name }) => name.includes(EXAMPLE_NAMESPACE));
    return hasUser || (await hasIndex()) ? 'the store still has one of them' : null;
  });
  await issue('bob', 20);
  await cluster.until('the webhook and the projection to stop', async () => {
    assert.match((await groups.get(GROUP)).stall?.message ?? '', /was removed/);
    assert.match((await serverProjections.get(PROJECTION)).error ?? '', /was removed/);
    return null;
  });

  await install();
  await handles('bob', 120);
  await cluster.helm('uninstall', RELEASE, ...HERE);
  await groups.delete(GROUP);
  await serverProjections.delete(PROJECTION);
}
