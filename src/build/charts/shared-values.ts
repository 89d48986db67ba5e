/**
 * Schemas that the values of both charts share.
 */
import * as z from 'zod';
import { labelMap, quantityText, textMap } from '../../../operator/api/kubernetes-fields.ts';

/** `imagePullSecrets` of a pod. */
export const pullSecrets = z
  .array(z.object({ name: z.string().min(1).describe('Name of a Secret.') }))
  .describe('Secrets for pulling the image.');

/** An image reference, split up as usual in charts. */
export function image(repository: string, purpose: string) {
  return z
    .object({
      repository: z.string().min(1).describe(repository),
      // A fraction is refused: YAML reads 1.10 as 1.1.
      tag: z.union([z.string(), z.int().min(0)]).describe('Tag of the image. Default: the appVersion of the chart.'),
      digest: z
        .string()
        .regex(/^(sha256:[0-9a-f]{64})?$/)
        .describe('Digest of the image, `sha256:…`. Overrides the tag.'),
      pullPolicy: z.enum(['Always', 'IfNotPresent', 'Never']).describe('When nodes pull the image.'),
      pullSecrets,
    })
    .describe(purpose);
}

/** The switch that a parent chart names in the `condition` of its dependency. */
export const enabled = z
  .boolean()
  .describe('A parent chart can use this value as the condition of its dependency.')
  .exactOptional();

/** Another name for the value `name`, as other charts spell it. */
export function alias<T extends z.ZodType>(name: string, schema: T): z.ZodExactOptional<T> {
  return schema.describe(`Alias of ${name}.`).exactOptional();
}

const amounts = z.record(z.string(), z.union([z.number().nonnegative(), quantityText]));

/** Requests and limits of a container. Unlike in a custom resource, `0.5` may be a number. */
export const resources = z.object({
  requests: amounts.describe('Minimum resources, such as cpu and memory.').exactOptional(),
  limits: amounts.describe('Maximum resources.').exactOptional(),
});

export const annotations = textMap;

/**
 * Labels that the charts set themselves. If users could set them too, the rendered object would
 * contain the key twice, and one value would be lost.
 */
const OWN_LABELS =
  '^(helm\\.sh/chart|app\\.kubernetes\\.io/(name|instance|version|managed-by)|graveyar\\.dev/component)$';

/**
 * Accepts all labels except the chart's own. `propertyNames` is not used, because Helm's error
 * would name the wrong path.
 */
export const labels = labelMap.meta({ patternProperties: { [OWN_LABELS]: false } });

/** The name of a Secret, or an empty string for no Secret. */
export const secretName = z
  .string()
  .max(253)
  .regex(/^([a-z0-9]([-a-z0-9.]*[a-z0-9])?)?$/);

/**
 * Returns the schema of a name with which a Service name can begin, with a maximum length. If the
 * name is empty, the chart derives one.
 */
export function serviceName(longest: number): z.ZodString {
  return z
    .string()
    .max(longest)
    .regex(/^([a-z]([-a-z0-9]*[a-z0-9])?)?$/);
}

/** `networking/v1` NetworkPolicyPeer. The API server validates the fields. */
export const networkPolicyPeers = z.array(z.looseObject({}));

/** The alert rules of either chart. */
export const alerts = z
  .object({
    enabled: z.boolean().describe('Create a PrometheusRule with the alerts. Requires serviceMonitor.enabled.'),
    labels: labels.describe('Labels of the PrometheusRule, for the selector of your Prometheus.'),
    manualUrl: z
      .string()
      .describe('URL of the folder docs, for the links of alerts. By default, the links are paths in the repository.'),
  })
  .partial({ labels: true, manualUrl: true })
  .describe('Alert rules for the Prometheus Operator.')
  .exactOptional();
