// Every method of every service, called by every role, for streams of its own, of others and of the
// system. A new method does not compile without a row, and a new service fails the first test.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client, credentials, Metadata, status as Code } from '@grpc/grpc-js';
import type { ServiceError } from '@grpc/grpc-js';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ClusterAdmin } from '../../../src/storage/ports/cluster-admin.ts';
import type { ConsumerGroups } from '../../../src/jobs/consumer-groups/consumer-groups.ts';
import { METHOD_RULES } from '../../../src/grpc/access/method-rules.ts';
import {
  AccessService,
  ChangeRoleRequest,
  ChangeUserRequest,
  CreateTokenRequest,
  RemoveUserRequest,
  SetRoleRequest,
  SetUserRequest,
  SwitchUserRequest,
} from '../../../src/wire/gen/graveyar/v1/access.ts';
import { ClusterService } from '../../../src/wire/gen/graveyar/v1/cluster.ts';
import { ConsumerGroupsService } from '../../../src/wire/gen/graveyar/v1/consumer_groups.ts';
import * as store from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { IndexesService } from '../../../src/wire/gen/graveyar/v1/indexes.ts';
import { ProjectionsService } from '../../../src/wire/gen/graveyar/v1/projections.ts';
import { HealthService } from '../../../src/wire/gen/grpc/health/v1/health.ts';
import { ServerReflectionService } from '../../../src/wire/gen/grpc/reflection/v1/reflection.ts';
import { hasBody, ROUTES } from '../../../src/web/api/routes.ts';
import type { ApiRoute } from '../../../src/web/api/routes.ts';
import { EVENT_MESSAGE } from '../../support/grpc/append-message.ts';
import { startSecured } from '../../support/security/secured-service.ts';
import type { SecuredService } from '../../support/security/secured-service.ts';
import { basic } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';
import { ROOT } from '../../tooling/source-tree.ts';

const { EventStoreService } = store;

/** The callers, in the order of the letters below. `owner` may do everything to `own-*`. */
const USERS = ['nobody', 'monitor', 'operator', 'reader', 'writer', 'owner', 'backup', 'admin'] as const;
const STREAMS = ['own-1', 'foreign-1', '$users'] as const;

/**
 * For each user one group, in it one letter for each stream. a: allowed, d: denied, i: the request
 * is invalid, because clients never write system streams.
 */
const OF_STREAMS: Record<keyof typeof EventStoreService, string> = {
  //                   nobody monitor operator reader writer owner backup admin
  appendEvent: /*      */ 'ddi ddi ddi ddi aai adi ddi aai',
  appendSession: /*    */ 'ddi ddi ddi ddi aai adi ddi aai',
  appendUnordered: /*  */ 'ddi ddi ddi ddi aai adi ddi aai',
  appendTransaction: /**/ 'ddi ddi ddi ddi aai adi ddi aai',
  readStream: /*       */ 'ddd ddd ddd aad aad add aad aaa',
  loadUnordered: /*    */ 'ddd ddd ddd aad aad add aad aaa',
  // These show only what the caller may read: see visibility.slow.test.ts.
  readAll: /*          */ 'ddd ddd ddd aaa aaa aaa aaa aaa',
  countEvents: /*      */ 'ddd ddd ddd aaa aaa aaa aaa aaa',
  listEventTypes: /*   */ 'ddd ddd ddd aaa aaa aaa aaa aaa',
  subscribe: /*        */ 'ddd ddd ddd aad aad add aad aaa',
  listStreams: /*      */ 'ddd ddd ddd aaa aaa aaa aaa aaa',
  getStreamMetadata: /**/ 'ddi ddi ddi aai aai adi aai aai',
  // It leaves out what the caller may not see: see import-checks.test.ts.
  findForgetting: /*   */ 'aai aai aai aai aai aai aai aai',
  setStreamMetadata: /**/ 'ddi ddi ddi ddi ddi adi ddi aai',
  deleteStream: /*     */ 'ddi ddi ddi ddi ddi adi ddi aai',
  eraseEvents: /*      */ 'ddi ddi ddi ddi ddi adi ddi aai',
  eraseStream: /*      */ 'ddi ddi ddi ddi ddi adi ddi aai',
  eraseMatching: /*    */ 'ddi ddi ddi ddi ddi adi ddi aai',
};

