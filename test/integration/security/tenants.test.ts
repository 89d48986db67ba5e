// Two tenants share a server, under random rights that give neither anything of the other's. North
// calls every method of all three APIs.
import { join } from 'node:path';
import { Client, credentials } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { ACL_MEMBERS } from '../../../src/domain/removal/metadata-document.ts';
import { ACTIONS, isClusterAction } from '../../../src/domain/access/role.ts';
import { LocalServer } from '../../support/cluster/local-servers.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { runs, seedsFor } from '../../support/runs.ts';
import { METHODS } from '../../support/security/tenants/every-method.ts';
import type { Answer, ApiMethod, Connections } from '../../support/security/tenants/every-method.ts';
import { callsOf } from '../../support/security/tenants/requests.ts';
import {
  createTenant,
  grant,
  KNOWN_STREAM,
  markersIn,
  PASSWORD,
  possessions,
} from '../../support/security/tenants/tenant.ts';
import type { Clients, Tenant } from '../../support/security/tenants/tenant.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ApiClient } from '../../support/web/api-client.ts';
import { startReceiver } from '../../support/webhooks/webhook-scene.ts';

const TENANT_ACTIONS = ACTIONS.filter((action) => !isClusterAction(action));
const SEEDS = seedsFor(runs(3));
/** These methods come last, in this order, so that the others still find something. */
const LATE = [/Reset/, /Stop|Disable/, /Remove|Replay|Discard|Unpark/, /Erase/, /Delete/, /Tombstone/, /SignOut/];
/** A tenant cannot manage the cluster or read the audit. North has no fault, and an old etag. */
const VALID_REFUSALS = /on the cluster|\$audit|the position at which the projection is faulted|since you read it/;

interface Exchange extends Answer {
  readonly method: ApiMethod;
  readonly request: string;
}

async function startServer(receiverPort: number): Promise<Omit<Connections, 'authorization'> & Clients> {
  const { path, remove } = await temporaryDirectory();
  const [port = '', metricsPort = ''] = (await freePorts(2)).map(String);
  const flags = { dataDirectory: join(path, 'data'), port, metricsHost: '127.0.0.1', metricsPort, workers: '0' };
  const server = new LocalServer({ ...flags, gracePeriod: '200ms' }, path);
  onTestFinished(() => server.stop().finally(remove));
  await server.start({
    authentication: 'true',
    adminPasswordFile: server.file('password', PASSWORD),
    webhookAllow: `127.0.0.1:${receiverPort}`,
    webhookKeyFile: server.file('key', 'k'.repeat(32)),
    // The path is not for north either.
    archiveTo: join(path, 'south-archive1'),
  });
  await server.ready();
  const connect: Clients['connect'] = (login) => {
    const client = new GraveyarClient(`127.0.0.1:${port}`, { credentials: login });
    onTestFinished(() => client.close());
    return client;
  };
  const admin = connect({ username: 'admin', password: PASSWORD });
  const grpc = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
  onTestFinished(() => grpc.close());
  return { admin, connect, grpc, http: new ApiClient(`http://127.0.0.1:${metricsPort}`) };
}

function setSettings(admin: GraveyarClient, names: () => readonly string[]): Promise<void> {
  const lists = (): object => Object.fromEntries(Object.values(ACL_MEMBERS).map((member) => [member, names()]));
  return admin.access.setDefaultAcl(
    '$settings',
    JSON.stringify({ $userStreamAcl: lists(), $systemStreamAcl: lists() }),
  );
}

async function setRandomRights(admin: GraveyarClient, random: SeededRandom): Promise<void> {
  const some = (items: readonly string[]): string[] => items.filter(() => random.chance(0.6));
  // South keeps its grants, because its projection and its webhook would stop without them.
  await grant(admin, 'north', random.shuffled(TENANT_ACTIONS).slice(random.below(TENANT_ACTIONS.length)));
  await admin.access.removeDefaultAcl();
  if (random.chance(0.8)) await setSettings(admin, () => some(['auditor', '$admins', '$ops']));
  if (random.chance(0.5)) await admin.access.setDefaultAcl('$all', '{"$acl":{"$r":"auditor"}}');
  for (const name of ['north', 'south']) {
    const readers = (): string[] => some([`${name}-user1`, `${name}-role1`, 'auditor']);
    for (const view of some([`$ce-${name}`, `$et-${name}-type1`])) {
      await admin.access.setDefaultAcl(view, JSON.stringify(random.chance(0.8) ? { $acl: { $r: readers() } } : {}));
    }
    await admin.setStreamMetadata(`${name}-cart1`, { acl: random.chance(0.5) ? { read: readers() } : {} });
  }
}

