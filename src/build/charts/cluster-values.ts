/**
 * The values of the chart `graveyar-db`: mostly the spec of its GraveyarCluster, with the names
 * that charts usually have for images. Its values.schema.json and the table in its README are
 * generated from this.
 */
import * as z from 'zod';
import { clusterSpec } from '../../../operator/api/cluster-spec.ts';
import { CQL_SERVERS_MAX } from '../../../operator/api/cql-storage.ts';
import { CLUSTER_NAME_MAX } from '../../../operator/api/custom-resource-definition.ts';
import { clusterReference, userSpec } from '../../../operator/api/users/graveyar-user.ts';
import { USER_NAME_MAX } from '../../../operator/api/users/user-definition.ts';
import {
  alerts,
  alias,
  annotations,
  enabled,
  image,
  labels,
  networkPolicyPeers,
  pullSecrets,
  resources,
  secretName,
  serviceName,
} from './shared-values.ts';

const spec = clusterSpec.shape;
const servers = z.int().min(1).max(CQL_SERVERS_MAX);

const pod = spec.pod.unwrap().shape;
const scheduling = spec.scheduling.unwrap().shape;
const settings = spec.settings.unwrap();

/** YAML reads the size 0 as a number. */
function orZero(size: z.ZodExactOptional<z.ZodString>): z.ZodExactOptional {
  const text = size.unwrap();
  return z
    .union([text, z.int().min(0).max(0)])
    .describe(text.description ?? '')
    .exactOptional();
}

const label = clusterReference.shape.name;
const user = userSpec.omit({ cluster: true }).extend({
  name: label.max(USER_NAME_MAX).describe('Name of the GraveyarUser.'),
  namespace: label.describe('An existing namespace. Default: the namespace of the release.').exactOptional(),
});

/** `templates/_values.tpl` folds these aliases into the other values. */
const aliases = {
  replicaCount: alias('replicas', servers),
  imagePullSecrets: alias('image.pullSecrets', pullSecrets),
  podLabels: alias('pod.labels', pod.labels.unwrap()),
  podAnnotations: alias('pod.annotations', annotations),
  podSecurityContext: alias('pod.securityContext', pod.securityContext.unwrap()),
  nodeSelector: alias('scheduling.nodeSelector', scheduling.nodeSelector.unwrap()),
  tolerations: alias('scheduling.tolerations', scheduling.tolerations.unwrap()),
  affinity: alias('scheduling.affinity', scheduling.affinity.unwrap()),
  topologySpreadConstraints: alias(
    'scheduling.topologySpreadConstraints',
    scheduling.topologySpreadConstraints.unwrap(),
  ),
  priorityClassName: alias('scheduling.priorityClassName', scheduling.priorityClassName.unwrap()),
  extraEnv: alias('env', spec.env.unwrap()),
  extraEnvFrom: alias('envFrom', spec.envFrom.unwrap()),
  extraVolumes: alias('volumes', spec.volumes.unwrap()),
  extraVolumeMounts: alias('volumeMounts', spec.volumeMounts.unwrap()),
};