const CLUSTER: Record<keyof typeof ClusterService, string> = {
  //                   nobody monitor operator reader writer owner backup admin
  status: /*            */ 'd a a d d d d a',
  watch: /*             */ 'd a a d d d d a',
  listMembers: /*       */ 'a a a a a a a a',
  getErasure: /*        */ 'a a a a a a a a',
  readRecords: /*       */ 'd d d d d d d a',
  bootstrap: /*         */ 'd d a d d d d a',
  addLearner: /*        */ 'd d a d d d d a',
  invite: /*            */ 'd d a d d d d a',
  listClients: /*       */ 'd d a d d d d a',
  rotateKey: /*         */ 'd d a d d d d a',
  promote: /*           */ 'd d a d d d d a',
  remove: /*            */ 'd d a d d d d a',
  replace: /*           */ 'd d a d d d d a',
  transferLeadership: /**/ 'd d a d d d d a',
  discard: /*           */ 'd d a d d d d a',
  heal: /*              */ 'd d a d d d d a',
};

/** Which consumer groups an owner may use: see groups.test.ts. */
const GROUPS: Record<keyof typeof ConsumerGroupsService, string> = {
  createWebhook: 'd d d d d d d a',
  setWebhook: 'd d d d d d d a',
  removeWebhook: 'd d d d d a d a',
  createGroup: 'd d d d d a d a',
  updateGroup: 'd d d d d a d a',
  addGroupTypes: 'd d d d d a d a',
  deleteGroup: 'd d d d d a d a',
  getGroup: 'd d d d d a d a',
  listGroups: 'd d d d d a d a',
  consume: 'd d d d d a d a',
  listFates: 'd d d d d a d a',
  listParked: 'd d d d d a d a',
  seekGroup: 'd d d d d a d a',
  stopGroup: 'd d d d d a d a',
  startGroup: 'd d d d d a d a',
  searchParked: 'd d d d d a d a',
  unpark: 'd d d d d a d a',
  replayParked: 'd d d d d a d a',
  discardParked: 'd d d d d a d a',
};

/** Which projections an owner may use: see test/integration/projections/trouble.test.ts. */
const PROJECTIONS: Record<keyof typeof ProjectionsService, string> = {
  createProjection: 'd d d d d a d a',
  updateProjection: 'd d d d d a d a',
  ensureProjection: 'd d d d d a d a',
  replaceProjection: 'd d d d d a d a',
  tryProjection: 'd d d d d a d a',
  startProjection: 'd d d d d a d a',
  stopProjection: 'd d d d d a d a',
  resetProjection: 'd d d d d a d a',
  deleteProjection: 'd d d d d a d a',
  getProjection: 'd d d d d a d a',
  skipProjectionEvent: 'd d d d d a d a',
  listProjections: 'd d d d d a d a',
  getProjectionState: 'd d d d d a d a',
  listPartitions: 'd d d d d a d a',
};

const INDEXES: Record<keyof typeof IndexesService, string> = {
  listIndexes: CLUSTER.status,
  createIndex: CLUSTER.promote,
  dropIndex: CLUSTER.promote,
  switchIndex: CLUSTER.promote,
};

const ACCESS: Record<keyof typeof AccessService, string> = {
  setUser: 'd d d d d d d a',
  // Their own: see administrators.test.ts.
  changePassword: 'a a a a a a a a',
  signIn: 'a a a a a a a a',
  signOut: 'a a a a a a a a',
  disableUser: 'd d d d d d d a',
  enableUser: 'd d d d d d d a',
  removeUser: 'd d d d d d d a',
  listUsers: 'd d d d d d d a',
  changeUser: 'd d d d d d d a',
  changeRole: 'd d d d d d d a',
  setRole: 'd d d d d d d a',
  removeRole: 'd d d d d d d a',
  listRoles: 'd d d d d d d a',
  setDefaultAcl: 'd d d d d d d a',
  removeDefaultAcl: 'd d d d d d d a',
  createToken: 'd d d d d d d a',
  revokeToken: 'd d d d d d d a',
  listTokens: 'd d d d d d d a',
};

const NONE = new Uint8Array(0);
const FIELDS = { id: '', expectedVersion: undefined };

function sessionRequest(streamId: string): Uint8Array {
  const append = { ...FIELDS, streamId, events: [EVENT_MESSAGE] };
  return store.AppendSessionRequest.encode({ correlationId: 1, append, appends: [] }).finish();
}

