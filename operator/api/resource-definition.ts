/**
 * Builds a CustomResourceDefinition from the schemas of a kind, as a structural OpenAPI v3 schema
 * (kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions).
 */
import * as z from 'zod';
import { API_GROUP, API_VERSION } from './graveyar-cluster.ts';

/** A part of a definition, as JSON. */
export type Schema = Record<string, unknown>;

/** What differs between the kinds. */
export interface ResourceKind {
  readonly kind: string;
  readonly plural: string;
  readonly shortName: string;
  readonly description: string;
  readonly nameLengthMax: number;
  readonly spec: z.ZodType;
  readonly status: z.ZodType;
  /** The columns that `kubectl get` prints. */
  readonly columns: readonly object[];
  /** The validation rules for the whole object. */
  readonly rules?: readonly object[];
  /** The subresources besides the status. */
  readonly subresources?: Schema;
}

export function resourceDefinition({ kind, plural, rules, ...given }: ResourceKind): Schema {
  const openAPIV3Schema = {
    type: 'object',
    description: given.description,
    required: ['spec'],
    properties: {
      apiVersion: { type: 'string', description: 'API version of this object.' },
      kind: { type: 'string', description: 'Kind of this object.' },
      metadata: { type: 'object', properties: { name: { type: 'string', maxLength: given.nameLengthMax } } },
      spec: structural(given.spec),
      // Helm and Flux take an object without a status for ready.
      status: { ...structural(given.status), default: { observedGeneration: 0 } },
    },
    ...(rules === undefined ? {} : { 'x-kubernetes-validations': rules }),
  };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${API_GROUP}` },
    spec: {
      group: API_GROUP,
      names: {
        kind,
        listKind: `${kind}List`,
        plural,
        singular: kind.toLowerCase(),
        shortNames: [given.shortName],
        categories: ['graveyar'],
      },
      scope: 'Namespaced',
      versions: [
        {
          name: API_VERSION,
          served: true,
          storage: true,
          additionalPrinterColumns: given.columns,
          subresources: { status: {}, ...given.subresources },
          schema: { openAPIV3Schema },
        },
      ],
    },
  };
}

/** JSON Schema in the subset that the API server accepts. */
function structural(schema: z.ZodType): Schema {
  const made: Schema = z.toJSONSchema(schema, {
    target: 'openapi-3.0',
    io: 'input',
    reused: 'inline',
    override: ({ jsonSchema }) => {
      const node: Schema = jsonSchema;
      // Not allowed next to `additionalProperties`.
      delete node['propertyNames'];
      if (node['x-kubernetes-int-or-string'] === true) node['anyOf'] = [{ type: 'integer' }, { type: 'string' }];
      // The bounds of safe integers are not part of the API.
      if (node['maximum'] === Number.MAX_SAFE_INTEGER) delete node['maximum'];
      if (node['minimum'] === Number.MIN_SAFE_INTEGER) delete node['minimum'];
    },
  });
  delete made['$schema'];
  completeDefaults(made);
  return made;
}

/**
 * Completes the defaults of objects: the API server validates a default before it fills in missing
 * fields.
 */
function completeDefaults(schema: Schema): void {
  const properties = (schema['properties'] ?? {}) as Record<string, Schema>;
  for (const property of Object.values(properties)) completeDefaults(property);
  const fallback = schema['default'];
  if (typeof fallback !== 'object' || fallback === null || Array.isArray(fallback)) return;
  const parts = Object.entries(properties).filter(([, property]) => 'default' in property);
  schema['default'] = {
    ...Object.fromEntries(parts.map(([key, property]) => [key, property['default']])),
    ...fallback,
  };
}
