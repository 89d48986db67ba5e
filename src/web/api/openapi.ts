/**
 * The OpenAPI 3.1 description, generated from the routes and the descriptors that the server uses.
 */
import type { DescField, DescMessage } from '@bufbuild/protobuf';
import * as z from 'zod';
import { defined } from '../../lib/assert.ts';
import { BUILD } from '../../lib/build-info.ts';
import { messageType, methodAt } from '../json/descriptors.ts';
import { formOf, isPayload } from '../json/field-forms.ts';
import type { JsonSchema } from '../json/field-forms.ts';
import { isAlwaysWritten } from '../json/write-message.ts';
import { boundsOf, descriptionOf, isRequired } from './field-descriptions.ts';
import { MEMBER_RESPONSES } from './member-methods.ts';
import { parametersOf } from './parameters.ts';
import { API_PREFIX, hasBody, pathNames, ROUTES } from './routes.ts';
import type { ApiRoute } from './routes.ts';

export const OPENAPI_PATH = `${API_PREFIX}/openapi.json`;

const TEXT = { type: 'string' };
const COUNT = { type: 'integer', minimum: 0 };
const LAST_EVENT_ID = {
  name: 'Last-Event-ID',
  in: 'header',
  required: false,
  description: 'Resumes after the message with this id.',
  schema: TEXT,
};
const LIVE =
  'One unnamed message for each RecordedEvent; named ones are confirmed, caughtUp, fellBehind, checkpoint and failure.';

/** The schemas of messages by name, collected as they are referred to. */
type Components = Map<string, JsonSchema>;
type ObjectSchema = JsonSchema & { readonly required: readonly string[] };

/** A path on the same host, without its last slash. */
const SUB_PATH = /^(?:\/[\w.~%-]+)*/;

let described: object | undefined;

/** Returns the description as JSON. `prefix` is the path under which a proxy serves this server. */
export function openApiJson(prefix = ''): string {
  described ??= describe();
  const url = (SUB_PATH.exec(prefix)?.[0] ?? '') + API_PREFIX;
  return JSON.stringify({ ...described, servers: [{ url }] }, null, 1);
}

function describe(): object {
  const components: Components = new Map();
  const paths: Record<string, Record<string, unknown>> = {};
  for (const route of ROUTES) (paths[route.path] ??= {})[route.verb.toLowerCase()] = operation(route, components);
  const kinds = messageType('ErrorInfo').fields.flatMap(({ message }) => message ?? []);
  const error = object(
    {
      code: { ...TEXT, description: 'What has failed, for programs.' },
      message: { ...TEXT, description: 'What has failed, for people.' },
      retryable: { type: 'boolean', description: 'Whether the same request may be sent again.' },
      details: { anyOf: kinds.map((kind) => reference(kind, true, components)), description: 'Depends on the code.' },
    },
    ['code', 'message', 'retryable'],
  );
  components.set('Error', object({ error: { ...error, description: 'Why the request has failed.' } }, ['error']));
  return {
    openapi: '3.1.0',
    info: {
      title: 'graveyar_db',
      version: BUILD.version,
      description: 'Lengths of text count bytes of UTF-8. Whole numbers are below 2^53.',
    },
    security: [{}, { basic: [] }, { bearer: [] }],
    paths,
    components: {
      schemas: Object.fromEntries(components),
      securitySchemes: { basic: { type: 'http', scheme: 'basic' }, bearer: { type: 'http', scheme: 'bearer' } },
    },
  };
}

function operation(route: ApiRoute, components: Components): unknown {
  const { summary, answer, fixed } = route;
  const inPath = pathNames(route);
  const parameters = [...parametersOf(route)]
    .filter(([name]) => !(name in fixed))
    .map(([name, { schema }]) => {
      const { description, ...type } = schema;
      const isInPath = inPath.includes(name);
      return {
        name,
        in: isInPath ? 'path' : 'query',
        required: isInPath || name === 'time' || name === 'event',
        description,
        schema: type,
      };
    });
  if (answer === 'live') parameters.push(LAST_EVENT_ID);
  const content = (schema: JsonSchema): unknown => ({ 'application/json': { schema } });
  const requestBody = (): unknown => {
    const schema = messageSchema(methodAt(route.method).input, false, components, inPath);
    return { required: schema.required.length > 0, content: content(schema) };
  };
  const success =
    answer === 'live'
      ? { description: LIVE, content: { 'text/event-stream': { schema: TEXT } } }
      : { description: 'Success', content: content(responseSchema(route, components)) };
  return {
    operationId: summary.toLowerCase().replace(/ (?:an? |the )?(.)/g, (_, letter: string) => letter.toUpperCase()),
    summary,
    parameters,
    ...(hasBody(route) && { requestBody: requestBody() }),
    responses: {
      200: success,
      default: { description: 'Failure', content: content({ $ref: '#/components/schemas/Error' }) },
    },
  };
}