/** A request of each method for a stream. */
const REQUESTS: Record<keyof typeof EventStoreService, (streamId: string) => Uint8Array> = {
  appendEvent: (streamId) => store.AppendEventRequest.encode({ ...FIELDS, streamId, events: [EVENT_MESSAGE] }).finish(),
  appendSession: sessionRequest,
  appendUnordered: sessionRequest,
  appendTransaction: (streamId) => {
    const appends = [{ ...FIELDS, streamId, events: [EVENT_MESSAGE] }];
    return store.AppendTransactionRequest.encode({
      appends,
      imports: [],
      deletions: [],
      condition: undefined,
    }).finish();
  },
  readStream: (streamId) =>
    store.ReadStreamRequest.encode({ ...store.ReadStreamRequest.decode(NONE), streamId }).finish(),
  loadUnordered: (streamId) => {
    const read = { $case: 'stream', stream: { ...store.ReadStreamRequest.decode(NONE), streamId } } as const;
    return store.LoadRequest.encode({ loads: [{ correlationId: 1, read }] }).finish();
  },
  readAll: () => store.ReadAllRequest.encode({ ...store.ReadAllRequest.decode(NONE), includeSystem: true }).finish(),
  countEvents: () => NONE,
  listEventTypes: () => NONE,
  subscribe: (streamId) => {
    const target = { $case: 'stream', stream: { streamId, start: undefined } } as const;
    return store.SubscribeRequest.encode({ ...store.SubscribeRequest.decode(NONE), target }).finish();
  },
  listStreams: (prefix) =>
    store.ListStreamsRequest.encode({ ...store.ListStreamsRequest.decode(NONE), prefix }).finish(),
  findForgetting: (streamId) => store.FindForgettingRequest.encode({ streamIds: [streamId] }).finish(),
  getStreamMetadata: (streamId) => store.GetStreamMetadataRequest.encode({ streamId, consistency: undefined }).finish(),
  setStreamMetadata: (streamId) =>
    store.SetStreamMetadataRequest.encode({
      ...store.SetStreamMetadataRequest.decode(NONE),
      streamId,
      metadata: { custom: '' } as store.StreamMetadata,
    }).finish(),
  deleteStream: (streamId) => store.DeleteStreamRequest.encode({ ...FIELDS, streamId, tombstone: false }).finish(),
  eraseEvents: (streamId) =>
    store.EraseEventsRequest.encode({
      ...store.EraseEventsRequest.decode(NONE),
      streamId,
      all: true,
      reason: 'r',
    }).finish(),
  eraseMatching: (streamPrefix) =>
    store.EraseMatchingRequest.encode({
      ...store.EraseMatchingRequest.decode(NONE),
      selector: { $case: 'streamPrefix', streamPrefix },
      reason: 'r',
    }).finish(),
  eraseStream: (streamId) =>
    store.EraseStreamRequest.encode({ ...store.EraseStreamRequest.decode(NONE), streamId, reason: 'r' }).finish(),
};

const ABSENT = { name: 'absent', expectedVersion: 'none', id: '', remove: true };
/** Requests whose content decides whether the administrator's call succeeds. Others are empty. */
const ACCESS_REQUESTS: Partial<Record<keyof typeof AccessService, Uint8Array>> = {
  setUser: SetUserRequest.encode({ name: 'new', password: undefined, roles: undefined }).finish(),
  disableUser: SwitchUserRequest.encode({ name: 'new' }).finish(),
  enableUser: SwitchUserRequest.encode({ name: 'new' }).finish(),
  removeUser: RemoveUserRequest.encode({ name: 'new' }).finish(),
  setRole: SetRoleRequest.encode({ name: 'new', grants: [] }).finish(),
  changeUser: ChangeUserRequest.encode({ ...ABSENT, roles: undefined }).finish(),
  changeRole: ChangeRoleRequest.encode({ ...ABSENT, grants: [] }).finish(),
  createToken: CreateTokenRequest.encode({ user: 'admin', description: '', validMillis: 0 }).finish(),
};

const identity = (bytes: Buffer): Buffer => bytes;
const SESSIONS = new Set([EventStoreService.appendSession.path, EventStoreService.appendUnordered.path] as string[]);

interface Shape {
  readonly path: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
}

const SERVICES = [
  EventStoreService,
  ClusterService,
  ConsumerGroupsService,
  ProjectionsService,
  IndexesService,
  AccessService,
  HealthService,
  ServerReflectionService,
];

