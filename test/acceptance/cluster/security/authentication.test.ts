// Three real processes that require authentication: users are replicated, and calls are forwarded.
import { existsSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { Client, credentials, Metadata, status as Code } from '@grpc/grpc-js';
import type { ServiceError } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { PermissionDeniedError, UnauthenticatedError } from '../../../../src/client/index.ts';
import type { GraveyarClient } from '../../../../src/client/index.ts';
import { defined } from '../../../../src/lib/assert.ts';
import { RESET_FILE } from '../../../../src/security/accounts/admin-reset.ts';
import { AppendSessionRequest, AppendSessionResponse } from '../../../../src/wire/gen/graveyar/v1/event_store.ts';
import { EVENT_MESSAGE, APPEND_REQUEST } from '../../../support/grpc/append-message.ts';
import { startCluster } from '../../../support/processes/cluster-processes.ts';
import type { ClusterNode, ClusterProcesses } from '../../../support/processes/cluster-processes.ts';
import { runGraveyar } from '../../../support/processes/server-process.ts';
import { kurrentPassword } from '../../../support/security/kurrent-password.ts';
import { AUDIENCE, keySetOf, SigningKey } from '../../../support/security/signing-key.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../../support/temporary-directory.ts';

const ADMIN = { username: 'admin', password: 'correct horse' };
const EVENT = { type: 't' };

let cluster: ClusterProcesses;
let directory: TemporaryDirectory;
/** Of an issuer of JWTs. */
let key: SigningKey;

beforeEach(async () => {
  directory = await temporaryDirectory();
  const file = join(directory.path, 'password');
  writeFileSync(file, `${ADMIN.password}\n`);
  key = await SigningKey.create('1');
  const keys = join(directory.path, 'keys.json');
  writeFileSync(keys, keySetOf([key]));
  const jwt = ['--jwt-issuer', 'issuer', '--jwt-audience', AUDIENCE, '--jwt-keys', keys, '--jwt-roles', 'all=writer'];
  const audit = ['--audit', 'appends', '--audit-retention', '1h'];
  const flags = ['--authentication', '--admin-password-file', file, ...audit, ...jwt];
  cluster = await startCluster(directory.path, 3, { flags, client: { credentials: ADMIN } });
}, 240_000);

afterEach(async () => {
  await cluster.stop();
  await directory.remove();
}, 60_000);

const identity = (bytes: Buffer): Buffer => bytes;

/** A plain gRPC client of one member, which forwards its calls. */
function plain({ address }: ClusterNode): Client {
  const client = new Client(address, credentials.createInsecure());
  onTestFinished(() => client.close());
  return client;
}

function headers(authorization: string | null): Metadata {
  const metadata = new Metadata();
  if (authorization !== null) metadata.set('authorization', authorization);
  return metadata;
}

interface AuditEvent {
  readonly method: string;
  readonly user: string;
  readonly count: number;
  readonly client?: string;
}

/**
 * What the stream `$audit` says about the calls of a method that were forwarded for clients,
 * sorted: equal calls within a second are one entry.
 */
async function forwardedCalls(method: string): Promise<string[]> {
  const events = await cluster.client().readStream('$audit').toArray();
  const entries = events.map((event) => event.json() as AuditEvent);
  return entries
    .filter((entry) => entry.method.endsWith(method) && entry.client !== undefined)
    .flatMap(({ user, client, count }) => Array<string>(count).fill(`${user} at ${client ?? ''}`))
    .sort();
}

/** The code of an append to the stream `s`. */
function append(client: Client, authorization: string | null): Promise<number> {
  const path = '/graveyar.v1.EventStore/AppendEvent';
  return new Promise((resolve) => {
    const answered = (error: ServiceError | null): void => resolve(error?.code ?? Code.OK);
    client.makeUnaryRequest(path, identity, identity, Buffer.from(APPEND_REQUEST), headers(authorization), answered);
  });
}

/** The result of an append in a session. */
function appendInSession(client: Client, authorization: string): Promise<string | undefined> {
  const path = '/graveyar.v1.EventStore/AppendSession';
  return new Promise((resolve, reject) => {
    const call = client.makeBidiStreamRequest(path, identity, identity, headers(authorization));
    call.on('data', (message: Buffer) => {
      resolve(AppendSessionResponse.decode(message).result?.$case);
      call.end();
    });
    call.on('error', reject);
    const append = { streamId: 's2', events: [EVENT_MESSAGE], expectedVersion: undefined };
    call.write(Buffer.from(AppendSessionRequest.encode({ correlationId: 1, append, appends: [] }).finish()));
  });
}

describe('a cluster with authentication', { timeout: 240_000 }, () => {
  it('resets its administrator once from the data directories, and forwards a change of the password', async () => {
    const leader = await cluster.leader();
    const followers = cluster.nodes.filter((node) => node !== leader);
    const as = (password: string): GraveyarClient['access'] =>
      cluster.client({ credentials: { username: 'admin', password }, discover: false }, followers).access;
    const reset = async ({ dataDirectory }: ClusterNode, input: string): Promise<void> => {
      const { code } = await runGraveyar(['users', 'reset-admin', dataDirectory, '--password-file', '-'], { input });
      expect(code).toBe(0);
      await expect.poll(() => existsSync(join(dataDirectory, RESET_FILE)), { timeout: 60_000 }).toBe(false);
    };
    await reset(leader, 'password 1');
    await reset(defined(followers[0], 'a follower'), 'discarded');
    await as('password 1').changePassword('password 1', 'password 2');
    expect(await as('password 2').users()).toMatchObject([{ name: 'admin', roles: ['admin'] }]);
    await expect(as(ADMIN.password).users()).rejects.toThrow(UnauthenticatedError);
  });

  it('replaces an imported hash when its user only reads from a follower', async () => {
    const leader = await cluster.leader();
    const admin = cluster.client();
    const ann = { username: 'ann', password: 'short' };
    await admin.access.importUser('ann', ['reader'], kurrentPassword(ann.password));
    const followers = cluster.nodes.filter((node) => node !== leader);
    const client = cluster.client({ credentials: ann, discover: false }, followers.slice(0, 1));
    const storedAfterRead = async (): Promise<unknown> => {
      await client.readAll({ consistency: 'local' }).toArray();
      return (await admin.readStream('$users').toArray()).at(-1)?.json();
    };
    await expect.poll(storedAfterRead, { timeout: 90_000 }).toHaveProperty('password.cost');
  });

  it('forwards credentials to the leader, and knows all users on every member', async () => {
    const leader = await cluster.leader();
    const followers = cluster.nodes.filter((node) => node !== leader);
    const follower = defined(followers[0], 'a follower');
    // The SDK lets the follower forward these calls.
    const { access } = cluster.client({ discover: false }, [follower]);
    await access.setUser('ann', { password: 'password 1', roles: ['writer'] });
    const { secret } = await access.createToken('ann');
    const basic = `Basic ${Buffer.from('ann:password 1').toString('base64')}`;
    const claims = { iss: 'issuer', aud: AUDIENCE, sub: 'eve', exp: Math.floor(Date.now() / 1000) + 3600 };
    const [jwt, powerless] = [await key.sign({ ...claims, roles: ['all'] }), await key.sign(claims)];
    for (const node of followers) {
      const client = plain(node);
      expect(await append(client, `Bearer ${jwt}`)).toBe(Code.OK);
      expect(await append(client, `Bearer ${powerless}`)).toBe(Code.PERMISSION_DENIED);
      expect(await append(client, `Bearer ${jwt}x`)).toBe(Code.UNAUTHENTICATED);
      expect(await append(client, basic)).toBe(Code.OK);
      expect(await append(client, `Bearer ${secret}`)).toBe(Code.OK);
      expect(await append(client, null)).toBe(Code.UNAUTHENTICATED);
      expect(await append(client, 'Bearer x')).toBe(Code.UNAUTHENTICATED);
      expect(await appendInSession(client, basic)).toBe('success');
    }
    await access.setUser('ann', { roles: ['reader'] });
    expect(await append(plain(follower), basic)).toBe(Code.PERMISSION_DENIED);
    expect(await appendInSession(plain(follower), basic)).toBe('failure');
    // Both members have seen each of these calls.
    const options = { timeout: 20_000 };
    await expect.poll(() => forwardedCalls('SetUser'), options).toEqual(Array(2).fill('admin at 127.0.0.1'));
    const ofEach = ['jwt:eve', 'jwt:eve', 'ann', 'ann'];
    const callers = [...ofEach, ...ofEach, 'ann'].map((user) => `${user} at 127.0.0.1`).sort();
    await expect.poll(() => forwardedCalls('AppendEvent'), options).toEqual(callers);
  });

  it('keeps the refusals of followers, and of the port for members, in the stream $audit', async () => {
    const leader = await cluster.leader();
    const follower = defined(
      cluster.nodes.find((node) => node !== leader),
      'a follower',
    );
    const guess = `Basic ${Buffer.from('admin:a guess').toString('base64')}`;
    expect(await append(plain(follower), guess)).toBe(Code.UNAUTHENTICATED);
    const stranger = connect(Number(follower.peerAddress.split(':')[1]), '127.0.0.1');
    stranger.on('error', () => undefined).write('GET / HTTP/1.1\r\nHost: store\r\n\r\n');
    onTestFinished(() => void stranger.destroy());
    const entries = async (): Promise<unknown[]> => {
      const events = await cluster
        .client()
        .readStream('$audit')
        .toArray()
        .catch(() => []);
      return events.map((event) => event.json());
    };
    const denied = { outcome: 'denied', address: '127.0.0.1', user: null };
    await expect.poll(entries, { timeout: 20_000 }).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ ...denied, method: 'graveyar.v1.EventStore/AppendEvent', target: 'user "admin"' }),
        expect.objectContaining({
          ...denied,
          method: 'peer connection',
          target: expect.stringContaining('frame') as string,
        }),
      ]),
    );
  });

  it('audits a wrong password on a member without a leader', async () => {
    const [alone, ...others] = cluster.nodes;
    const node = defined(alone, 'a member');
    await cluster.client({}, [node]).listStreams().next();
    await Promise.all(others.map((other) => other.kill()));
    const guess = `Basic ${Buffer.from('admin:a guess').toString('base64')}`;
    expect(await append(plain(node), guess)).toBe(Code.UNAVAILABLE);
    await expect
      .poll(() => node.process?.log, { timeout: 20_000 })
      .toContainEqual(expect.objectContaining({ target: 'user "admin"', outcome: 'denied' }));
  });

  it('tells users without cluster-read only how to reach the members', async () => {
    await cluster.client().access.setUser('ann', { password: 'password 1', roles: ['writer'] });
    const ann = cluster.client({ credentials: { username: 'ann', password: 'password 1' } });
    const [few, all] = [await ann.cluster.members(), await cluster.client().cluster.members()];
    expect(few.map(({ clientAddress }) => clientAddress).sort()).toEqual(
      cluster.nodes.map(({ address }) => address).sort(),
    );
    for (const member of few) expect(member).toMatchObject({ peerAddress: '', matchIndex: null, disk: null });
    for (const member of all) expect(member.matchIndex).not.toBeNull();
  });

  it('keeps its users when the leader changes, and ends subscriptions on every member', async () => {
    const admin = cluster.client();
    await admin.access.setUser('ann', { password: 'password 1', roles: ['writer'] });
    await admin.append('s', [EVENT]);
    const ann = { credentials: { username: 'ann', password: 'password 1' }, discover: false };
    const clients = cluster.nodes.map((node) => cluster.client(ann, [node]));
    const follow = async (client: GraveyarClient, started: () => void): Promise<unknown> => {
      for (;;) {
        try {
          for await (const event of client.subscribe({})) if (event.revision === 0) started();
        } catch (error) {
          // The user may not have reached this member yet.
          if (!(error instanceof UnauthenticatedError)) return error;
        }
      }
    };
    let following = 0;
    const ended = clients.map((client) => follow(client, () => (following += 1)));
    await expect.poll(() => following, { timeout: 20_000 }).toBe(3);
    await admin.access.setUser('ann', { roles: [] });
    for (const error of await Promise.all(ended)) expect(error).toBeInstanceOf(PermissionDeniedError);

    const old = await cluster.leader();
    await old.kill();
    await admin.append('s', [EVENT], { deadlineMillis: 60_000 });
    const users = await admin.access.users({ deadlineMillis: 60_000 });
    expect(users.map(({ name }) => name)).toEqual(['admin', 'ann']);
  });
});
