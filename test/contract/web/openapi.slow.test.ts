// The OpenAPI description says what the server does: it is compared with changed valid requests.
import { expect, it } from 'vitest';
import { defined } from '../../../src/lib/assert.ts';
import { openApiJson } from '../../../src/web/api/openapi.ts';
import { hasBody, ROUTES } from '../../../src/web/api/routes.ts';
import { ADMIN } from '../../support/security/secured-service.ts';
import { basic } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';
import { SECRET } from '../../support/webhooks/verify.ts';
import { webhookScene } from '../../support/webhooks/webhook-scene.ts';

type Bound = 'minimum' | 'maximum' | 'minLength' | 'maxLength' | 'minItems' | 'maxItems';
interface Schema extends Partial<Record<Bound, number>> {
  readonly $ref?: string;
  readonly description?: string;
  readonly items?: Schema;
  readonly properties?: Record<string, Schema>;
  readonly required?: string[];
}
interface Description {
  readonly paths: Record<
    string,
    Record<string, { requestBody: { content: { 'application/json': { schema: Schema } } } }>
  >;
  readonly components: { readonly schemas: Record<string, Schema> };
}
/** A changed value, and whether the description allows it. */
type Variant = readonly [change: string, value: unknown, isAllowed: boolean];

const { paths, components } = JSON.parse(openApiJson()) as Description;
const events = [{ type: 't', contentType: 'c', tags: ['a'] }];
const erasure = { reason: 'r', requestedBy: 'ann' };
const BODIES: Readonly<Record<string, object>> = {
  '/streams/{streamId}/events': { events, store: { clusterId: 'c', lineage: 'l' } },
  '/streams/{streamId}/metadata': { metadata: { maxCount: 1, maxAgeSeconds: 1, acl: { read: ['a'] } } },
  '/streams/{streamId}/erase-events': { ...erasure, ranges: [{ from: 0, to: 0 }] },
  '/streams/{streamId}/erase': erasure,
  '/erasures': { ...erasure, tag: 't', dryRun: true },
  '/transactions': {
    appends: [{ streamId: 'a', events }],
    deletions: [{ streamId: 'b' }],
    condition: { query: { items: [{ types: ['t'], tags: ['a'] }] } },
  },
  '/groups': { name: 'n', source: { all: { filter: { typePrefix: 't' } } } },
  '/groups/{name}': { settings: { retriesMax: 1, acknowledgeMillis: 100, tagPrefix: 'a' } },
  '/groups/{group}/parked/replay': { selection: { ids: [1] } },
  '/groups/{group}/parked/discard': { selection: { all: true } },
  '/groups/{group}/parked/unpark': { selection: { ids: [1] }, filter: { stream: 's', type: 't', reason: 'r' } },
  '/groups/{name}/seek': { end: true, dryRun: true },
  '/groups/{name}/types': { filter: { typePrefix: 't' } },
  '/groups/{name}/stop': {},
  '/groups/{name}/start': {},
  '/groups/{name}/webhook': { webhook: { requestsMax: 1, overlapMillis: 1 } },
  '/users/{name}/disable': {},
  '/users/{name}/enable': {},
  '/sign-in': {},
  '/sign-out': {},
  '/projections': { name: 'p', script: 'fromStream("s").when({ t() {} })' },
  '/projections/{name}': { emit: true },
  'PUT /projections/{name}': { etag: 'e', emit: true },
  '/projections/{name}/try': { script: 'fromStream("s").when({ t() {} })', limit: 1 },
  '/projections/{name}/ensure': { script: 'fromStream("s").when({ t() {} })', version: 1 },
  '/projections/{name}/start': {},
  '/projections/{name}/stop': {},
  '/projections/{name}/reset': {},
  '/projections/{name}/skip': { position: 0 },
  '/indexes': { name: 'i', data: 'a', types: ['t'] },
  '/indexes/{name}': { on: true },
  '/password': { currentPassword: ADMIN.password, newPassword: ADMIN.password },
  '/users/{name}': { password: 'long enough' },
  '/roles/{name}': { grants: [{ actions: ['read'], streams: 's' }] },
  'PATCH /users/{name}': { expectedVersion: 'none', password: 'long enough' },
  'PATCH /roles/{name}': { expectedVersion: 'none', grants: [{ actions: ['read'], streams: 's' }] },
  '/default-acl': { stream: '$all', document: '{}' },
  '/tokens': { user: 'admin', description: 'd', validMillis: 1 },
};
/** Each is one of several fields of which a request needs one. Only the text says that. */
const ALTERNATIVES = [
  'data missing',
  'end missing',
  'filter typePrefix missing',
  'ranges missing',
  'selection all missing',
  'tag missing',
  'condition query missing',
  'group source streamId missing',
  'group source missing',
  'source missing',
  'source all missing',
  'source all filter typePrefix missing',
];
/** Only a new webhook needs the first two fields, and only a stream with an ACL needs the last. */
const NEEDED_AT_TIMES = ['webhook url missing', 'webhook secret missing', 'metadata acl missing'];