function shapesOf(service: object): readonly Shape[] {
  return Object.values(service) as readonly Shape[];
}

/** The code of the first answer of any kind of call: OK for a message. */
function codeOf(client: Client, { path }: Shape, user: string | null, request: Uint8Array): Promise<number> {
  const metadata = new Metadata();
  const login = Buffer.from(`${user ?? ''}:password of ${user ?? ''}`).toString('base64');
  if (user !== null) metadata.set('authorization', `Basic ${login}`);
  return new Promise((resolve) => {
    // A server cannot tell this from the other kinds of calls.
    const call = client.makeBidiStreamRequest(path, identity, identity, metadata, { deadline: Date.now() + 20_000 });
    const end = (code: number): void => {
      resolve(code);
      call.cancel();
    };
    call.on('data', (message: Buffer) => {
      if (path !== EventStoreService.loadUnordered.path) end(SESSIONS.has(path) ? outcomeOf(message) : Code.OK);
      else
        for (const { result } of store.LoadResponse.decode(message).answers)
          end(result?.$case === 'failure' ? result.failure.code : Code.OK);
    });
    call.on('error', (error: ServiceError) => end(error.code));
    call.on('end', () => end(Code.OK));
    call.write(Buffer.from(request));
  });
}

/** The code of an append in a session. */
function outcomeOf(message: Uint8Array): number {
  const { result } = store.AppendSessionResponse.decode(message);
  return result?.$case === 'failure' ? result.failure.code : Code.OK;
}

function letterOf(code: number): string {
  if (code === (Code.INVALID_ARGUMENT as number)) return 'i';
  return code === (Code.PERMISSION_DENIED as number) ? 'd' : 'a';
}

const fail = (): never => {
  throw new Error('reached');
};

/** A cluster whose methods all fail in the same way, after the caller was admitted. */
function admin(): ClusterAdmin {
  const leader = { leaderId: 1, endpoint: null, self: true };
  return new Proxy({} as ClusterAdmin, { get: (_, name) => (name === 'leader' ? () => leader : fail) });
}

/** Consumer groups that fail in the same way. */
function failingGroups(): ConsumerGroups {
  const groups: unknown = new Proxy({}, { get: () => fail });
  return groups as ConsumerGroups;
}

async function scene(): Promise<{ client: Client; service: SecuredService }> {
  const service = await startSecured({
    cluster: { admin: admin(), forwardTls: null },
    groups: failingGroups(),
  });
  const client = new Client(service.address, credentials.createInsecure());
  onTestFinished(() => client.close());
  const { access } = service.as();
  const actions = ['read', 'append', 'delete', 'erase', 'metadata', 'group-admin'];
  await access.setRole('owner', [
    { actions, streams: 'own-*' },
    { actions: ['projection-admin'], streams: '*' },
  ]);
  await access.setRole('backup', [{ actions: ['backup'], streams: '*' }]);
  for (const user of USERS) {
    await access.setUser(user, { password: `password of ${user}`, roles: user === 'nobody' ? [] : [user] });
  }
  return { client, service };
}

/** Routes of the HTTP API that have no row above. All others have the row of their method. */
const HTTP_ONLY: Readonly<Record<string, string>> = {
  '/me': 'a a a a a a a a',
  '/server': CLUSTER.status,
  '/alerts': CLUSTER.status,
  '/history': CLUSTER.status,
  '/audit': 'd d d d d d d a',
  '/events/live': OF_STREAMS.readAll,
};
const ROWS: Readonly<Record<string, string>> = {
  ...OF_STREAMS,
  ...CLUSTER,
  ...GROUPS,
  ...PROJECTIONS,
  ...INDEXES,
  ...ACCESS,
};

/** The line and the body of a request that is valid if it is about a stream. */
function httpRequest(route: ApiRoute, streamId: string): [string, string | undefined] {
  const events = [{ type: 't' }];
  const bodies: Readonly<Record<string, object>> = {
    events: { events },
    transactions: { appends: [{ streamId, events }] },
    metadata: { metadata: {} },
    erase: { reason: 'r' },
    erasures: { streamPrefix: streamId, reason: 'r' },
    'erase-events': { all: true, reason: 'r' },
  };
  const path = route.path.replace('{streamId}', streamId).replace(/\{\w+\}/, '1');
  if (route.answer === 'lookup') return [`GET ${path}?event=0@${streamId}`, undefined];
  const query = route.answer === 'revision' ? '?time=2020-01-01T00:00:00Z' : '';
  const body = JSON.stringify(bodies[path.split('/').at(-1) ?? ''] ?? {});
  return [`${route.verb} ${path}${query}`, hasBody(route) ? body : undefined];
}

