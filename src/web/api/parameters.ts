/**
 * The parameters in the URL of a route: which there are, and how they join the body. The server and
 * the OpenAPI description use the same list.
 */
import type { DescField, DescMessage } from '@bufbuild/protobuf';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { methodAt } from '../json/descriptors.ts';
import { formOf } from '../json/field-forms.ts';
import type { JsonSchema } from '../json/field-forms.ts';
import { Parameter } from '../json/parse-body.ts';
import type { InputObject } from '../json/parse-body.ts';
import { PAYLOAD_STYLES } from '../json/payload.ts';
import { UnknownName } from '../json/request-errors.ts';
import { boundsOf, descriptionOf } from './field-descriptions.ts';
import { MEMBER_SERVICE } from './member-methods.ts';
import { hasBody, isSummary, pathNames } from './routes.ts';
import type { ApiRoute } from './routes.ts';

export const TIMEOUT = { minimum: 1, maximum: 60_000, default: 30_000 };
export const PAGE_EVENTS = { minimum: 1, maximum: 1000, default: 100 };
export const LOOKUP_EVENTS_MAX = 100;
/** Stands in a path for a name that is in the query, because clients drop `.` and `..` there. */
const IN_QUERY = '-';
const WHERE: Readonly<Record<string, string>> = {
  where: 'Conditions on the JSON data, such as "amount>=100", "state in new,paid" or "not has email".',
  whereMetadata: 'Like where, for the JSON metadata.',
};

/** A parameter of a route. */
export interface Accepted {
  readonly schema: JsonSchema;
  /**
   * The fields that lead to the parameter in the request. The list is empty if the parameter is for
   * the HTTP API itself.
   */
  readonly fields: readonly DescField[];
}

export type Parameters = ReadonlyMap<string, Parameter>;

const accepted = new WeakMap<ApiRoute, ReadonlyMap<string, Accepted>>();
const inPaths = new WeakMap<ApiRoute, readonly string[]>();

/** Returns the parameters of the route by name, with those of its path. */
export function parametersOf(route: ApiRoute): ReadonlyMap<string, Accepted> {
  return accepted.getOrInsertComputed(route, () => new Map([...fieldParameters(route), ...ownParameters(route)]));
}

/** Decodes the query, and the values in the path. Throws INVALID_ARGUMENT. */
export function readParameters(route: ApiRoute, inPath: readonly string[], query: string): Parameters {
  const known = parametersOf(route);
  const given = new Map<string, Parameter>();
  const add = (name: string, value: string): void => {
    given.getOrInsert(name, new Parameter()).values.push(value);
  };
  for (const pair of query.replaceAll('+', ' ').split('&')) {
    if (pair === '') continue;
    const [encoded = '', ...value] = pair.split('=');
    const name = decode(encoded, 'query');
    if (!known.has(name) || name in route.fixed) {
      const names = [...known.keys()].filter((one) => !(one in route.fixed) && !pathNames(route).includes(one));
      throw new UnknownName(name, 'is not a parameter of this route', names.join(', '));
    }
    add(name, decode(value.join('='), name));
  }
  inPaths.getOrInsertComputed(route, pathNames).forEach((name, at) => {
    if (inPath[at] !== IN_QUERY || !given.has(name)) add(name, decode(inPath[at] ?? '', name));
  });
  for (const [name, value] of Object.entries(route.fixed)) add(name, value);
  return given;
}

/** Puts the parameters that are fields into `body`, and returns it. Throws INVALID_ARGUMENT. */
export function withParameters(route: ApiRoute, given: Parameters, body: InputObject = new Map()): InputObject {
  for (const [name, parameter] of given) {
    const { fields = [] } = parametersOf(route).get(name) ?? {};
    const last = fields.at(-1);
    if (last === undefined) continue;
    // Only routes without a body have nested parameters, so all objects on the way are made here.
    const parent = fields.slice(0, -1).reduce((object, { jsonName, fieldKind }) => {
      if (!object.has(jsonName)) object.set(jsonName, fieldKind === 'list' ? [new Map()] : new Map());
      return [object.get(jsonName)].flat()[0] as InputObject;
    }, body);
    if (parent.has(last.jsonName)) throw invalidArgument(name, 'is given in the URL and in the body');
    parent.set(last.jsonName, parameter);
  }
  return body;
}

