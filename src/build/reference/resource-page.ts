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

/** Fields in which the operator tracks its own work. Only `kubectl explain` lists their parts. */
const OPERATOR_STATE = new Set([
  'status.bootstrapMember',
  'status.founder',
  'status.bootstrap',
  'status.tls.secrets',
  'status.tls.move.to',
  'status.tls.move.authorities',
  'status.optionalSecrets',
]);

/** A description of at most this many characters is repeated instead of referred to. */
const SHORT_DESCRIPTION = 50;

/** Returns a line for each field. `described` collects where each long description first occurs. */
function fields(schema: Schema | undefined, prefix: string, described: Map<string, string>): string[] {
  return Object.entries(schema?.properties ?? {}).flatMap(([key, field]) => {
    const inner = field.items ?? field;
    const parts =
      AS_IN_KUBERNETES.has(key) || OPERATOR_STATE.has(prefix + key)
        ? []
        : fields(inner, `${prefix}${key}${inner === field ? '' : '[]'}.`, described);
    const hasDefault = field.default !== undefined && parts.length === 0;
    const notes = [
      ...(schema?.required?.includes(key) === true ? ['required'] : []),
      ...(hasDefault ? [`default ${code(JSON.stringify(field.default))}`] : []),
    ];
    const head = code(prefix + key) + notes.map((note) => ` (${note})`).join('');
    const description = plain(field.description ?? '');
    const first = described.get(description);
    if (first === undefined && description.length > SHORT_DESCRIPTION) described.set(description, prefix + key);
    return [`- ${head}: ${first === undefined ? description : `See ${code(first)}.`}`, ...parts];
  });
}

interface FieldLists {
  readonly spec: readonly string[];
  readonly status: readonly string[];
}

function fieldLists(definition: unknown): FieldLists {
  const { spec, status } = (definition as Definition).spec.versions[0]?.schema.openAPIV3Schema.properties ?? {};
  const described = new Map<string, string>();
  return {
    spec: fields(spec, 'spec.', described),
    status: fields(status, 'status.', described).map((line) => line.replace(' (required)', '')),
  };
}

const CONVENTIONS = `\`kubectl explain\` also shows these descriptions, and all nested fields. The API version is \`${API_GROUP}/${API_VERSION}\`. A required field is required only if its parent is set.`;

function resourcePage(definition: unknown, kind: string, origin: string): string {
  const { spec, status } = fieldLists(definition);
  return page(`The ${kind} resource`, origin, CONVENTIONS, '## spec', spec.join('\n'), '## status', status.join('\n'));
}

export function clusterPage(): string {
  const origin = `The [chart](../../charts/graveyar-db/README.md)
writes the resource for you; see [Kubernetes](../operating/kubernetes.md).`;
  return resourcePage(customResourceDefinition(), KIND, origin);
}

/** Returns the page of the declared objects. It lists their common fields once. */
export function objectsPage(): string {
  const resources = OBJECT_RESOURCES.map((resource) => {
    const { spec, status } = fieldLists(objectDefinition(resource));
    return { kind: resource.kind, lines: [...spec, ...status] };
  });
  const isCommon = (line: string): boolean => resources.every(({ lines }) => lines.includes(line));
  return page(
    'The resources for consumer groups, projections and indexes',
    'See [Declare consumer groups, projections and indexes](../operating/kubernetes/objects.md).',
    CONVENTIONS,
    '## Common fields',
    (resources[0]?.lines ?? []).filter(isCommon).join('\n'),
    ...resources.flatMap(({ kind, lines }) => [`## ${kind}`, lines.filter((line) => !isCommon(line)).join('\n')]),
  );
}

export function userPage(): string {
  const origin = `See [Give an application access](../operating/kubernetes/access.md).
The name of a GraveyarUser has at most ${USER_NAME_MAX} characters.`;
  return resourcePage(userDefinition(), USER_KIND, origin);
}
