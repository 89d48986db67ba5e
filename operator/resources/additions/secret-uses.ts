/**
 * The Secrets without which a member can serve: those of archives, and those in `env`, `envFrom`
 * and `volumes`. Pods refer to them as optional, and the operator reports them instead of
 * Kubernetes. A reference that sets `optional` itself is left to Kubernetes.
 */
import type { V1Container, V1Volume } from '@kubernetes/client-node';
import { isOnAzure } from '../../api/backup.ts';
import type { ArchiveLocation } from '../../api/backup.ts';
import type { GraveyarCluster } from '../../api/graveyar-cluster.ts';
import { credentialKeys } from '../archive-access.ts';
import type { Plain } from '../built-object.ts';

/** What a field of the spec needs from a Secret. */
export interface SecretUse {
  /** The field, as the values of the chart name it. */
  readonly field: string;
  readonly name: string;
  /** An empty list stands for whichever keys the Secret has. */
  readonly keys: readonly string[];
  /** Whether any one of the keys is enough. */
  readonly needsOneKey?: boolean;
  /** Only `files` follow changes of the Secret. Pods read all others when they start. */
  readonly as: 'files' | 'sub-path' | 'authority' | 'variables';
}

/** Returns all uses of such Secrets by the cluster's pods. */
export function secretUses({ spec, status }: GraveyarCluster): SecretUse[] {
  const { env = [], envFrom = [], volumes = [], volumeMounts = [] } = spec;
  const files = volumes.flatMap(({ name, secret, projected }) => {
    const hasSubPath = volumeMounts.some((mount) => mount.name === name && mount.subPath !== undefined);
    const references = projected?.sources.map((source) => source.secret) ?? [
      secret && { ...secret, name: secret.secretName },
    ];
    return references.flatMap((reference) => useOf('volumes', reference, hasSubPath ? 'sub-path' : 'files'));
  });
  return [
    ...archiveUses('backup', spec.backup),
    ...archiveUses('bootstrap.fromBackup', status?.clusterId === undefined ? spec.bootstrap?.fromBackup : undefined),
    ...env.flatMap(({ valueFrom }) => useOf('env', valueFrom?.secretKeyRef, 'variables')),
    ...envFrom.flatMap(({ secretRef }) => useOf('envFrom', secretRef, 'variables')),
    ...files,
  ];
}

interface Reference {
  readonly name: string;
  readonly optional?: boolean;
  readonly key?: string;
  readonly items?: readonly { readonly key: string }[];
}

function useOf(field: string, reference: Reference | undefined, as: SecretUse['as']): SecretUse[] {
  if (reference === undefined || reference.optional !== undefined) return [];
  const { name, key, items = [] } = reference;
  return [{ field, name, keys: key === undefined ? items.map((item) => item.key) : [key], as }];
}

function archiveUses(parent: string, place: ArchiveLocation | undefined): SecretUse[] {
  const all = [
    { field: 'credentialsSecretName', keys: credentialKeys(place), needsOneKey: isOnAzure(place), as: 'variables' },
    { field: 'encryptionSecretName', keys: ['key'], as: 'files' },
    { field: 'authoritySecretName', keys: ['ca.crt'], as: 'authority' },
  ] as const;
  return all.flatMap(({ field, ...use }) => {
    const name = place?.[field];
    return name === undefined ? [] : [{ ...use, field: `${parent}.${field}`, name }];
  });
}

/** Returns a copy of a part of the spec in which Secrets are optional by default. */
export function withOptionalSecrets<T extends Plain<V1Volume> | Pick<Plain<V1Container>, 'env' | 'envFrom'>>(
  part: T,
): T {
  const complete = (key: string, value: unknown): unknown =>
    ['secret', 'secretRef', 'secretKeyRef'].includes(key) && typeof value === 'object'
      ? { optional: true, ...value }
      : value;
  return JSON.parse(JSON.stringify(part), complete) as T;
}

/**
 * Removes the variables that come from the Secrets in `status.optionalSecrets.withheld`. Their
 * values are not valid in an environment variable, so the container would not start with them.
 */
export function withoutUnusableVariables(
  { status }: GraveyarCluster,
  container: Plain<V1Container>,
): Plain<V1Container> {
  const { withheld = [] } = status?.optionalSecrets ?? {};
  const stays = ({ name = '', optional = false }: Partial<Reference> = {}): boolean =>
    !optional || !withheld.includes(name);
  const { env: allEnv = [], envFrom: allEnvFrom = [], ...rest } = container;
  const env = allEnv.filter(({ valueFrom }) => stays(valueFrom?.secretKeyRef));
  const envFrom = allEnvFrom.filter(({ secretRef }) => stays(secretRef));
  return { ...rest, ...(env.length === 0 ? {} : { env }), ...(envFrom.length === 0 ? {} : { envFrom }) };
}
