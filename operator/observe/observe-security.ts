/**
 * Translates a cluster's Secrets for the plan: what to write, which must not be used, and which
 * certificates members get next. Pure.
 */
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import type { TlsStatus } from '../api/security.ts';
import type { Problem } from '../plan/action.ts';
import type { Observed } from '../plan/observed.ts';
import { lacksSecrets, secretTasks } from '../plan/secrets.ts';
import type { ObservedSecrets } from '../plan/secrets.ts';
import { describeMove, nextTls } from '../plan/certificate-move.ts';
import type { FoundAuthorities } from '../plan/certificate-move.ts';
import { cqlTemplateHash } from '../resources/cql-deployment.ts';
import { LABEL, TEMPLATE_HASH_ANNOTATION } from '../resources/names.ts';
import { templateHash } from '../resources/pod-template.ts';
import { certificateHosts, isSecured, issuesCertificates, secretNames, wantedSecrets } from '../resources/security.ts';
import type { ClusterObjects } from './cluster-objects.ts';
import { serverPods } from './observe-cql.ts';
import { memberPods, ownStatefulSets } from './members/member-objects.ts';

/** What was read of the Secrets. */
export interface ReadSecrets {
  /** The Secrets that the operator makes, or null if they are not needed or cannot be read. */
  readonly secrets: ObservedSecrets | null;
  /** See `readAuthorities`. It is absent if no authorities were needed. */
  readonly authorities?: ReadonlyMap<string, FoundAuthorities>;
  /** RFC 3339, whole seconds. */
  readonly now: string;
}

/** Returns the part of the plan's input that depends on Secrets. */
export function observeSecurity(
  cluster: GraveyarCluster,
  objects: ClusterObjects,
  { secrets, authorities = new Map(), now }: ReadSecrets,
): Pick<Observed, 'secretTasks' | 'lacksSecrets' | 'secretProblem' | 'certificates' | 'hasNewAuthority'> {
  const { status = {} } = cluster;
  const hosts = issuesCertificates(cluster) ? certificateHosts(cluster) : null;
  const refusal = secrets === null ? null : problemWithSecrets(cluster, objects, secrets);
  const lacks = secrets === null ? isSecured(cluster) : refusal !== null || lacksSecrets(secrets, hosts);
  const recorded = status.clusterId === undefined ? undefined : status.tls;
  const wanted = wantedSecrets(cluster);
  const next =
    lacks && recorded !== undefined
      ? { tls: recorded, error: null }
      : nextTls({ recorded, wanted, found: authorities, isRolledOut: isRolledOut(cluster, objects), now });
  const message = `members keep their current certificates: ${next.error ?? ''}`;
  const usesTls = Object.keys(wanted).length > 0;
  return {
    hasNewAuthority: hasNewAuthority(cluster, secrets, next.tls),
    secretTasks:
      secrets === null || refusal?.reason === 'SecretConflict' ? [] : secretTasks(secrets, hosts, Date.parse(now)),
    lacksSecrets: lacks,
    secretProblem: refusal ?? (next.error === null ? null : { reason: 'SecretUnusable', message }),
    certificates: usesTls ? { status: next.tls, pending: describeMove(status.tls, next) } : null,
  };
}

function hasNewAuthority({ metadata }: GraveyarCluster, own: ObservedSecrets | null, tls: TlsStatus): boolean {
  const { peers } = tls.secrets;
  if (tls.move !== undefined && tls.move.to.peers !== peers) return true;
  if (own === null || peers !== secretNames(metadata.name).certificate) return false;
  return own.trusted.some(({ id }) => id !== own.authority?.id);
}

/** Returns why no pod may start with the Secrets, or null if pods may start. */
function problemWithSecrets(
  cluster: GraveyarCluster,
  objects: ClusterObjects,
  secrets: ObservedSecrets,
): Problem | null {
  const { name } = cluster.metadata;
  const names = secretNames(name);
  const mounted = mountedSecrets(cluster, objects);
  // Members that have a Secret already keep it: stopping their repair would protect nothing.
  const conflicts = secrets.foreign
    .filter((which) => !mounted.has(names[which]) && (which !== 'certificate' || issuesCertificates(cluster)))
    .map((which) => {
      const give =
        which === 'certificate'
          ? 'name it in spec.tls.client and spec.tls.peers'
          : `run "kubectl label secret ${names[which]} ${LABEL.cluster}=${name}"`;
      return `Secret ${names[which]} already exists, but the operator did not create it and has not been told to use it: to use it, ${give}; otherwise delete it, or choose another name for the cluster`;
    });
  if (conflicts.length > 0) return { reason: 'SecretConflict', message: conflicts.join('. '), persistent: true };
  if (secrets.passwordError === null) return null;
  return {
    reason: 'SecretUnusable',
    persistent: true,
    message: `the password in Secret ${names.admin} ${secrets.passwordError}`,
  };
}

function mountedSecrets(cluster: GraveyarCluster, { statefulSets, pods }: ClusterObjects): ReadonlySet<string> {
  const templates = ownStatefulSets(cluster, statefulSets).flatMap(({ spec }) => spec?.template ?? []);
  const volumes = [...templates, ...pods].flatMap(({ spec }) => spec?.volumes ?? []);
  return new Set(volumes.flatMap(({ secret }) => secret?.secretName ?? []));
}

function isRolledOut(cluster: GraveyarCluster, { statefulSets, pods }: ClusterObjects): boolean {
  if (cluster.status?.tls?.move === undefined) return true;
  const { cql } = cluster.spec.storage;
  const [hash, all] =
    cql === undefined
      ? [templateHash(cluster), [...ownStatefulSets(cluster, statefulSets), ...memberPods(pods)]]
      : [cqlTemplateHash(cluster, cql), serverPods(pods).map(([, pod]) => pod)];
  return all.every(({ metadata }) => metadata?.annotations?.[TEMPLATE_HASH_ANNOTATION] === hash);
}
