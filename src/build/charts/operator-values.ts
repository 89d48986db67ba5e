/**
 * The values of the chart `graveyar-db-operator`. Its values.schema.json and the table in its
 * README are generated from this.
 */
import * as z from 'zod';
import { affinity, textMap, toleration, topologySpreadConstraint } from '../../../operator/api/kubernetes-fields.ts';
import { podSecurityContext } from '../../../operator/api/pod-additions.ts';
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

/** The name of a namespace (RFC 1123 label). */
const namespace = z
  .string()
  .max(63)
  .regex(/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/);

const replicas = z.int().min(1).max(5);

export const operatorValues = z
  .object({
    enabled,
    nameOverride: z
      .string()
      .max(63)
      .regex(/^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$/)
      .describe('Replaces the name of the chart in names and labels.'),
    fullnameOverride: serviceName(53).describe(
      'Name of all objects. Default: derived from the names of release and chart.',
    ),
    image: image('Repository of the image, which is the same as for servers.', 'Image of the operator.'),
    imagePullSecrets: alias('image.pullSecrets', pullSecrets),
    replicas: replicas.describe('Number of operators. One is active, the others stand by.'),
    replicaCount: alias('replicas', replicas),
    watchNamespaces: z
      .array(namespace)
      .describe('Namespaces to manage, with a Role in each. Default: all, with a ClusterRole.'),
    logLevel: z.enum(['silent', 'fatal', 'error', 'warn', 'info', 'debug']).describe('Lowest level to log.'),
    crds: z
      .object({
        enabled: z.boolean().describe('Install the CustomResourceDefinitions.'),
        keep: z
          .boolean()
          .describe('Keep the definitions, and with them all clusters and users, when the release is uninstalled.'),
      })
      .describe('Definitions of the custom resources.'),
    rbac: z
      .object({
        create: z.boolean().describe('Create roles and their bindings.'),
        secrets: z
          .boolean()
          .describe(
            'Allow reading, creating and changing Secrets of the managed namespaces. Clusters with TLS or users need this or secretNames.',
          ),
        secretNames: z
          .array(secretName.min(1))
          .describe(
            'Limits the operator to the Secrets with these names. For each cluster, list <name>-authority, <name>-tls, <name>-admin, <name>-operator, and the Secrets that its value tls names for clients and for the operator. Also list the Secret of each GraveyarUser and webhook.',
          ),
      })
      .describe('Rights of the operator.'),
    serviceAccount: z
      .object({
        create: z.boolean().describe('Create the service account.'),
        name: z
          .string()
          .max(253)
          .regex(/^([a-z0-9]([-a-z0-9.]*[a-z0-9])?)?$/)
          .describe(
            'Name of the account. Default: the name of the other objects. Required if create is false and rbac.create is true.',
          ),
        annotations: annotations.describe('Annotations of the account.'),
      })
      .describe('Service account of the operator.'),
    podAnnotations: annotations.describe('Annotations of the pods.'),
    podLabels: labels.describe('Labels of the pods.'),
    commonLabels: labels.describe('Labels of all objects.').exactOptional(),
    platformIds: z
      .boolean()
      .describe('Leaves user and group ids to the platform. Default: only on OpenShift, which requires it.')
      .exactOptional(),
    podSecurityContext: podSecurityContext
      .describe('Security context of the pods. Each field replaces its default.')
      .exactOptional(),
    resources: resources.describe('Resources of each operator.'),
    nodeSelector: textMap.describe('Labels that the nodes must have.'),
    tolerations: z.array(toleration).describe('Tolerations of the pods.'),
    affinity: affinity.describe('Affinity of the pods.'),
    topologySpreadConstraints: z
      .array(topologySpreadConstraint)
      .describe('How pods are spread. Default: over nodes and zones, if possible. An empty list turns this off.')
      .exactOptional(),
    priorityClassName: z.string().max(253).describe('Priority class of the pods.'),
    serviceMonitor: z
      .object({
        enabled: z.boolean().describe('Create a ServiceMonitor for the operator. Requires the Prometheus Operator.'),
        interval: z.string().describe('Scrape interval. Default: the global interval of Prometheus.'),
        labels: labels.describe('Labels of the ServiceMonitor, for the selector of your Prometheus.'),
      })
      .describe('Metrics for the Prometheus Operator.'),
    alerts,
    networkPolicy: z
      .object({
        enabled: z.boolean().describe('Create a NetworkPolicy that opens only the metrics port.'),
        metrics: networkPolicyPeers.describe('NetworkPolicy peers that may connect to the metrics port. Default: all.'),
      })
      .describe('Network access to the operator.'),
  })
  .describe('Values of the chart graveyar-db-operator.');
