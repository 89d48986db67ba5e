/** A complete server that requires authentication, and stops with the test. */
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { LocalServer } from '../../../support/cluster/local-servers.ts';
import type { Flags } from '../../../support/cluster/local-servers.ts';
import { plainEndpoint } from '../../../support/kurrent/endpoint.ts';
import { JsonClient } from '../../../support/kurrent/json-client.ts';
import { freePorts } from '../../../support/processes/free-ports.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

export const ADMIN_PASSWORD = 'a-long-password';

export interface SecuredServer {
  readonly address: string;
  readonly admin: JsonClient;
  readonly signIn: (user: string, password: string) => JsonClient;
}

export async function startSecuredServer(more: Flags = {}): Promise<SecuredServer> {
  const { path, remove } = await temporaryDirectory();
  const [port = '', metricsPort = ''] = (await freePorts(2)).map(String);
  const flags = { dataDirectory: join(path, 'data'), port, metricsPort, workers: '0', gracePeriod: '200ms' };
  const server = new LocalServer(flags, path);
  onTestFinished(() => server.stop().finally(remove));
  await server.start({ authentication: 'true', adminPasswordFile: server.file('password', ADMIN_PASSWORD), ...more });
  await server.ready();
  const address = `127.0.0.1:${port}`;
  const signIn = (user: string, password: string): JsonClient => {
    const client = new JsonClient(plainEndpoint(address, user, password));
    onTestFinished(() => client[Symbol.dispose]());
    return client;
  };
  return { address, admin: signIn('admin', ADMIN_PASSWORD), signIn };
}
