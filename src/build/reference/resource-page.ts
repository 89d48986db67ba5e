/**
 * The reference of the custom resources, from their definitions.
 */
import { customResourceDefinition } from '../../../operator/api/custom-resource-definition.ts';
import { API_GROUP, API_VERSION, KIND } from '../../../operator/api/graveyar-cluster.ts';
import { USER_KIND } from '../../../operator/api/users/graveyar-user.ts';
import { OBJECT_RESOURCES, objectDefinition } from '../../../operator/api/users/object-definitions.ts';
import { USER_NAME_MAX, userDefinition } from '../../../operator/api/users/user-definition.ts';
import { code, page, plain } from './markdown.ts';

/** The fields of OpenAPI that are used. */
interface Schema {
  readonly description?: string;
  readonly default?: unknown;
  readonly enum?: readonly string[];
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
}

interface Definition {
  readonly spec: { readonly versions: readonly { readonly schema: { readonly openAPIV3Schema: Schema } }[] };
}

/** Fields that Kubernetes or another entry documents. Their parts are not listed. */
const AS_IN_KUBERNETES = new Set([
  'affinity',
  'tolerations',
  'topologySpreadConstraints',
  'pullSecrets',
  'conditions',
  'env',
  'envFrom',
  'volumes',
  'volumeMounts',
  'securityContext',
  'selector',
  'rw',
  'r',
]);

function fields(schema: Schema | undefined, prefix: string): string[] {
  return Object.entries(schema?.properties ?? {}).flatMap(([key, field]) => {
    const inner = field.items ?? field;
    const parts = AS_IN_KUBERNETES.has(key) ? [] : fields(inner, `${prefix}${key}${inner === field ? '' : '[]'}.`);
    const hasDefault = field.default !== undefined && parts.length === 0;
    const notes = [
      ...(schema?.required?.includes(key) === true ? ['required'] : []),
      ...(hasDefault ? [`default ${code(JSON.stringify(field.default))}`] : []),
    ];
    const head = code(prefix + key) + notes.map((note) => ` (${note})`).join('');
    return [`- ${head}: ${plain(field.description ?? '')}`, ...parts];
  });
}

function resourcePage(definition: unknown, kind: string, origin: string): string {
  const { spec, status } = (definition as Definition).spec.versions[0]?.schema.openAPIV3Schema.properties ?? {};
  return page(
    `The ${kind} resource`,
    `\`kubectl explain ${kind.toLowerCase()}.spec\` also shows these descriptions. The API version is \`${API_GROUP}/${API_VERSION}\`. ${origin} A required field is required only if its parent is set.`,
    '## spec',
    fields(spec, '').join('\n'),
    '## status',
    fields(status, '').join('\n').replaceAll(' (required)', ''),
  );
}

export function clusterPage(): string {
  const origin = `The [chart](../../charts/graveyar-db/README.md)
writes the resource for you; see [Kubernetes](../operating/kubernetes.md).`;
  return resourcePage(customResourceDefinition(), KIND, origin);
}

/** Returns the path and the page of each resource that declares an object of the store. */
export function objectPages(): [string, string][] {
  const origin = 'See [Declare consumer groups, projections and indexes](../operating/kubernetes/objects.md).';
  return OBJECT_RESOURCES.map((resource) => [
    `docs/reference/${resource.kind.toLowerCase()}.md`,
    resourcePage(objectDefinition(resource), resource.kind, origin),
  ]);
}

export function userPage(): string {
  const origin = `See [Give an application access](../operating/kubernetes/access.md).
The name of a GraveyarUser has at most ${USER_NAME_MAX} characters.`;
  return resourcePage(userDefinition(), USER_KIND, origin);
}
