/**
 * A client of the HTTP API that checks every answer, and every accepted body, against the OpenAPI
 * description. It sends paths and headers exactly as given.
 */
import { once } from 'node:events';
import { request as plainRequest } from 'node:http';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { request as secureRequest } from 'node:https';
import type { RequestOptions } from 'node:https';
import { createInterface } from 'node:readline';
import { text as readText } from 'node:stream/consumers';
import { expect, onTestFinished } from 'vitest';
import { z } from 'zod';
import { findRoute } from '../../../src/web/api/find-route.ts';
import { openApiJson } from '../../../src/web/api/openapi.ts';

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  /** Empty unless it is JSON. */
  readonly json: Readonly<Record<string, unknown>>;
}

/** One Server-Sent Event. */
export interface LiveMessage {
  readonly event: string;
  readonly id: string;
  readonly data: string;
}

interface Described {
  readonly content: Readonly<Record<string, { readonly schema: object } | undefined>>;
}

interface Description {
  readonly paths: Record<string, Record<string, { requestBody?: Described; responses: Record<string, Described> }>>;
  readonly components: { readonly schemas: object };
}

/** Closed for further fields, so that an answer cannot have more than is described. */
const description = JSON.parse(openApiJson().replaceAll('#/components/schemas/', '#/$defs/'), (_, value: unknown) =>
  typeof value === 'object' && value !== null && 'properties' in value
    ? { ...value, additionalProperties: false }
    : value,
) as Description;
const validators = new WeakMap<Described, z.ZodType>();

function check(described: Described | undefined, json: string): void {
  if (described === undefined) throw new Error(`the description has nothing for ${json}`);
  const schema = { ...described.content['application/json']?.schema, $defs: description.components.schemas };
  const validator = validators.get(described) ?? z.fromJSONSchema(schema as Parameters<typeof z.fromJSONSchema>[0]);
  validators.set(described, validator);
  expect(validator.safeParse(JSON.parse(json)).error, json.slice(0, 500)).toBeUndefined();
}

/** The header for a user and a password. */
export function basic({ username, password }: { username: string; password: string }): { authorization: string } {
  return { authorization: `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}` };
}

export class ApiClient {
  /** The routes that have succeeded, like `GET /streams`. */
  static readonly succeeded = new Set<string>();
  readonly #url: string;
  readonly #options: RequestOptions;

  constructor(url: string, options: RequestOptions = {}) {
    this.#url = url;
    this.#options = options;
  }

  /** The same client with these headers too. */
  with(headers: Readonly<Record<string, string>>): ApiClient {
    const before = this.#options.headers as Record<string, string> | undefined;
    return new ApiClient(this.#url, { ...this.#options, headers: { ...before, ...headers } });
  }

  /** `line` is like `GET /streams`, or like `GET //metrics` outside of the API. */
  async send(line: string, body?: object | string): Promise<Answer> {
    const sent = typeof body === 'object' && !Buffer.isBuffer(body) ? JSON.stringify(body) : body;
    const response = await this.open(line, sent);
    const { statusCode: status = 0, headers } = response;
    const text = await readText(response);
    if (headers['content-type'] !== 'application/json') return { status, headers, text, json: {} };
    const route = routeOf(line);
    const operation = description.paths[route?.path ?? '']?.[route?.verb.toLowerCase() ?? ''];
    if (operation !== undefined) check(operation.responses[status === 200 ? 200 : 'default'], text);
    if (status === 200 && sent !== undefined) check(operation?.requestBody, sent.toString());
    return { status, headers, text, json: JSON.parse(text) as Answer['json'] };
  }

  /** The JSON of an answer that must be a success. */
  async ok<T = Answer['json']>(line: string, body?: object | string): Promise<T> {
    const { status, text, json } = await this.send(line, body);
    expect(status, text.slice(0, 500)).toBe(200);
    return json as T;
  }

  /** The status and the error of a failure, in one line. */
  async failure(line: string, body?: object | string): Promise<string> {
    const { status, json } = await this.send(line, body);
    const { code = '', message = '' } = (json['error'] ?? {}) as Record<string, string | undefined>;
    return `${status} ${code} ${message}`;
  }

  /** The response, of which nothing is read yet. It is closed with the test. */
  async open(line: string, body?: string | Buffer): Promise<IncomingMessage> {
    const [method, target = ''] = line.split(' ');
    const path = target.startsWith('//') ? target.slice(1) : `/api/v1${target}`;
    const request = this.#url.startsWith('https:') ? secureRequest : plainRequest;
    const sent = request(this.#url, { ...this.#options, method, path }).end(body);
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    sent.on('error', () => undefined);
    onTestFinished(() => void response.destroy());
    const route = routeOf(line);
    if (route !== undefined && response.statusCode === 200) ApiClient.succeeded.add(`${route.verb} ${route.path}`);
    return response.on('error', () => undefined);
  }

  /** Follows live events. The returned function reads up to the next message of a kind. */
  async live(target: string): Promise<(until: string) => Promise<LiveMessage[]>> {
    const response = await this.open(`GET ${target}`);
    expect(response.headers['content-type']).toBe('text/event-stream');
    const lines = createInterface({ input: response })
      .on('error', () => undefined)
      [Symbol.asyncIterator]();
    let id = '';
    return async (until) => {
      const messages: LiveMessage[] = [];
      let [event, data] = ['message', [] as string[]];
      while (messages.at(-1)?.event !== until) {
        const line = await lines.next();
        if (line.done === true) throw new Error(`the live events ended before ${until}: ${JSON.stringify(messages)}`);
        const [, field, value = ''] = /^(\w+): (.*)$/s.exec(line.value) ?? [];
        if (field === 'id') id = value;
        if (field === 'event') event = value;
        if (field === 'data') data.push(value);
        if (line.value !== '' || data.length === 0) continue;
        messages.push({ event, id, data: data.join('\n') });
        [event, data] = ['message', []];
      }
      return messages;
    };
  }
}

function routeOf(line: string): { readonly verb: string; readonly path: string } | undefined {
  const [verb = '', path = ''] = line.split(/[ ?]/);
  const found = findRoute(verb, `/api/v1${path}`);
  return 'route' in found ? found.route : undefined;
}