function responseSchema({ answer, method }: ApiRoute, components: Components): JsonSchema {
  if (answer === 'member')
    return { ...z.toJSONSchema(defined(MEMBER_RESPONSES[method], 'a response')), $schema: undefined };
  if (answer === 'revision')
    return object({ revision: { ...COUNT, description: 'The revision. Not set: all events are older.' } }, []);
  if (answer === 'message') return reference(methodAt(method).output, true, components);
  const items = reference(messageType('RecordedEvent'), true, components);
  const next = { ...COUNT, description: 'The fromRevision or fromPosition of the next page. Not set: there is none.' };
  const events = { type: 'array', items, description: 'The events, in the order of the read.' };
  const ofAll = {
    examinedPosition: { ...COUNT, description: 'With reportPosition: the last position that this page has examined.' },
    examined: { ...COUNT, description: 'For a search: the number of positions that this page has passed.' },
    remaining: { ...COUNT, description: 'For a search: at most this many positions are left.' },
    advice: { type: 'string', description: 'Why a search is slow or may find nothing, as a sentence for people.' },
    findings: {
      ...reference(messageType('SearchFindings'), true, components),
      description: 'For a search by a field: why this page may have missed events.',
    },
    warnings: { type: 'array', items: TEXT, description: 'The findings of this page, as sentences for people.' },
    count: { type: 'integer', description: 'Only in a count: the matches of this page. Add up all pages.' },
    store: {
      ...reference(messageType('StoreIdentity'), true, components),
      description: 'For a search, or with reportPosition: the store that the positions belong to.',
    },
  };
  return object({ events, next, ...(methodAt(method).input.name === 'ReadAllRequest' && ofAll) }, ['events']);
}

/** Requests and responses require different fields, so a message has a schema for each. */
function reference(type: DescMessage, isResponse: boolean, components: Components): JsonSchema {
  const name = type.typeName.replace('graveyar.v1.', '').replaceAll('.', '') + (isResponse ? '' : 'Input');
  if (!components.has(name)) components.set(name, messageSchema(type, isResponse, components, []));
  return { $ref: `#/components/schemas/${name}` };
}

function messageSchema(
  type: DescMessage,
  isResponse: boolean,
  components: Components,
  without: string[],
): ObjectSchema {
  // The filter in a body is a stored one, which cannot be a search.
  const fields = type.fields.filter(
    ({ jsonName, message }) => !without.includes(jsonName) && message?.name !== 'Search',
  );
  const properties = (field: DescField): [string, JsonSchema][] => {
    const description = descriptionOf(field);
    if (isPayload(field)) return payloadProperties(field.jsonName, description, isResponse);
    const form = formOf(field);
    const items = 'schema' in form ? form.schema : reference(form, isResponse, components);
    const value = field.fieldKind === 'list' ? { type: 'array', items } : items;
    return [[field.jsonName, { ...value, ...(!isResponse && boundsOf(field)), description }]];
  };
  const required = fields.filter(isResponse ? isAlwaysWritten : isRequired).map(({ jsonName }) => jsonName);
  const schema = object(Object.fromEntries(fields.flatMap(properties)), required);
  // Later versions add fields to responses.
  return isResponse ? schema : { ...schema, additionalProperties: false };
}

function payloadProperties(name: string, description: string, isResponse: boolean): [string, JsonSchema][] {
  const whole: [string, JsonSchema] = [`${name}Bytes`, { ...COUNT, description: 'The whole length, if it was cut.' }];
  return [
    [name, { description: `${description} Any JSON value, exactly as it was written.` }],
    [`${name}Text`, { ...TEXT, description: `Text, instead of ${name}.` }],
    [`${name}Base64`, { ...TEXT, contentEncoding: 'base64', description: `Any bytes, instead of ${name}.` }],
    ...(isResponse ? [whole] : []),
  ];
}

function object(properties: Readonly<Record<string, JsonSchema>>, required: readonly string[]): ObjectSchema {
  return { type: 'object', properties, required };
}
