/**
 * What a container needs to reach an archive: the URL, the credentials, the key and the authority.
 * A pod may archive to one place and restore from another, so each use has its own volumes.
 * All Secrets are optional, because no failure of an archive may keep a member from starting.
 */
import type { V1EnvVar, V1Volume, V1VolumeMount } from '@kubernetes/client-node';
import { isOnAzure } from '../api/backup.ts';
import type { ArchiveLocation } from '../api/backup.ts';
import type { Plain } from './built-object.ts';
import { SECRET_MODE } from './security.ts';

/** Returns the keys of the Secret with the credentials. S3 needs all of them, and Azure one. */
export function credentialKeys(place: ArchiveLocation | undefined): string[] {
  return isOnAzure(place)
    ? ['AZURE_STORAGE_CONNECTION_STRING', 'AZURE_STORAGE_KEY', 'AZURE_STORAGE_SAS_TOKEN']
    : ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'];
}

export interface ArchiveAccess {
  /** The target as the server and the command line take it. */
  readonly url: string;
  /** Null means that the archive is not encrypted. */
  readonly keyFile: string | null;
  readonly env: readonly Plain<V1EnvVar>[];
  readonly mounts: readonly Plain<V1VolumeMount>[];
  readonly volumes: readonly Plain<V1Volume>[];
}

/** Returns what a container needs to reach the archive at `place`, or null if there is no place. */
export function archiveAccess(use: 'backup' | 'restore', place: ArchiveLocation | undefined): ArchiveAccess | null {
  if (place === undefined) return null;
  const key = secretFile(`${use}-encryption`, place.encryptionSecretName, 'key');
  const authority = secretFile(`${use}-authority`, place.authoritySecretName, 'ca.crt');
  const files = [key, authority].filter((file) => file !== null);
  return {
    url: urlOf(place),
    keyFile: key?.path ?? null,
    env: [
      // Otherwise the AWS SDK falls back to the role of the node.
      { name: 'AWS_EC2_METADATA_DISABLED', value: 'true' },
      ...credentials(place),
      ...(authority === null ? [] : [{ name: 'NODE_EXTRA_CA_CERTS', value: authority.path }]),
    ],
    mounts: files.map(({ mount }) => mount),
    volumes: files.map(({ volume }) => volume),
  };
}

function urlOf({ target, endpoint, region, pathStyle }: ArchiveLocation): string {
  const given = Object.entries({ endpoint, region, 'path-style': pathStyle });
  const query = given.flatMap(([name, value]) => (value === undefined ? [] : `${name}=${String(value)}`));
  return query.length === 0 ? target : `${target}?${query.join('&')}`;
}

function credentials(place: ArchiveLocation): Plain<V1EnvVar>[] {
  const name = place.credentialsSecretName;
  if (name === undefined) return [];
  return credentialKeys(place).map((key) => ({
    name: key,
    valueFrom: { secretKeyRef: { name, key, optional: true } },
  }));
}

interface SecretFile {
  readonly path: string;
  readonly mount: Plain<V1VolumeMount>;
  readonly volume: Plain<V1Volume>;
}

function secretFile(name: string, secretName: string | undefined, key: string): SecretFile | null {
  if (secretName === undefined) return null;
  const mountPath = `/etc/graveyar/${name}`;
  const secret = { secretName, defaultMode: SECRET_MODE, items: [{ key, path: key }], optional: true };
  return { path: `${mountPath}/${key}`, mount: { name, mountPath, readOnly: true }, volume: { name, secret } };
}
