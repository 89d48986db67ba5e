/**
 * Lists the methods of the three APIs, from the descriptors and the table of routes, and calls any
 * of them. A call that has no end of its own is read until it has caught up.
 */
import { createFileRegistry, fromBinary, fromJson, toBinary, toJsonString } from '@bufbuild/protobuf';
import type { DescMethod, JsonObject, JsonValue } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { Metadata, status as Code } from '@grpc/grpc-js';
import type { Client, ServiceError } from '@grpc/grpc-js';
import { parametersOf } from '../../../../src/web/api/parameters.ts';
import { hasBody, pathNames, ROUTES } from '../../../../src/web/api/routes.ts';
import type { ApiRoute } from '../../../../src/web/api/routes.ts';
import { descriptorSet } from '../../../../src/wire/gen/descriptor-set.ts';
import type { ApiClient } from '../../web/api-client.ts';
import type { CallFields } from './requests.ts';

/** The ways to a server, with the header `authorization` of the caller. */
export interface Connections {
  readonly grpc: Client;
  readonly http: ApiClient;
  readonly authorization: string;
}

export interface Answer {
  readonly isSuccess: boolean;
  /** All that the server has sent, with errors and their details. */
  readonly text: string;
}

interface PreparedCall {
  /** All that the call sends. */
  readonly request: string;
  readonly send: (connections: Connections) => Promise<Answer>;
}

export interface ApiMethod {
  readonly api: 'native' | 'kurrent' | 'http';
  readonly name: string;
  /** Some routes of the HTTP API have no descriptor. */
  readonly descriptor: DescMethod | undefined;
  readonly prepare: (fields: CallFields) => PreparedCall;
}

const CALL_MILLIS = 60_000;
const pathOf = ({ parent, name }: DescMethod): string => `/${parent.typeName}/${name}`;
const same = (bytes: Buffer): Buffer => bytes;
const registry = createFileRegistry(fromBinary(FileDescriptorSetSchema, Buffer.from(descriptorSet, 'base64')));
const descriptors = [...registry].flatMap((type) => (type.kind === 'service' ? type.methods : []));

/** The standard services of gRPC count as native. */
export const METHODS: readonly ApiMethod[] = [...descriptors.map(grpcMethod), ...ROUTES.map(httpMethod)];

function grpcMethod(descriptor: DescMethod): ApiMethod {
  const { input } = descriptor;
  const prepare: ApiMethod['prepare'] = (fields) => {
    const messages = fields.map((one) =>
      Buffer.from(toBinary(input, fromJson(input, one, { ignoreUnknownFields: true }))),
    );
    return { request: Buffer.concat(messages).toString('latin1'), send: (to) => callGrpc(to, descriptor, messages) };
  };
  const api = descriptor.parent.file.name.startsWith('kurrent/') ? 'kurrent' : 'native';
  return { api, name: pathOf(descriptor), descriptor, prepare };
}

async function callGrpc(
  { grpc, authorization }: Connections,
  method: DescMethod,
  messages: readonly Buffer[],
): Promise<Answer> {
  const headers = Metadata.fromHttp2Headers({ authorization });
  const call = grpc.makeBidiStreamRequest(pathOf(method), same, same, headers, { deadline: Date.now() + CALL_MILLIS });
  call.on('error', () => undefined);
  for (const message of messages) call.write(message);
  call.end();
  let text = '';
  try {
    for await (const bytes of call as AsyncIterable<Buffer>) {
      text += bytes.toString('latin1');
      const json = toJsonString(method.output, fromBinary(method.output, bytes), { registry });
      if (method.name === 'Watch' || json.includes('"caughtUp"')) break;
    }
    return { isSuccess: true, text };
  } catch (error) {
    const { code, details, metadata } = error as Partial<ServiceError>;
    if (metadata === undefined || code === Code.DEADLINE_EXCEEDED) throw error;
    return { isSuccess: false, text: [text, details, ...Object.values(metadata.getMap())].join(' ') };
  } finally {
    call.cancel();
  }
}

function httpMethod(route: ApiRoute): ApiMethod {
  const descriptor = descriptors.find((method) => pathOf(method) === route.method);
  const inPath = pathNames(route);
  const inBody = descriptor?.input.fields.map(({ jsonName }) => jsonName).filter((name) => !inPath.includes(name));
  const prepare: ApiMethod['prepare'] = ([fields = {}]) => {
    const query = parametersFor(route, fields);
    const path = route.path.replaceAll(/\{(\w+)\}/g, (_, name: string) => encodeURIComponent(query.get(name) ?? '0'));
    for (const name of [...inPath, ...Object.keys(route.fixed)]) query.delete(name);
    const line = `${route.verb} ${path}?${query.toString()}`;
    const members = Object.entries(fields).filter(([name]) => inBody?.includes(name));
    const body = hasBody(route) ? JSON.stringify(Object.fromEntries(members)) : undefined;
    return { request: `${line} ${body ?? ''}`, send: (to) => callHttp(to, line, body) };
  };
  return { api: 'http', name: `${route.verb} ${route.path}`, descriptor, prepare };
}

function parametersFor(route: ApiRoute, fields: JsonObject): URLSearchParams {
  const query = new URLSearchParams();
  for (const [name, parameter] of parametersOf(route)) {
    let value: JsonValue | undefined = fields;
    for (const { jsonName } of parameter.fields) {
      const member: JsonValue | undefined = (value as JsonObject | undefined)?.[jsonName];
      value = Array.isArray(member) ? member[0] : member;
    }
    if (value !== undefined && typeof value !== 'object') query.set(name, String(value));
  }
  const { streamId } = fields;
  if (route.answer === 'lookup' && typeof streamId === 'string') query.set('event', `0@${streamId}`);
  if (route.answer === 'revision') query.set('time', '2000-01-01T00:00:00Z');
  return query;
}

async function callHttp({ http, authorization }: Connections, line: string, body?: string): Promise<Answer> {
  const response = await http.with({ authorization, 'content-type': 'application/json' }).open(line, body);
  let text = '';
  for await (const chunk of response.setEncoding('utf8') as AsyncIterable<string>) {
    text += chunk;
    if (/^event: caught-?up$/im.test(text)) break;
  }
  return { isSuccess: response.statusCode === 200, text: `${text} ${response.rawHeaders.join(' ')}` };
}
