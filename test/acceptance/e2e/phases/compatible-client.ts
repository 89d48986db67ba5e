/**
 * The Node SDK of KurrentDB finds the leader through the Service, with TLS and a user, and finds
 * the next one after the leader's pod is killed.
 */
import assert from 'node:assert/strict';
import { defined } from '../../../../src/lib/assert.ts';
import type { Sdk } from '../../../support/kurrent/node-sdk.ts';
import { loadNodePackage } from '../../../tooling/kurrent/node-packages.ts';
import { appendsGoOn, MEMBERS } from '../scene.ts';
import type { Scene } from '../scene.ts';
import { clientOptions } from './secured-store.ts';
import { NAMESPACE, STORE } from '../test-cluster.ts';

/** Call it once before the network is isolated: the first call installs the SDK. */
export function loadCompatibleSdk(): Promise<Sdk> {
  return loadNodePackage('@kurrent/kurrentdb-client') as Promise<Sdk>;
}

/** The phase. */
export async function useCompatibleClient(scene: Scene): Promise<void> {
  const { cluster } = scene;
  const sdk = await loadCompatibleSdk();
  const { tls, credentials } = await clientOptions(cluster, NAMESPACE);
  const login = `${credentials.username}:${credentials.password}`;
  const url = `kurrentdb+discover://${login}@${STORE}-r.${NAMESPACE}.svc:4000?tlsCaFile=${tls.caFile}`;
  const client = defined(sdk.KurrentDBClient, 'a client').connectionString(url);
  const [before, after] = [sdk.jsonEvent({ type: 'Before', data: {} }), sdk.jsonEvent({ type: 'After', data: {} })];
  await client.appendToStream('compatible-1', before);
  await cluster.killPod(await cluster.leaderPod());
  await cluster.until('the client to find the next leader', () =>
    client.appendToStream('compatible-1', after).then(() => null, String),
  );
  await appendsGoOn(scene);
  await cluster.settled(MEMBERS);
  const types = await Array.fromAsync(client.readStream('compatible-1'), ({ event }) => event?.type);
  assert.deepEqual(types, ['Before', 'After']);
  await client.dispose();
}
