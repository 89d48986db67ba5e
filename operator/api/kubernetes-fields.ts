/**
 * Parts of a pod that a GraveyarCluster passes through: resources, affinity, tolerations and so on,
 * with the field names of `core/v1` (k8s.io/api/core/v1/types.go). Only their structure is
 * validated here; Kubernetes validates the rest.
 */
import * as z from 'zod';

/** The syntax of k8s.io/apimachinery/pkg/api/resource/quantity.go. */
const QUANTITY = /^\+?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE][+-]?[0-9]+))?$/;

/**
 * The syntax of label values (k8s.io/apimachinery/pkg/util/validation): at most 63 characters, or
 * empty.
 */
const LABEL_VALUE = /^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$/;

/** A quantity such as `10Gi` or `500m`. */
export const quantityText = z.string().regex(QUANTITY).max(32);

/** A quantity in YAML, where `2` is a number. */
const quantity = z
  .union([z.int().nonnegative(), quantityText])
  .meta({ 'x-kubernetes-int-or-string': true, pattern: QUANTITY.source, minimum: 0 });

const quantities = (what: string): z.ZodRecord<z.ZodString, typeof quantity> =>
  z.record(z.string(), quantity).meta({ description: what });

/** Requests and limits of a container. */
export const resources = z.object({
  requests: quantities('Minimum resources, such as cpu and memory.').exactOptional(),
  limits: quantities('Maximum resources.').exactOptional(),
});

/** The name of a Secret. */
export const secretName = z
  .string()
  .min(1)
  .max(253)
  .regex(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/);

/** Labels or annotations. */
export const textMap = z.record(z.string(), z.string());

/** Labels, with the length limit of Kubernetes. */
export const labelMap = z.record(z.string(), z.string().max(63).regex(LABEL_VALUE));

const requirement = (what: string, operators: readonly [string, ...string[]]) =>
  z.object({
    key: z.string().describe(`Key of the ${what}.`),
    operator: z.enum(operators).describe('Relation of the key to the values.'),
    values: z.array(z.string()).describe('Values to compare with.').exactOptional(),
  });

const labelRequirement = requirement('label', ['In', 'NotIn', 'Exists', 'DoesNotExist']);
const nodeRequirement = requirement('label or field', ['In', 'NotIn', 'Exists', 'DoesNotExist', 'Gt', 'Lt']);
const weight = z.int().min(1).max(100).describe('Weight of this preference, 1 to 100.');

/** `meta/v1` LabelSelector. */
export const labelSelector = z.object({
  matchLabels: textMap.describe('Labels and their values.').exactOptional(),
  matchExpressions: z.array(labelRequirement).describe('Requirements that must all be met.').exactOptional(),
});

const nodeTerm = z.object({
  matchExpressions: z.array(nodeRequirement).describe('Requirements for labels of the node.').exactOptional(),
  matchFields: z.array(nodeRequirement).describe('Requirements for fields of the node.').exactOptional(),
});

const podTerm = z.object({
  labelSelector: labelSelector.describe('Selects the pods.').exactOptional(),
  namespaceSelector: labelSelector.describe('Selects the namespaces of the pods.').exactOptional(),
  namespaces: z.array(z.string()).describe('Namespaces of the pods.').exactOptional(),
  topologyKey: z.string().min(1).describe('Label of nodes. Nodes with the same value form one topology domain.'),
  matchLabelKeys: z.array(z.string()).describe('Labels whose values must match those of the pod.').exactOptional(),
  mismatchLabelKeys: z
    .array(z.string())
    .describe('Labels whose values must differ from those of the pod.')
    .exactOptional(),
});

const podTerms = {
  requiredDuringSchedulingIgnoredDuringExecution: z
    .array(podTerm)
    .describe('Requirements for scheduling.')
    .exactOptional(),
  preferredDuringSchedulingIgnoredDuringExecution: z
    .array(z.object({ weight, podAffinityTerm: podTerm.describe('The preference.') }))
    .describe('Weighted preferences for scheduling.')
    .exactOptional(),
};

/** `core/v1` Affinity. */
export const affinity = z.object({
  nodeAffinity: z
    .object({
      requiredDuringSchedulingIgnoredDuringExecution: z
        .object({ nodeSelectorTerms: z.array(nodeTerm).describe('Alternatives, of which one must be met.') })
        .describe('Requirements for scheduling.')
        .exactOptional(),
      preferredDuringSchedulingIgnoredDuringExecution: z
        .array(z.object({ weight, preference: nodeTerm.describe('The preference.') }))
        .describe('Weighted preferences for scheduling.')
        .exactOptional(),
    })
    .describe('Affinity to nodes.')
    .exactOptional(),
  podAffinity: z.object(podTerms).describe('Affinity to other pods.').exactOptional(),
  podAntiAffinity: z.object(podTerms).describe('Anti-affinity to other pods.').exactOptional(),
});

/** `core/v1` Toleration. */
export const toleration = z.object({
  key: z.string().describe('Key of the taint. Without a key, operator Exists matches every taint.').exactOptional(),
  operator: z.enum(['Exists', 'Equal']).describe('Relation of the key to the value. Default: Equal.').exactOptional(),
  value: z.string().describe('Value of the taint.').exactOptional(),
  effect: z
    .enum(['NoSchedule', 'PreferNoSchedule', 'NoExecute'])
    .describe('Effect to tolerate. Default: all effects.')
    .exactOptional(),
  tolerationSeconds: z.int().describe('How long NoExecute is tolerated, in seconds. Default: forever.').exactOptional(),
});

/** `core/v1` TopologySpreadConstraint. */
export const topologySpreadConstraint = z.object({
  maxSkew: z.int().min(1).describe('Largest difference in the number of pods between topology domains.'),
  topologyKey: z.string().min(1).describe('Label of nodes. Nodes with the same value form one topology domain.'),
  whenUnsatisfiable: z
    .enum(['DoNotSchedule', 'ScheduleAnyway'])
    .describe('What to do if the constraint cannot be met.'),
  minDomains: z.int().min(1).describe('Minimum number of topology domains.').exactOptional(),
  labelSelector: labelSelector.describe('Pods to count. Default: the pods of the cluster.').exactOptional(),
  matchLabelKeys: z.array(z.string()).describe('Labels whose values must match those of the pod.').exactOptional(),
  nodeAffinityPolicy: z
    .enum(['Honor', 'Ignore'])
    .describe('Whether nodes excluded by node affinity are ignored.')
    .exactOptional(),
  nodeTaintsPolicy: z
    .enum(['Honor', 'Ignore'])
    .describe('Whether nodes with untolerated taints are ignored.')
    .exactOptional(),
});
