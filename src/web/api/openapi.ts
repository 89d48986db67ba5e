/**
 * The OpenAPI 3.1 description, generated from the routes and the descriptors that the server uses.
 */
import type { DescField, DescMessage } from '@bufbuild/protobuf';
import { z } from 'zod';
import { defined } from '../../lib/assert.ts';
import { BUILD } from '../../lib/build-info.ts';
import { messageType, methodAt } from '../json/descriptors.ts';
import { formOf, isPayload } from '../json/field-forms.ts';
import type { Schema } from '../json/field-forms.ts';
import { isAlwaysWritten } from '../json/write-message.ts';
import { MEMBER_RESPONSES } from './member-methods.ts';
import { parametersOf } from './parameters.ts';
import { API_PREFIX, hasBody, pathNames, ROUTES } from './routes.ts';
import type { Route } from './routes.ts';

export const OPENAPI_PATH = `${API_PREFIX}/openapi.json`;

const [TEXT, COUNT] = [{ type: 'string' }, { type: 'integer', minimum: 0 }];
const LIVE =
  'One unnamed message for each RecordedEvent; named ones are confirmed, caughtUp, fellBehind, checkpoint and failure.';

/** The schemas of messages by name, collected as they are referred to. */
type Components = Map<string, Schema>;

/** A path on the same host, without its last slash. */
const SUB_PATH = /^(?:\/[\w.~%-]+)*/;

let described: object | undefined;

/** The description as JSON. `prefix`: the path under which a proxy serves this server. */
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
  const details = { anyOf: kinds.map((kind) => reference(kind, true, components)) };
  const error = object({ code: TEXT, message: TEXT, retryable: { type: 'boolean' }, details }, [
    'code',
    'message',
    'retryable',
  ]);
  components.set('Error', object({ error }, ['error']));
  return {
    openapi: '3.1.0',
    info: { title: 'graveyar_db', version: BUILD.version, description: 'Fields mean the same as in the gRPC API.' },
    security: [{}, { basic: [] }, { bearer: [] }],
    paths,
    components: {
      schemas: Object.fromEntries(components),
      securitySchemes: { basic: { type: 'http', scheme: 'basic' }, bearer: { type: 'http', scheme: 'bearer' } },
    },
  };
}

function operation(route: Route, components: Components): unknown {
  const { summary, answer, fixed } = route;
  const inPath = pathNames(route);
  const parameters = [...parametersOf(route)]
    .filter(([name]) => !(name in fixed))
    .map(([name, { schema }]) => {
      const isInPath = inPath.includes(name);
      return { name, in: isInPath ? 'path' : 'query', required: isInPath || name === 'time', schema };
    });
  if (answer === 'live') parameters.push({ name: 'Last-Event-ID', in: 'header', required: false, schema: TEXT });
  const content = (schema: Schema): unknown => ({ 'application/json': { schema } });
  const body = (): Schema => messageSchema(methodAt(route.method).input, false, components, inPath);
  const success =
    answer === 'live'
      ? { description: LIVE, content: { 'text/event-stream': { schema: TEXT } } }
      : { description: 'Success', content: content(responseSchema(route, components)) };
  return {
    operationId: summary.toLowerCase().replace(/ (?:an? |the )?(.)/g, (_, letter: string) => letter.toUpperCase()),
    summary,
    parameters,
    ...(hasBody(route) && { requestBody: { content: content(body()) } }),
    responses: {
      200: success,
      default: { description: 'Failure', content: content({ $ref: '#/components/schemas/Error' }) },
    },
  };
}

function responseSchema({ answer, method }: Route, components: Components): Schema {
  if (answer === 'member')
    return { ...z.toJSONSchema(defined(MEMBER_RESPONSES[method], 'a response')), $schema: undefined };
  if (answer === 'revision') return object({ revision: COUNT }, []);
  if (answer === 'message') return reference(methodAt(method).output, true, components);
  const items = reference(messageType('RecordedEvent'), true, components);
  return object({ events: { type: 'array', items }, next: COUNT }, ['events']);
}

/** No field of a request is required, so a message has a schema for each direction. */
function reference(type: DescMessage, isResponse: boolean, components: Components): Schema {
  const name = type.typeName.replace('graveyar.v1.', '').replaceAll('.', '') + (isResponse ? '' : 'Input');
  if (!components.has(name)) components.set(name, messageSchema(type, isResponse, components, []));
  return { $ref: `#/components/schemas/${name}` };
}

function messageSchema(type: DescMessage, isResponse: boolean, components: Components, without: string[]): Schema {
  const fields = type.fields.filter(({ jsonName }) => !without.includes(jsonName));
  const properties = (field: DescField): [string, Schema][] => {
    if (isPayload(field)) return payloadProperties(field.jsonName, isResponse);
    const form = formOf(field);
    const items = 'schema' in form ? form.schema : reference(form, isResponse, components);
    return [[field.jsonName, field.fieldKind === 'list' ? { type: 'array', items } : items]];
  };
  const required = isResponse ? fields.filter(isAlwaysWritten).map(({ jsonName }) => jsonName) : [];
  const schema = object(Object.fromEntries(fields.flatMap(properties)), required);
  // Later versions add fields to responses.
  return isResponse ? schema : { ...schema, additionalProperties: false };
}

function payloadProperties(name: string, isResponse: boolean): [string, Schema][] {
  const whole: [string, Schema] = [`${name}Bytes`, { ...COUNT, description: 'The whole length, if it was cut.' }];
  return [
    [name, { description: 'Any JSON value, exactly as it was written.' }],
    [`${name}Text`, TEXT],
    [`${name}Base64`, { ...TEXT, contentEncoding: 'base64' }],
    ...(isResponse ? [whole] : []),
  ];
}

function object(properties: Readonly<Record<string, Schema>>, required: readonly string[]): Schema {
  return { type: 'object', properties, required };
}
