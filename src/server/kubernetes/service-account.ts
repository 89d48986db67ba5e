/**
 * The credentials that Kubernetes mounts into a pod for calls to the API server: namespace, token
 * and CA. They are read again for every call, because the files change while the pod runs (tokens
 * expire after an hour).
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { secretText } from '../../lib/text/secret-text.ts';
import { pemOf } from '../../runtime/net/tls/pem.ts';

export interface Credentials {
  readonly namespace: string;
  readonly token: string;
  /** The CA certificate of the API server, as PEM. */
  readonly authority: Buffer;
}

/** The address of the API server. */
export interface ApiServerAddress {
  readonly host: string;
  readonly port: string;
}

/**
 * Returns the address of the API server from the variables that every pod has; null outside of a
 * pod.
 */
export function apiServerAddress(environment: Readonly<Record<string, string | undefined>>): ApiServerAddress | null {
  const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port = '443' } = environment;
  return host === '' ? null : { host, port };
}

/**
 * Reads the credentials. Rejects when a file is missing, for example because the pod mounts no
 * token.
 */
export async function readCredentials(directory: string): Promise<Credentials> {
  const [namespace, token, authority] = await Promise.all([
    readFile(join(directory, 'namespace')).then(secretText),
    readFile(join(directory, 'token')).then(secretText),
    readFile(join(directory, 'ca.crt')).then(pemOf),
  ]);
  return { namespace: namespace.trim(), token: token.trim(), authority };
}
