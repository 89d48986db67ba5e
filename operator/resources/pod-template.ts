/**
 * The pod template of a member. It meets the restricted Pod Security Standard
 * (kubernetes.io/docs/concepts/security/pod-security-standards) and spreads members over nodes and
 * zones.
 */
import type { V1Container, V1PodSpec, V1Volume } from '@kubernetes/client-node';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { inherit, mergeMetadata } from './additions/inherited-metadata.ts';
import { securityContextOf, withAdditions } from './additions/pod-additions.ts';
import { archiveAccess } from './archive-access.ts';
import type { Plain } from './built-object.ts';
import { withOpenStore } from './disable-authentication.ts';
import { forkContainers, forkVolumes, isForking, clusterForMember } from './fork-container.ts';
import { memberContainer, VOLUME } from './member-container.ts';
import { accountName, clusterLabels, clusterSelector, LABEL, TEMPLATE_HASH_ANNOTATION } from './names.ts';
import { isSecured, SECRET_MODE, secretNames, tlsOf } from './security.ts';
import { hashOf } from './template-hash.ts';
import { trustBundles } from './trust-bundles.ts';

/** A pod template that contains its own hash. */
export interface PodTemplate {
  readonly metadata: { labels: Record<string, string>; annotations: Record<string, string> };
  readonly spec: Plain<V1PodSpec>;
}

/**
 * What a shutdown needs beyond the server's grace period, to transfer leadership and close the
 * store.
 */
const SHUTDOWN_MARGIN_SECONDS = 10;

/** Changes the template, so that pods restart and read a Secret that has become usable. */
const REPAIRS_ANNOTATION = 'graveyar.dev/secret-repairs';

/** The template of this member's pod. */
export function podTemplate(cluster: GraveyarCluster, member: string): PodTemplate {
  const { metadata, spec } = unhashedTemplate(cluster, member);
  const annotations = { ...metadata.annotations, [TEMPLATE_HASH_ANNOTATION]: templateHash(cluster) };
  return inherit(cluster, { metadata: { ...metadata, annotations }, spec: withOpenStore(cluster, spec) });
}

/** The template hash for the current spec, the same for all members. */
export function templateHash(cluster: GraveyarCluster): string {
  return hashOf(unhashedTemplate(cluster, ''));
}

/**
 * Returns the part of the template that the hash covers. The labels that {@link inherit} derives
 * are not worth a restart, so a member that lacks them gets them with its next template.
 */
export function unhashedTemplate(cluster: GraveyarCluster, member: string): PodTemplate {
  return {
    metadata: podMetadata(cluster, { [LABEL.member]: member }),
    spec: withAdditions(cluster, podSpec(clusterForMember(cluster, member), member)),
  };
}

/** Returns the metadata of the pods of both engines. */
export function podMetadata(cluster: GraveyarCluster, own: Record<string, string> = {}): PodTemplate['metadata'] {
  const { metadata, spec } = cluster;
  const labels = { ...clusterLabels(metadata.name), ...own };
  const { repairs = 0 } = cluster.status?.optionalSecrets ?? {};
  const annotations = {
    ...trustBundles(cluster).annotations,
    ...(repairs === 0 ? {} : { [REPAIRS_ANNOTATION]: String(repairs) }),
  };
  return { annotations: {}, ...mergeMetadata(spec.inheritedMetadata, spec.pod, { labels, annotations }) };
}

function podSpec(cluster: GraveyarCluster, member: string): Plain<V1PodSpec> {
  return {
    automountServiceAccountToken: true,
    ...(isForking(cluster) ? { initContainers: forkContainers(cluster, member) } : {}),
    ...serverPodSpec(cluster, memberContainer(cluster, member)),
  };
}

/** What the pods of both engines have in common. */
export function serverPodSpec(cluster: GraveyarCluster, container: Plain<V1Container>): Plain<V1PodSpec> {
  const { image, scheduling, settings } = cluster.spec;
  return {
    containers: [container],
    // The variables for Services are not used.
    enableServiceLinks: false,
    ...(image.pullSecrets.length === 0 ? {} : { imagePullSecrets: image.pullSecrets }),
    securityContext: securityContextOf(cluster),
    serviceAccountName: accountName(cluster.metadata.name),
    terminationGracePeriodSeconds: settings.gracePeriodSeconds + SHUTDOWN_MARGIN_SECONDS,
    topologySpreadConstraints: spread(cluster),
    volumes: [...volumes(cluster), ...forkVolumes(cluster)],
    ...(scheduling.nodeSelector === undefined ? {} : { nodeSelector: scheduling.nodeSelector }),
    ...(scheduling.affinity === undefined ? {} : { affinity: scheduling.affinity }),
    ...(scheduling.tolerations === undefined ? {} : { tolerations: scheduling.tolerations }),
    ...(scheduling.priorityClassName === undefined ? {} : { priorityClassName: scheduling.priorityClassName }),
  };
}

/** Spreading is only preferred, because three members on one node are better than no members. */
function spread(cluster: GraveyarCluster): NonNullable<Plain<V1PodSpec>['topologySpreadConstraints']> {
  const labelSelector = { matchLabels: clusterSelector(cluster.metadata.name) };
  const given = cluster.spec.scheduling.topologySpreadConstraints;
  if (given !== undefined) return given.map((constraint) => ({ labelSelector, ...constraint }));
  return ['kubernetes.io/hostname', 'topology.kubernetes.io/zone'].map((topologyKey) => ({
    maxSkew: 1,
    topologyKey,
    whenUnsatisfiable: 'ScheduleAnyway',
    labelSelector,
  }));
}

function volumes(cluster: GraveyarCluster): Plain<V1Volume>[] {
  const { client, peers } = tlsOf(cluster);
  const names = isSecured(cluster) ? secretNames(cluster.metadata.name) : null;
  const secret = (name: string, secretName: string | undefined): Plain<V1Volume>[] =>
    secretName === undefined ? [] : [{ name, secret: { secretName, defaultMode: SECRET_MODE } }];
  return [
    { name: VOLUME.scratch, emptyDir: {} },
    ...secret(VOLUME.clientTls, client?.secretName),
    ...secret(VOLUME.clientAuthority, client?.clientAuthoritySecretName),
    ...secret(VOLUME.peerTls, peers?.secretName),
    ...secret(VOLUME.admin, names?.admin),
    ...secret(VOLUME.operator, names?.operator),
    ...trustBundles(cluster).volumes,
    ...(archiveAccess('backup', cluster.spec.backup)?.volumes ?? []),
  ];
}
