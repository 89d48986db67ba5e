// The CQL engine on one real Cassandra, over TLS and with a password: the checks at the start, the
// contract of reads, and servers as their users run them. `npm run test:system --
// test/acceptance/cql` has all contracts.
import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { createAuthority } from '../../../src/runtime/certificates/issue-certificate.ts';
import { GraveyarClient } from '../../../src/client/index.ts';
import { EXIT } from '../../../src/runtime/exit/exit-code.ts';
import type { Mailbox } from '../../../src/storage/ports/replicated-node.ts';
import { agreeOnConsistency } from '../../../src/storage/cql/driver/agreed-consistency.ts';
import type { CqlConnection } from '../../../src/storage/cql/driver/cql-connection.ts';
import { databaseMailbox, WAITING_MAX } from '../../../src/storage/cql/driver/database-mailbox.ts';
import { databaseTables } from '../../../src/storage/cql/driver/database-tables.ts';
import { FIELDS_VERSION, SCHEMA_VERSION } from '../../../src/storage/cql/driver/schema.ts';
import { readContract } from '../../contract/read.contract.ts';
import { leaderAndFollower } from '../../support/cql/cql-subjects.ts';
import { startSecuredCassandra, SUPERUSER } from '../../support/cql/secured-cassandra.ts';
import type { SecuredCassandra } from '../../support/cql/secured-cassandra.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { cleanEnvironment, runGraveyar, startServerProcess } from '../../support/processes/server-process.ts';
import type { CommandResult, ServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';

const LONG_MILLIS = 1_200_000;
const CALL_MILLIS = 180_000;
const POLL = { timeout: CALL_MILLIS, interval: 200 };
const ADMIN = { username: 'admin', password: 'correct horse' };
const AS_SUPERUSER = ['--cql-username', SUPERUSER.username];
/** Users of the database. `server` has exactly what the documentation asks for. */
const GRANTS = {
  server: ['SELECT ON KEYSPACE shop', 'MODIFY ON KEYSPACE shop', 'SELECT ON system_views.settings'],
  reader: ['SELECT ON KEYSPACE shop', 'SELECT ON system_views.settings'],
};

let directory: TemporaryDirectory;
let database: SecuredCassandra;
let session: CqlConnection;
const atEnd: (() => Promise<void>)[] = [];

function environment(): Record<string, string> {
  return {
    GRAVEYAR_CQL_CONTACT_POINTS: `localhost:${database.port}`,
    GRAVEYAR_CQL_DATACENTER: 'datacenter1',
    GRAVEYAR_CQL_KEYSPACE: 'shop',
    GRAVEYAR_CQL_TLS_AUTHORITY: database.authorityFile,
    GRAVEYAR_CQL_USERNAME: 'server',
    GRAVEYAR_CQL_PASSWORD: SUPERUSER.password,
    GRAVEYAR_CQL_TIMEOUT: '60s',
  };
}

function cql(...args: string[]): Promise<CommandResult> {
  return runGraveyar(['cql', ...args], { env: environment(), timeoutMillis: LONG_MILLIS });
}

async function refusal(...flags: string[]): Promise<string> {
  const { code, stderr } = await cql('check', ...flags);
  expect(code).toBeGreaterThan(0);
  return stderr;
}

function fileWith(text: string): string {
  const path = join(directory.path, randomUUID());
  writeFileSync(path, text, { mode: 0o600 });
  return path;
}

beforeAll(async () => {
  directory = await temporaryDirectory();
  atEnd.push(() => directory.remove());
  database = await startSecuredCassandra(directory.path);
  atEnd.push(() => database.node.kill());
  expect(await cql('init', ...AS_SUPERUSER, '--create-keyspace', '1')).toMatchObject({ code: 0 });
  session = await database.connect('shop');
  atEnd.push(() => session.close());
  for (const [user, grants] of Object.entries(GRANTS)) {
    await session.define(`CREATE ROLE ${user} WITH PASSWORD = '${SUPERUSER.password}' AND LOGIN = true`);
    for (const grant of grants) await session.define(`GRANT ${grant} TO ${user}`);
  }
}, LONG_MILLIS);

afterAll(async () => {
  for (const end of atEnd.reverse()) await end();
});

describe('graveyar cql check', () => {
  it('accepts a user with the documented permissions, and names missing ones', async () => {
    expect(await cql('check')).toMatchObject({ code: 0 });
    expect(await refusal('--cql-username', 'reader')).toContain('GRANT MODIFY ON KEYSPACE shop');
    expect(await refusal('--cql-username', 'stranger')).toContain('password are incorrect');
  });

  it('names a wrong address, data centre or keyspace', async () => {
    expect(await refusal('--cql-contact-points', '127.0.0.1:1')).toContain('127.0.0.1:1');
    expect(await refusal('--cql-datacenter', 'elsewhere')).toMatch(/elsewhere.*datacenter1/);
    expect(await refusal('--cql-keyspace', 'nowhere')).toMatch(/'nowhere' does not exist.*--create-keyspace/);
    expect(await refusal('--cql-keyspace', 'system')).toContain('run graveyar cql init');
  });

  it('finds no keyspace after init was asked for more replicas than there are servers', async () => {
    const { stderr } = await cql('init', ...AS_SUPERUSER, '--cql-keyspace', 'two', '--create-keyspace', '2');
    expect(stderr).toContain('needs 2 database servers in datacenter1, but only 1 answered');
    expect(await refusal('--cql-keyspace', 'two')).toContain('does not exist');
  });

  it('rejects a certificate of another authority, or for another host', async () => {
    const { certificate } = createAuthority({ name: 'other', from: new Date(0), until: new Date('2049-01-01') });
    expect(await refusal('--cql-tls-authority', fileWith(certificate))).toContain('certificate');
    expect(await refusal('--cql-contact-points', `127.0.0.1:${database.port}`)).toContain('does not match');
  });

  it('rejects newer tables, which init leaves alone', async () => {
    const query = 'UPDATE format SET version = ? WHERE id = 0';
    onTestFinished(() => session.write([{ query, params: [SCHEMA_VERSION] }]));
    await session.write([{ query, params: [FIELDS_VERSION + 1] }]);
    expect(await cql('init', ...AS_SUPERUSER)).toMatchObject({ code: EXIT.tooNew });
    expect(await cql('check')).toMatchObject({ code: EXIT.tooNew });
  });

  it('rejects older tables, which init leaves alone', async () => {
    const query = 'UPDATE format SET version = ? WHERE id = 0';
    onTestFinished(() => session.write([{ query, params: [SCHEMA_VERSION] }]));
    await session.write([{ query, params: [1] }]);
    expect(await cql('init', ...AS_SUPERUSER)).toMatchObject({ code: EXIT.failed });
    expect(await refusal()).toContain('have version 1');
  });

  it('rejects another consistency than that of the first server, until it is reset', async () => {
    await agreeOnConsistency(session);
    expect(await refusal('--cql-consistency', 'local-quorum')).toContain('use --cql-consistency quorum');
    expect(await cql('init', '--reset-consistency')).toMatchObject({ code: 0 });
    expect(await cql('check', '--cql-consistency', 'local-quorum')).toMatchObject({ code: 0 });
  });
});

readContract('Cassandra', () => leaderAndFollower(databaseTables(session, randomUUID())));
readContract('Cassandra, read like ScyllaDB', () => {
  const likeScylla = Object.assign(session.withOwnQueues(), { mergesSoundly: () => Promise.resolve(false) });
  return leaderAndFollower(databaseTables(likeScylla, randomUUID()));
});

describe('the mailbox', () => {
  async function collected(mailbox: Mailbox): Promise<string[]> {
    const texts: string[] = [];
    await mailbox.collect((text) => Promise.resolve(void texts.push(text)));
    return texts;
  }

  it('keeps a bounded number of texts for each sender, in order, until they are received', async () => {
    const sender = databaseMailbox(session, 'full', LONG_MILLIS);
    const leader = databaseMailbox(session, 'full', LONG_MILLIS);
    const texts = Array.from({ length: WAITING_MAX }, (_, n) => String(n));
    for (const text of texts) await sender.post(text);
    await expect(sender.post('refused')).rejects.toThrow(`the last ${WAITING_MAX} messages`);
    const failing = leader.collect((text) => (text === '0' ? Promise.resolve() : Promise.reject(new Error('deposed'))));
    await expect(failing).rejects.toThrow('deposed');
    await sender.post('last');
    await leader.post('other');
    const all = await collected(leader);
    expect(all).toContain('other');
    expect(all.filter((text) => text !== 'other')).toEqual([...texts.slice(1), 'last']);
    expect(await collected(leader)).toEqual([]);
  });

  it('keeps a new text when a deposed leader removes the former text of its row', async () => {
    const mailbox = databaseMailbox(session, 'reused', LONG_MILLIS);
    await mailbox.post('old');
    await mailbox.collect(async () => {
      expect(await collected(mailbox)).toEqual(['old']);
      await mailbox.post('new');
    });
    expect(await collected(mailbox)).toEqual(['new']);
  });

  it('drops a text that nobody collects in time', async () => {
    await databaseMailbox(session, 'brief', 1).post('text');
    await expect.poll(() => session.read("SELECT id FROM nodes WHERE store = 'brief'", []), POLL).toEqual([]);
  });
});

async function startServer(name: string): Promise<ServerProcess> {
  const [port = 0] = await freePorts(1);
  const flags = ['--storage', 'cql', '--port', String(port), '--name', name, '--election-timeout', '2s'];
  flags.push('--authentication', '--admin-password-file', fileWith(ADMIN.password), '--audit-retention', '3660d');
  const spawn = { env: cleanEnvironment(environment()) };
  const server = await startServerProcess({ dataDirectory: join(directory.path, 'unused'), flags, spawn });
  onTestFinished(() => server.kill('SIGKILL'));
  return server;
}

function clientOf({ address }: ServerProcess, credentials = ADMIN): GraveyarClient {
  const client = new GraveyarClient(address, { credentials, discover: false, deadlineMillis: CALL_MILLIS });
  onTestFinished(() => client.close());
  return client;
}

/** Repeats a call until it succeeds. On a busy machine, the leader may change at any time. */
async function patiently<T>(call: () => Promise<T>): Promise<T> {
  const results: T[] = [];
  await expect.poll(async () => results.push(await call()), POLL).toBe(1);
  return results[0] as T;
}

const outcomeOf = (call: Promise<unknown>): Promise<string> => call.then(() => 'done', String);

it('a server has everything that a killed leader had acknowledged', { timeout: LONG_MILLIS }, async () => {
  const first = await startServer('first');
  const leader = clientOf(first);
  const clerk = { username: 'clerk', password: 'battery staple' };
  await patiently(() => leader.access.setUser(clerk.username, { password: clerk.password, roles: ['reader'] }));
  const second = await startServer('second');
  const client = clientOf(second);
  const append = async (stream: string, bytes: number): Promise<string> => {
    const event = { id: randomUUID(), type: stream, data: randomBytes(bytes) };
    await patiently(() => client.append(stream, [event]));
    return event.id;
  };
  const ids = [await append('orders', 10), await append('orders', 600_000), await append('orders', 10)];
  await append('drafts', 10);
  await patiently(() => client.setStreamMetadata('orders', { truncateBefore: 1 }));
  await expect.poll(() => outcomeOf(client.deleteStream('drafts')), POLL).toMatch(/done|NotFound/);
  await expect.poll(() => outcomeOf(client.groups.create('billing')), POLL).toMatch(/done|exists/);
  // Only the follower knows of this refusal.
  await expect(clientOf(second, clerk).readStream('$audit').toArray()).rejects.toThrow('clerk');
  const audited = (): Promise<unknown[]> => Array.fromAsync(leader.readStream('$audit'), (event) => event.json());
  await expect.poll(audited, POLL).toContainEqual(expect.objectContaining({ user: 'clerk', outcome: 'denied' }));

  first.kill('SIGKILL');
  await first.exited;
  ids.push(await append('orders', 10));
  const kept = ids.slice(1);

  const restricted = clientOf(second, clerk);
  const read = await patiently(() => restricted.readStream('orders').toArray());
  expect(read.map((event) => event.id)).toEqual(kept);
  await expect.poll(() => outcomeOf(restricted.append('orders', [{ type: 't' }])), POLL).toMatch(/PermissionDenied/);
  expect((await patiently(() => client.listStreamsPage())).streams).toMatchObject([{ streamId: 'orders' }]);

  const consumed = new Set<string>();
  const worker = client.consume('billing', (event) => void consumed.add(event.id));
  await expect.poll(() => [...consumed], POLL).toEqual(kept);
  await worker.stop();

  await patiently(async () => client.untilErased(await client.eraseEvents('orders', 'all', { reason: 'r' })));
  await patiently(() => client.append('invoice', [{ type: 't', data: { name: 'Ann', cents: 1 } }]));
  const name = { reason: 'r', fields: { data: ['name'] } };
  await patiently(async () => client.untilErased(await client.eraseEvents('invoice', 'all', name)));
  expect((await patiently(() => client.readStream('invoice').toArray()))[0]?.json()).toEqual({ name: null, cents: 1 });
  expect(await session.read('SELECT version FROM format WHERE id = 0', [])).toMatchObject([
    { version: FIELDS_VERSION },
  ]);
  expect((await patiently(() => client.readStream('orders').toArray())).map(({ erased }) => erased)).not.toContain(
    false,
  );

  expect(await patiently(() => fetch(second.metricsUrl))).toMatchObject({ status: 200 });
  expect(existsSync(join(directory.path, 'unused'))).toBe(false);
});
