/**
 * The current SDK for Node, for tests of persistent subscriptions that need only one SDK.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import { fixedTls } from '../net/fixed-tls.ts';
import { clusterCertificates } from '../processes/cluster-certificates.ts';
import { ADMIN, startSecured } from '../security/secured-service.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import type { SdkConsumer, SdkDelivery, SdkGroups } from './node-groups.ts';
import { loadSdk, sdkClient } from './node-sdk.ts';

export const sdk = await loadSdk('@kurrent/kurrentdb-client');

/** Connects a client, which ends with the test. */
export function connectSdk(address: string): SdkGroups {
  return sdkClient(sdk, address) as SdkGroups;
}

/**
 * Starts a server with users, and with TLS, without which the SDK sends no credentials. `ownerOf`
 * connects a new user who administers the persistent subscriptions of some streams.
 */
export async function securedSdk(): Promise<{
  readonly admin: SdkGroups;
  readonly ownerOf: (streams: string, actions?: string[]) => Promise<SdkGroups>;
}> {
  const { 'ca.crt': ca, 'tls.crt': cert, 'tls.key': key } = clusterCertificates.server;
  const tls = fixedTls({ cert: Buffer.from(cert), key: Buffer.from(key), ca: null });
  const { port, access } = await startSecured({ more: kurrentMethods, tls });
  const directory = await temporaryDirectory();
  onTestFinished(() => directory.remove());
  const authority = join(directory.path, 'ca.crt');
  writeFileSync(authority, ca);
  const connect = (user: string, password: string): SdkGroups =>
    sdkClient(sdk, `${user}:${encodeURIComponent(password)}@localhost:${port}`, `tlsCaFile=${authority}`) as SdkGroups;
  let owners = 0;
  const ownerOf = async (streams: string, actions = ['read', 'append', 'group-admin']): Promise<SdkGroups> => {
    const name = `owner-${++owners}`;
    const { signal } = new AbortController();
    await access.accounts.setRole({ name, grants: [{ actions, streams }] }, null, signal);
    await access.accounts.setUser({ name, password: 'password-1', roles: [name] }, null, signal);
    return connect(name, 'password-1');
  };
  return { admin: connect(ADMIN.username, ADMIN.password), ownerOf };
}

/** Returns events whose data has their index as `number`. */
export function placed(count: number): unknown[] {
  return Array.from({ length: count }, (_, number) => sdk.jsonEvent({ type: 'Placed', data: { number } }));
}

/** Collects what a subscription of either kind gets. */
export function collect(subscription: { on: (...args: Parameters<SdkConsumer['on']>) => unknown }): {
  readonly got: SdkDelivery[];
  readonly failures: unknown[];
} {
  const collected = { got: [] as SdkDelivery[], failures: [] as unknown[] };
  subscription.on('data', (event: SdkDelivery) => void collected.got.push(event));
  subscription.on('error', (error: unknown) => void collected.failures.push(error));
  return collected;
}