function breachesIn({ method, request, text, isSuccess }: Exchange): string[] {
  const named = markersIn(request, 'south');
  const breaches = [...markersIn(text, 'south')].filter((one) => !named.has(one)).map((one) => `reveals ${one}`);
  if (text.includes('south') && !request.includes('south')) breaches.push('reveals the name of south');
  // A consumer that has joined, or a checkpoint, has no marker.
  if (isSuccess && /south-(group|projection)\d(?!-result)/.test(request)) breaches.push('succeeds');
  return breaches.map((breach) => `${method.name} ${breach}, for ${JSON.stringify(request)}`);
}

/** KurrentDB's API goes first, because only its deletions fail when they are repeated. */
function rankOf({ api, descriptor }: ApiMethod): number {
  return 2 * LATE.findIndex((late) => late.test(descriptor?.name ?? '')) + (api === 'kurrent' ? 0 : 1);
}

async function scene() {
  const receiver = await startReceiver();
  const server = await startServer(receiver.port);
  const { admin } = server;
  for (const name of ['north', 'south']) await grant(admin, name, TENANT_ACTIONS);
  const north = await createTenant(server, 'north', receiver.url);
  const south = await createTenant(server, 'south', receiver.url);
  await admin.append(KNOWN_STREAM, [{ type: 'south-type2', data: { text: 'south-data2' } }]);
  await admin.append('north-links1', [{ type: '$>', data: Buffer.from(`0@${KNOWN_STREAM}`) }]);

  /** North names the things of these tenants. Checks that south is safe, and returns all calls. */
  async function callEverything(targets: readonly Tenant[], label: string): Promise<Exchange[]> {
    const before = await possessions(admin, south);
    const connections = { ...server, authorization: `Bearer ${north.token.secret}` };
    const exchanges: Exchange[] = [];
    for (const method of METHODS.toSorted((a, b) => rankOf(a) - rankOf(b))) {
      const { api, descriptor, prepare } = method;
      const calls = targets.flatMap((target) =>
        descriptor === undefined ? [[{}]] : callsOf(descriptor, { caller: north, target, api }),
      );
      const distinct = new Map(calls.map(prepare).map(({ request, send }) => [request, send]));
      for (const [request, send] of distinct) exchanges.push({ method, request, ...(await send(connections)) });
    }
    const pushed = receiver.requests.filter(({ url, body }) => url.includes('north') && body.includes('south'));
    expect.soft(pushed, label).toEqual([]);
    expect.soft(exchanges.flatMap(breachesIn), label).toEqual([]);
    expect.soft(await possessions(admin, south), label).toEqual(before);
    return exchanges;
  }
  return { admin, north, south, callEverything };
}

it('a tenant with all rights to its own things gets nothing of the other', { timeout: 600_000 }, async () => {
  const { admin, north, south, callEverything } = await scene();
  await setSettings(admin, () => []);
  const exchanges = await callEverything([south, north], 'all rights');

  // A method that refused all its requests as invalid would prove nothing.
  const valid = exchanges.filter(({ isSuccess, text }) => isSuccess || VALID_REFUSALS.test(text));
  const unreached = METHODS.filter((one) => !valid.some(({ method }) => method === one)).map(({ name }) => name);
  expect.soft(unreached, 'methods that need a valid request in requests.ts').toEqual([]);

  // The search must be able to see names and contents in the answers of each API.
  const byApi = Map.groupBy(valid, ({ method }) => method.api);
  const kinds = ['cart', 'type', 'data', 'metadata', 'state', 'group', 'reason', 'projection'];
  expect(byApi.size).toBe(3);
  for (const [api, answers] of byApi) {
    const seen = markersIn(answers.map(({ text }) => text).join(), 'north');
    expect(
      kinds.filter((kind) => !seen.has(`north-${kind}1`)),
      api,
    ).toEqual([]);
  }
});

it('a tenant with random rights gets nothing of the other', { timeout: 600_000 }, async () => {
  const { admin, south, callEverything } = await scene();
  for (const seed of SEEDS) {
    await setRandomRights(admin, new SeededRandom(seed, 'rights'));
    const exchanges = await callEverything([south], `TEST_SEED=${seed}`);
    // North is still signed in, so it was refused for its rights.
    expect(exchanges.find(({ method }) => method.name === 'GET /me')?.text).toContain('north-user1');
  }
});