export const clusterValues = z
  .object({
    enabled,
    fullnameOverride: serviceName(CLUSTER_NAME_MAX).describe(
      'Name of the GraveyarCluster and prefix of its Services. Default: the name of the release.',
    ),
    replicas: servers.describe(`Number of voting members: 1, 3 or 5. With storage.cql: 1 to ${CQL_SERVERS_MAX}.`),
    image: image('Repository of the server image.', 'Image of the members.'),
    storage: spec.storage,
    autoscaling: z
      .object({
        enabled: z.boolean().describe('Create a HorizontalPodAutoscaler, and ignore replicas. Requires storage.cql.'),
        minReplicas: servers.describe('Smallest number of servers.'),
        maxReplicas: servers.describe('Largest number of servers.'),
        cpuPercent: z.int().min(1).describe('Average CPU usage to aim for, in percent of resources.requests.cpu.'),
      })
      .describe('Scaling by load.')
      // `helm upgrade --reuse-values` of an earlier release lacks this value.
      .exactOptional(),
    bootstrap: spec.bootstrap,
    hibernate: spec.hibernate,
    standby: spec.standby,
    standbyHost: spec.standbyHost,
    peerDomain: spec.peerDomain,
    backup: spec.backup,
    serviceAccount: spec.serviceAccount,
    resources: resources.describe('Resources of each member.').exactOptional(),
    security: spec.security,
    tls: spec.tls,
    access: spec.access,
    users: z
      .array(user)
      .describe(
        'Users with their Secrets. Each entry has a name, grants, and optionally a namespace and the other fields of a GraveyarUser. Each entry also adds a rule to access, which allows its namespace these grants.',
      )
      .exactOptional(),
    certManager: z
      .object({
        issuer: z
          .object({
            name: secretName.describe(
              'Name of the issuer. It must be a private authority that puts ca.crt into Secrets. Default: the operator issues the certificates.',
            ),
            kind: z.string().min(1).describe('Kind of the issuer.'),
            group: z.string().min(1).describe('API group of the issuer.'),
          })
          .describe('Issuer of the certificates.'),
      })
      .describe('Certificates from cert-manager.'),
    scheduling: spec.scheduling,
    settings: settings
      .extend({ reclaimRate: orZero(settings.shape.reclaimRate), diskReserve: orZero(settings.shape.diskReserve) })
      .prefault({})
      .describe(spec.settings.description ?? ''),
    config: z
      .record(z.string(), z.unknown())
      .describe(`${spec.config.unwrap().description ?? ''} Lists and maps may be written as YAML.`)
      .exactOptional(),
    env: spec.env,
    envFrom: spec.envFrom,
    volumes: spec.volumes,
    volumeMounts: spec.volumeMounts,
    service: spec.service,
    pod: spec.pod,
    inheritedMetadata: spec.inheritedMetadata,
    clusterDomain: spec.clusterDomain,
    paused: z.boolean().describe('Pause the operator for this cluster.'),
    annotations: annotations.describe('Annotations of the GraveyarCluster.'),
    labels: labels.describe('Labels of the GraveyarCluster.'),
    commonLabels: labels.describe('Labels of all objects, both of the chart and of the operator.').exactOptional(),
    serviceMonitor: z
      .object({
        enabled: z.boolean().describe('Create a ServiceMonitor for the members. Requires the Prometheus Operator.'),
        interval: z.string().describe('Scrape interval. Default: the global interval of Prometheus.'),
        labels: labels.describe('Labels of the ServiceMonitor, for the selector of your Prometheus.'),
      })
      .describe('Metrics for the Prometheus Operator.'),
    alerts,
    dashboard: z
      .object({
        enabled: z.boolean().describe('Create a ConfigMap with the Grafana dashboard.'),
        labels: labels.describe("Labels of the ConfigMap, for Grafana's sidecar."),
      })
      .describe('The dashboard for Grafana.')
      .exactOptional(),
    networkPolicy: z
      .object({
        enabled: z
          .boolean()
          .describe('Create a NetworkPolicy: the peer port is open to members only, the client port to clients.'),
        clients: networkPolicyPeers.describe(
          'NetworkPolicy peers that may connect to the client port, config.kurrentPort and config.webPort. The operator may always connect to the client port. Default: all.',
        ),
        metrics: networkPolicyPeers.describe(
          'NetworkPolicy peers that may connect to the metrics port. That port serves them the web page and the HTTP API only with config.web=on and without config.webPort. Default: all.',
        ),
        otherSite: networkPolicyPeers
          .describe('NetworkPolicy peers for the members at the other site. Required with standby or standbyHost.')
          .exactOptional(),
        egress: z
          .array(z.looseObject({}))
          .describe(
            'NetworkPolicy egress rules, for example for the receivers of webhooks. With any rule, members reach only each other, DNS and what the rules allow, so include the API server, the backup target, the CQL database and the JWT issuer. Default: the policy does not cover egress.',
          )
          .exactOptional(),
      })
      .describe('Network access to the members.'),
    verifier: z
      .object({
        enabled: z.boolean().describe('Run `graveyar verify` in a pod, for chaos tests.'),
        rate: z.int().min(1).max(10_000).describe('Events that it appends per second.'),
        maxPauseSeconds: z.int().min(1).max(86_400).describe('A longer wait of an append is a violation.'),
        labels: labels.describe('Labels of its pod, which has none of those of the members.').exactOptional(),
      })
      .partial()
      .describe('The verifier.')
      .exactOptional(),
    test: z
      .object({
        enabled: z.boolean().describe('Create a test pod for `helm test`, which appends an event and reads it back.'),
        secretName: secretName.describe(
          'Secret of type kubernetes.io/tls with the client certificate of the test and the verifier, if clients need one. Default: tls.client.operatorSecretName.',
        ),
        labels: labels.describe('Labels of the test pod, for example to keep a sidecar out.').exactOptional(),
        annotations: annotations.describe('Annotations of the test pod.').exactOptional(),
      })
      .describe('Test of the release.'),
    ...aliases,
  })
  .describe('Values of the chart graveyar-db.');
