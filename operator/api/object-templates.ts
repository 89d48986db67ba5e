/**
 * The parts of a GraveyarCluster that shape its objects: their metadata, the Services, the claims
 * and the pods.
 */
import * as z from 'zod';
import { labelMap, labelSelector, textMap } from './kubernetes-fields.ts';
import { rules } from './member-settings.ts';
import type { Rule } from './member-settings.ts';
import { podSecurityContext } from './pod-additions.ts';

const labels = labelMap.meta({
  maxProperties: 64,
  ...rules({
    rule: "!self.exists(key, key.startsWith('graveyar.dev/') || key in ['app.kubernetes.io/name', 'app.kubernetes.io/instance', 'app.kubernetes.io/managed-by'])",
    message:
      'labels that begin with graveyar.dev/, and the labels name, instance and managed-by of app.kubernetes.io/, are set by the operator',
  }),
});

const annotations = textMap.meta({
  maxProperties: 64,
  ...rules({
    rule: "!self.exists(key, key.startsWith('graveyar.dev/'))",
    message: 'annotations that begin with graveyar.dev/ are set by the operator',
  }),
});

const metadataOf = (what: string) =>
  z.object({
    labels: labels.describe(`Additional labels of ${what}.`).exactOptional(),
    annotations: annotations.describe(`Additional annotations of ${what}.`).exactOptional(),
  });

export const inheritedMetadata = metadataOf('all objects of the cluster').describe(
  'Metadata of all objects of the cluster. A change restarts members one at a time.',
);

export const pod = z.object({
  labels: labels.default({}).describe('Additional labels of the pods.'),
  annotations: annotations.default({}).describe('Additional annotations of the pods.'),
  platformIds: z
    .boolean()
    .describe(
      'Leaves user and group ids to the platform, as OpenShift requires. Default: false; the chart sets it on OpenShift.',
    )
    .exactOptional(),
  securityContext: podSecurityContext
    .describe('Security context of the pods. Each field replaces its default. The image works with any user id.')
    .exactOptional(),
});

export const claimTemplate = metadataOf('the claims, existing ones included')
  .extend({
    accessModes: z
      .array(z.enum(['ReadWriteOnce', 'ReadWriteOncePod']))
      .length(1)
      .describe('ReadWriteOnce (the default) or ReadWriteOncePod, as a list. Only for members that are created later.')
      .exactOptional(),
    selector: labelSelector
      .describe('Selects among existing PersistentVolumes. Only for members that are created later.')
      .exactOptional(),
    volumeAttributesClassName: z
      .string()
      .min(1)
      .max(253)
      .describe('VolumeAttributesClass of the claims, existing ones included.')
      .exactOptional(),
  })
  .describe('Additional fields of the volume claims. Not allowed with storage.cql.');

const serviceType = z.enum(['ClusterIP', 'NodePort', 'LoadBalancer']);
const trafficPolicy = z.enum(['Cluster', 'Local']);
const word = z.string().min(1).max(253);
const range = z
  .string()
  .max(43)
  .regex(/^[0-9A-Fa-f:.]+\/[0-9]{1,3}$/);

const serviceFields = {
  labels: labels.describe('Additional labels.').exactOptional(),
  loadBalancerSourceRanges: z
    .array(range)
    .max(256)
    .describe('Networks that may reach the load balancer, such as 192.0.2.0/24. Default: all.')
    .exactOptional(),
  loadBalancerClass: word
    .describe('Implementation of the load balancer. Kubernetes does not allow changing it later.')
    .exactOptional(),
  allocateLoadBalancerNodePorts: z.boolean().describe('Whether the load balancer needs node ports.').exactOptional(),
  externalTrafficPolicy: trafficPolicy
    .describe('With Local, the members see the addresses of external clients.')
    .exactOptional(),
  internalTrafficPolicy: trafficPolicy
    .describe('With Local, a client reaches only the pods on its own node.')
    .exactOptional(),
  trafficDistribution: word.describe('Which pods are preferred, such as PreferClose.').exactOptional(),
  sessionAffinity: z.enum(['None', 'ClientIP']).describe('Whether a client stays with one pod.').exactOptional(),
};

const oneService = z.object({
  type: serviceType.describe('Type of the Service.').exactOptional(),
  annotations: annotations.describe('Additional annotations.').exactOptional(),
  ...serviceFields,
  loadBalancerIP: word.describe('Address of the load balancer, where the platform supports that.').exactOptional(),
  nodePort: z.int().min(1).max(65_535).describe('Port on the nodes. Default: a free one.').exactOptional(),
});

/** The fields that Kubernetes accepts only for some types of Service. */
export const TYPES_WITH_FIELD: Readonly<Record<string, readonly string[]>> = {
  loadBalancerSourceRanges: ['LoadBalancer'],
  loadBalancerClass: ['LoadBalancer'],
  loadBalancerIP: ['LoadBalancer'],
  allocateLoadBalancerNodePorts: ['LoadBalancer'],
  externalTrafficPolicy: ['NodePort', 'LoadBalancer'],
  nodePort: ['NodePort', 'LoadBalancer'],
};

/** A field that no Service can have is refused. Charts often pass an empty list of ranges. */
function typeRule([field, types]: [string, readonly string[]]): Rule {
  const fits = (one: string): string =>
    `(has(self.${one}) && has(self.${one}.type) ? self.${one}.type : self.type) in ['${types.join("', '")}']`;
  const lacks = (path: string): string =>
    `!has(${path})${field === 'loadBalancerSourceRanges' ? ` || ${path}.size() == 0` : ''}`;
  const message = `${field} needs the type ${types.join(' or ')}`;
  const own = ['rw', 'r'].map((one) => `(!has(self.${one}) || ${lacks(`self.${one}.${field}`)} || ${fits(one)})`);
  const shared = field in serviceFields ? [`(${lacks(`self.${field}`)} || ${fits('rw')} || ${fits('r')})`] : [];
  return { rule: [...shared, ...own].join(' && '), message };
}

export const service = z
  .object({
    type: serviceType
      .default('ClusterIP')
      .describe('Type of the Services <name>-rw (leader) and <name>-r (ready members).'),
    annotations: textMap.default({}).describe('Annotations of both Services.'),
    ...serviceFields,
    ipFamilyPolicy: z
      .enum(['SingleStack', 'PreferDualStack', 'RequireDualStack'])
      .describe('Whether all Services, <name>-peers included, have both IP families.')
      .exactOptional(),
    ipFamilies: z
      .array(z.enum(['IPv4', 'IPv6']))
      .max(2)
      .describe('IP families of all Services. Kubernetes does not allow changing the first family later.')
      .exactOptional(),
    rw: oneService
      .describe(
        'Settings for the Service <name>-rw only. Takes loadBalancerIP, nodePort, and the fields of service except the IP families.',
      )
      .exactOptional(),
    r: oneService
      .describe('Settings for the Service <name>-r only. Takes the same fields as service.rw.')
      .exactOptional(),
  })
  .meta(rules(...Object.entries(TYPES_WITH_FIELD).map(typeRule)));
