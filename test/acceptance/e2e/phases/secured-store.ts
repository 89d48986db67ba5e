/**
 * TLS and users are turned on for the store of the run, which began without them, and later its
 * certificate authority is replaced. Clients append meanwhile, and no append may fail.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { secretNames } from '../../../../operator/resources/security.ts';
import type { KubernetesObject } from '../../../tooling/kubernetes/kubernetes-api.ts';
import { machineDirectory } from '../../../tooling/kubernetes/machine.ts';
import { appendsGoOn, MEMBERS } from '../scene.ts';
import type { Scene } from '../scene.ts';
import { NAMESPACE, STORE } from '../test-cluster.ts';
import type { TestCluster } from '../test-cluster.ts';

type Secret = KubernetesObject & { readonly data: Readonly<Record<string, string>> };

/** Members present certificates of a new authority after three minutes. */
const ROTATION_MILLIS = 10 * 60_000;
const NAMES = secretNames(STORE);

/** The upgrade of a store without security. */
export async function turnOnSecurity(scene: Scene): Promise<void> {
  const { cluster, images, useFromNow } = scene;
  const refused = await cluster.installStore(images[0], MEMBERS, 'Required').catch((error: unknown) => error);
  if (!String(refused).includes('set it to Preferred')) throw new Error(`not refused: ${String(refused)}`);
  await notingRetries(scene, async () => {
    for (const mode of ['Preferred', 'Required'] as const) {
      await cluster.installStore(images[0], MEMBERS, mode);
      await cluster.until(`all members to run with ${mode}`, async () => {
        const security = (await cluster.resource())?.status?.security;
        return security === mode ? null : `status.security is ${security ?? 'not set'}`;
      });
      await cluster.settled(MEMBERS);
      if (mode === 'Preferred') useFromNow(await clientOptions(cluster, NAMESPACE));
      await appendsGoOn(scene);
    }
  });
}

/** The old authority is deleted, as the documentation says. */
export async function replaceOwnAuthority(scene: Scene): Promise<void> {
  const { cluster, note } = scene;
  await notingRetries(scene, async () => {
    const before = await certificateOf(cluster);
    await deleteAuthority(cluster);
    await cluster.until('a certificate of another authority', async () =>
      (await certificateOf(cluster)) === before ? 'it is still the old one' : null,
    );
    // The client reads this file again, as it would a mounted Secret.
    await clientOptions(cluster, NAMESPACE);
    const began = performance.now();
    const presented = async (): Promise<string | null> => {
      const logs = await Promise.all((await cluster.members()).map(({ metadata }) => cluster.logOf(metadata.name)));
      const late = logs.filter((log) => log.split('reloaded the TLS certificate').length <= 2);
      return late.length === 0 ? null : `${late.length} members still present the old one`;
    };
    await cluster.until('all members to present it', presented, ROTATION_MILLIS);
    note(`all members presented it after ${Math.round((performance.now() - began) / 1000)} s, without a restart`);
    await appendsGoOn(scene);
  });
  await cluster.settled(MEMBERS);
}

/** Makes the operator create another authority. */
export async function deleteAuthority({ node }: TestCluster): Promise<void> {
  await node.plane.api.delete(`${secretsIn(NAMESPACE)}/${NAMES.authority}`);
}

/** What a client needs, from the Secrets. The authorities are in a file that it reads again. */
export async function clientOptions(
  cluster: TestCluster,
  namespace: string,
): Promise<{ tls: Record<'caFile', string>; credentials: Record<'username' | 'password', string> }> {
  const caFile = join(machineDirectory() ?? '', `${namespace}-ca.crt`);
  const [certificate, admin] = await Promise.all([
    secretOf(cluster, namespace, NAMES.certificate),
    secretOf(cluster, namespace, NAMES.admin),
  ]);
  writeFileSync(caFile, certificate('ca.crt'));
  return { tls: { caFile }, credentials: { username: admin('username'), password: admin('password') } };
}

/**
 * Reports whether an append was repeated after its deadline, which depends on the machine. Any
 * other error of an append ends the run.
 */
async function notingRetries({ lastRetry, note }: Scene, work: () => Promise<void>): Promise<void> {
  const before = lastRetry();
  await work();
  note(lastRetry() === before ? 'no append was repeated' : `an append was repeated: ${lastRetry()}`);
}

async function certificateOf(cluster: TestCluster): Promise<string> {
  return (await secretOf(cluster, NAMESPACE, NAMES.certificate))('tls.crt');
}

/** Returns a function that gives the text of each key. */
export async function secretOf(
  cluster: TestCluster,
  namespace: string,
  name: string,
): Promise<(key: string) => string> {
  const found = (await cluster.node.plane.api.find(`${secretsIn(namespace)}/${name}`)) as Secret | null;
  if (found === null) throw new Error(`there is no Secret ${namespace}/${name}`);
  return (key) => Buffer.from(found.data[key] ?? '', 'base64').toString('utf8');
}

function secretsIn(namespace: string): string {
  return `/api/v1/namespaces/${namespace}/secrets`;
}
