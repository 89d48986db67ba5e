/**
 * `tlsDirectory` stands for all settings that name a TLS file. Pure: does not check whether the
 * files exist.
 */
import { join } from 'node:path';
import type { SettingKey } from './settings.ts';

/** The names in a directory of `graveyar certs create`, and in a mounted Kubernetes Secret. */
export const TLS_FILES = { authority: 'ca.crt', certificate: 'tls.crt', key: 'tls.key' } as const;

const FILES = {
  tlsCertificate: TLS_FILES.certificate,
  tlsKey: TLS_FILES.key,
  tlsAuthority: TLS_FILES.authority,
  tlsClientAuthority: TLS_FILES.authority,
  peerTlsCertificate: TLS_FILES.certificate,
  peerTlsKey: TLS_FILES.key,
  peerTlsAuthority: TLS_FILES.authority,
} as const satisfies Partial<Record<SettingKey, string>>;

/** The settings that the directory supplies, without those that `given` has itself. */
export function tlsFilesIn(directory: string, given: Readonly<Record<string, unknown>>): Record<string, string> {
  const missing = Object.entries(FILES).filter(([key]) => given[key] === null);
  return Object.fromEntries(missing.map(([key, file]) => [key, join(directory, file)]));
}
