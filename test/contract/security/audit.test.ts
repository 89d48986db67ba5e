// What the audit says about appends and reads, and what its stream keeps.
import { expect, it } from 'vitest';
import { PermissionDeniedError, WrongExpectedVersionError } from '../../../src/client/index.ts';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { AppendTransactionRequest } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { framed } from '../../support/grpc/framed.ts';
import { connectRaw, RawStream } from '../../support/grpc/raw-stream.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import type { SecuredService } from '../../support/security/secured-service.ts';

const EVENT = { type: 't' };
const PASSWORD = 'battery staple';

/** A client of the user bob, who may use the streams of orders. */
async function asBob({ as }: SecuredService): Promise<GraveyarClient> {
  const admin = as();
  await admin.access.setRole('orders', [{ actions: ['append', 'read'], streams: 'orders-*' }]);
  await admin.access.setUser('bob', { password: PASSWORD, roles: ['orders'] });
  return as({ username: 'bob', password: PASSWORD });
}

/** Appends, fails to append, reads and is refused. */
async function useStreams(client: GraveyarClient): Promise<void> {
  await client.append('orders-1', [EVENT]);
  await expect(client.append('orders-1', [EVENT], { expectedVersion: 'no-stream' })).rejects.toThrow(
    WrongExpectedVersionError,
  );
  await client.readStream('orders-1').toArray();
  await expect(client.append('users-1', [EVENT])).rejects.toThrow(PermissionDeniedError);
}

/** What the log says about bob, without duplicates and methods. */
function usesOf({ audit }: SecuredService): string[] {
  const lines = audit.filter(({ user }) => user === 'bob');
  return [...new Set(lines.map(({ target, outcome }) => `${String(target)} ${String(outcome)}`))].sort();
}

const REFUSED = 'stream "users-1" denied';
const APPENDED = ['orders-1 WRONG_EXPECTED_VERSION', 'orders-1 ok'];

it.each([
  ['administration', [REFUSED], 0],
  ['appends', [...APPENDED, REFUSED], 1],
  ['everything', [...APPENDED, REFUSED], 2],
] as const)('with the scope %s, has these uses of streams', async (auditScope, expected, successes) => {
  const service = await startSecured({}, { auditScope });
  await useStreams(await asBob(service));
  service.access.stop();
  expect(usesOf(service)).toEqual(expected);
  const succeeded = service.audit.filter(({ user, outcome }) => user === 'bob' && outcome === 'ok');
  expect(succeeded).toHaveLength(successes);
});

it('is kept in a stream, which only administrators can read', async () => {
  const auditStream = { retentionMillis: 3_600_000, leads: () => true, send: null };
  const service = await startSecured({}, { auditStream });
  const bob = await asBob(service);
  await useStreams(bob);
  await expect(bob.readStream('$audit').toArray()).rejects.toThrow(PermissionDeniedError);
  const admin = service.as(ADMIN);
  const kept = async (): Promise<unknown[]> => {
    const events = await admin
      .readStream('$audit')
      .toArray()
      .catch(() => []);
    return events.map((event) => event.json());
  };
  const address = expect.any(String) as string;
  const byAdmin = { user: 'admin', by: 'password', address, outcome: 'ok', count: 1 };
  const byBob = { user: 'bob', by: 'password', address, outcome: 'denied', count: 1 };
  await expect.poll(kept, { timeout: 10_000 }).toEqual([
    { ...byAdmin, method: 'graveyar.v1.Access/SetRole', target: 'orders' },
    { ...byAdmin, method: 'graveyar.v1.Access/SetUser', target: 'bob' },
    { ...byBob, method: expect.stringContaining('Append') as string, target: 'stream "users-1"' },
    { ...byBob, method: expect.stringMatching(/ReadStream|LoadUnordered/) as string, target: 'stream "$audit"' },
  ]);
});

it('has the deletions of a transaction, and the names of consumer groups', async () => {
  const { as, audit, address } = await startSecured();
  const admin = as();
  await admin.append('old', [EVENT]);
  const deletions = [{ streamId: 'old', id: '', tombstone: false, expectedVersion: undefined }];
  const session = await connectRaw(address);
  const authorization = `Basic ${btoa(`${ADMIN.username}:${ADMIN.password}`)}`;
  const { stream, status } = new RawStream(session, 'AppendTransaction', { authorization });
  stream.end(
    framed(AppendTransactionRequest.encode({ appends: [], imports: [], deletions, condition: undefined }).finish()),
  );
  await status;
  session.destroy();
  await admin.groups.create('invoices');
  await admin.groups.delete('invoices');
  expect(audit).toMatchObject([
    { method: 'graveyar.v1.EventStore/AppendTransaction', target: 'old', outcome: 'ok' },
    { method: 'graveyar.v1.ConsumerGroups/CreateGroup', target: 'invoices' },
    { method: 'graveyar.v1.ConsumerGroups/DeleteGroup', target: 'invoices' },
  ]);
});

it('says whose password was guessed, but no other name, which may be a password', async () => {
  const { as, audit } = await startSecured();
  for (const username of ['admin', PASSWORD]) await as({ username, password: 'wrong' }).access.users().catch(String);
  expect(audit.map(({ target }) => target)).toEqual(['user "admin"', '']);
});