function* variants(value: unknown, outer: Schema): Generator<Variant> {
  const schema = components.schemas[outer.$ref?.split('/').at(-1) ?? ''] ?? outer;
  const item: unknown = Array.isArray(value) ? value[0] : undefined;
  const sized = (size: number): unknown => {
    if (item !== undefined)
      return Array.from({ length: size }, (_, at) => (typeof item === 'string' ? `${item}${at}` : item));
    return typeof value === 'string' ? 'x'.repeat(size) : size;
  };
  const min = schema.minimum ?? schema.minLength ?? schema.minItems ?? 0;
  const max = schema.maximum ?? schema.maxLength ?? schema.maxItems;
  if (min > 0) yield ['too small', sized(min - 1), false];
  if (max !== undefined) yield ['too large', sized(max + 1), false];
  // A transaction names no stream twice, and the caller's password must stay.
  if (max !== undefined && typeof item !== 'object' && value !== ADMIN.password) yield ['largest', sized(max), true];
  for (const [change, inner, isAllowed] of schema.items === undefined ? [] : variants(item, schema.items)) {
    yield [change, [inner], isAllowed];
  }
  if (schema.properties === undefined) return;
  for (const [name, member] of Object.entries(value as object)) {
    const missing: Variant = ['missing', undefined, schema.required?.includes(name) !== true];
    for (const [change, inner, isAllowed] of [missing, ...variants(member, defined(schema.properties[name], name))]) {
      yield [`${name} ${change}`, { ...(value as object), [name]: inner }, isAllowed];
    }
  }
}

it('requires and bounds the fields of each body as the server does', async () => {
  const { service, client, receiver } = await webhookScene();
  const [stream, webhook] = ['unused', { url: receiver.url, secret: SECRET }];
  await client.groups.create('n', { stream, webhook });
  const bodies: typeof BODIES = {
    ...BODIES,
    '/webhooks': { group: { name: 'w', source: { streamId: stream } }, webhook },
  };
  const api = (await webOfTest(service)).api.with(basic(ADMIN));
  const disagreements: string[] = [];
  for (const { verb, path } of ROUTES.filter(hasBody)) {
    const { schema } = defined(paths[path]?.[verb.toLowerCase()], path).requestBody.content['application/json'];
    for (const [change, body, isAllowed] of variants(
      defined(bodies[`${verb} ${path}`] ?? bodies[path], `a body for ${path}`),
      schema,
    )) {
      const answer = await api.failure(`${verb} ${path.replace(/\{\w+\}/, 'n')}`, body as object);
      if (path === '/indexes') await client.indexes.drop('i');
      // An erasure of fields has its reason inside them.
      const lacksReason = path.endsWith('/erase-events') && change === 'reason missing';
      // A change of a role needs either its grants or `withoutGrants`.
      const lacksGrants = verb === 'PATCH' && change === 'grants missing';
      const isValid =
        isAllowed && !lacksReason && !lacksGrants && ![...ALTERNATIVES, ...NEEDED_AT_TIMES].includes(change);
      if (!(isValid ? /^(200|404 STREAM|404 PROJECTION|409)/ : /^40[01]/).test(answer))
        disagreements.push(`${path}, ${change}: ${answer}`);
    }
  }
  expect(disagreements).toEqual([]);
});

it('has a text for each field and parameter', () => {
  const lacking: string[] = [];
  JSON.parse(openApiJson(), (key, value: Record<string, Schema>) => {
    if (key !== 'properties' && key !== 'parameters') return value;
    for (const [name, { description = '' }] of Object.entries(value)) {
      if (/^$|^See \w+\.$|microseconds since/i.test(description)) lacking.push(`${name}: ${description}`);
    }
    return value;
  });
  expect(lacking).toEqual([]);
});