function decode(text: string, name: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw invalidArgument(name, 'is not percent-encoded UTF-8');
  }
}

function fieldParameters(route: ApiRoute): [string, Accepted][] {
  if (route.answer === 'member' || route.answer === 'lookup') return [];
  const shortNames = new Map(Object.entries(route.short).map(([name, path]) => [path, name]));
  const onlyPath = hasBody(route) || route.answer === 'revision';
  return leaves(methodAt(route.method).input).flatMap((leaf): [string, Accepted][] => {
    const path = leaf.fields.map(({ jsonName }) => jsonName).join('.');
    const name = shortNames.get(path) ?? path;
    // The conditions that are filters by themselves have their parameters already, and a URL has
    // only one query item, whose fields are `dataKey` and the like.
    if (name.startsWith('filter.search.') || name.includes('.withFields.')) return [];
    if (name in WHERE) return [[name, { ...leaf, schema: { ...leaf.schema, description: WHERE[name] } }]];
    // A subscription has two targets, and its route stands for one of them.
    const isOtherTarget = route.answer === 'live' && name === path && !name.startsWith('store.') && name !== 'anyStore';
    return isOtherTarget || (onlyPath && !pathNames(route).includes(name)) ? [] : [[name, leaf]];
  });
}

function leaves(type: DescMessage, above: readonly DescField[] = []): Accepted[] {
  return type.fields.flatMap((field) => {
    if (field.message?.name === 'Event') return [];
    const form = formOf(field);
    const fields = [...above, field];
    if (!('schema' in form)) return leaves(form, fields);
    const schema = field.fieldKind === 'list' ? { type: 'array', items: form.schema } : form.schema;
    return [{ fields, schema: { ...schema, ...boundsOf(field), description: descriptionOf(field) } }];
  });
}

function ownParameters(route: ApiRoute): [string, Accepted][] {
  const { answer, method } = route;
  const count = { type: 'integer', minimum: 0 };
  const hasPayloads =
    answer === 'page' || answer === 'live' || /\/(?:ListParked|SearchParked|GetProjectionState)$/.test(method);
  const schemas: Record<string, JsonSchema> = {
    ...(answer === 'page' &&
      !isSummary(route) && { limit: { ...count, ...PAGE_EVENTS, description: 'Maximum number of events.' } }),
    ...((method.endsWith('/ReadAll') || isSummary(route)) && {
      searchMillis: {
        ...count,
        minimum: TIMEOUT.minimum,
        maximum: TIMEOUT.maximum,
        description:
          'Makes any filter a search, whose page ends after about this time. Default: half of timeoutMillis.',
      },
    }),
    ...(answer === 'revision' && {
      time: { type: 'string', format: 'date-time', description: 'Finds the first event at or after this time.' },
    }),
    ...(answer === 'lookup' && {
      event: {
        type: 'array',
        items: { type: 'string' },
        minItems: 1,
        maxItems: LOOKUP_EVENTS_MAX,
        description: 'An event as REVISION@STREAM. The answer has those that exist, without data and metadata.',
      },
    }),
    ...(method === MEMBER_SERVICE.history.path && {
      after: { ...count, description: 'Only later samples, in seconds since the epoch.' },
    }),
    ...(hasPayloads && {
      payloads: {
        type: 'string',
        enum: PAYLOAD_STYLES,
        default: 'json',
        description: 'The most readable form of data and metadata to use.',
      },
      payloadBytesMax: { ...count, description: 'Longer data and metadata are cut to this many bytes.' },
    }),
    timeoutMillis: {
      ...count,
      ...TIMEOUT,
      description: 'The deadline of the request, or for live events of their start.',
    },
  };
  return Object.entries(schemas).map(([name, schema]) => [name, { schema, fields: [] }]);
}