describe('the matrix of methods and roles', () => {
  it('is what the HTTP API does, which lets nobody in without credentials', async () => {
    const { api } = await webOfTest((await scene()).service);
    for (const route of ROUTES) {
      const name = route.method.replace(/.*\/(.)/, (_, first: string) => first.toLowerCase());
      const expected = HTTP_ONLY[route.path] ?? ROWS[name] ?? '';
      const streams = STREAMS.slice(0, expected.indexOf(' '));
      const groups: string[] = [];
      for (const username of USERS) {
        const caller = api.with(basic({ username, password: `password of ${username}` }));
        let letters = '';
        for (const stream of streams) {
          const { statusCode } = (await caller.open(...httpRequest(route, stream))).destroy();
          letters += statusCode === 403 ? 'd' : statusCode === 400 && streams.length > 1 ? 'i' : 'a';
        }
        groups.push(letters);
      }
      expect(groups.join(' '), `${route.verb} ${route.path}`).toBe(expected);
      expect((await api.send(...httpRequest(route, 'own-1'))).status, route.path).toBe(401);
    }
  });

  it('has every method of every service of our own API', () => {
    // The compatible API has its own rules and test: test/contract/kurrent/rights.slow.test.ts.
    const paths = globSync('proto/**/*.proto', { cwd: ROOT, exclude: ['proto/kurrent/**'] });
    const files = paths.map((path) => readFileSync(join(ROOT, path), 'utf8'));
    const names = files.flatMap((text) => [...text.matchAll(/^service (\w+) \{$/gm)].map(([, name]) => name));
    const found = SERVICES.map((service) => /\.(\w+)\//.exec(shapesOf(service)[0]?.path ?? '')?.[1]);
    expect(found.sort()).toEqual(names.sort());
    expect(Object.keys(METHOD_RULES)).toHaveLength(SERVICES.length);
  });

  it('is what a server does with streams', async () => {
    const { client } = await scene();
    const found: Record<string, string> = {};
    for (const [name, request] of Object.entries(REQUESTS)) {
      const groups: string[] = [];
      for (const user of USERS) {
        let letters = '';
        for (const stream of STREAMS) {
          const shape = EventStoreService[name as keyof typeof EventStoreService];
          letters += letterOf(await codeOf(client, shape, user, request(stream)));
        }
        groups.push(letters);
      }
      found[name] = groups.join(' ');
    }
    expect(found).toEqual(OF_STREAMS);
  });

  it.each([
    ['the cluster', ClusterService, CLUSTER, {}],
    ['consumer groups', ConsumerGroupsService, GROUPS, {}],
    ['server projections', ProjectionsService, PROJECTIONS, {}],
    ['indexes', IndexesService, INDEXES, {}],
    ['users, roles and tokens', AccessService, ACCESS, ACCESS_REQUESTS],
  ])('is what a server does with %s', async (_, service, expected, requests) => {
    const { client } = await scene();
    const found: Record<string, string> = {};
    for (const [name, shape] of Object.entries(service)) {
      const request = (requests as Record<string, Uint8Array | undefined>)[name] ?? NONE;
      const letters: string[] = [];
      for (const user of USERS) {
        const code = await codeOf(client, shape as Shape, user, request);
        letters.push(code === (Code.PERMISSION_DENIED as number) ? 'd' : 'a');
      }
      found[name] = letters.join(' ');
    }
    expect(found).toEqual(expected);
  });

  it('lets nobody in without credentials, except for health checks and reflection', async () => {
    const { client } = await scene();
    for (const shape of [
      EventStoreService,
      ClusterService,
      ConsumerGroupsService,
      ProjectionsService,
      IndexesService,
      AccessService,
    ].flatMap(shapesOf)) {
      expect(await codeOf(client, shape, null, NONE), shape.path).toBe(Code.UNAUTHENTICATED);
    }
    const open = [HealthService, ServerReflectionService].flatMap(shapesOf);
    for (const shape of open) expect(await codeOf(client, shape, null, NONE), shape.path).toBe(Code.OK);
  });
});
