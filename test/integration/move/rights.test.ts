// What imported users may read after a take-over, and what its report says about the rest.
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { DELETION, SourceServer } from '../../support/kurrent/source-server.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { kurrentPassword } from '../../support/security/kurrent-password.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';

const DENIED = { code: 'PERMISSION_DENIED' };

/** The source has the user "ann" in the group "sales", the user "bob", and these `$r` lists. */
async function begin(readers: Record<string, string>, groups: readonly object[] = []) {
  const source = new SourceServer();
  const [{ url }, { address, as }] = [await source.listen(), await startSecured({}, {}, { awaitsImport: true })];
  const put = (stream: string, data: object, type = 't') => source.append(stream, { type, data: JSON.stringify(data) });
  put('$user-ann', { ...kurrentPassword('pw'), groups: ['sales'] });
  put('$user-bob', kurrentPassword('pw'));
  put('$persistentSubscriptionConfig', { entries: groups.map((group) => ({ historyBufferSize: 500, ...group })) });
  for (const [stream, $r] of Object.entries(readers)) {
    if (!stream.startsWith('$')) source.append(stream);
    source.setMetadata(stream, JSON.stringify({ $acl: { $r } }));
  }
  const run = (...args: string[]) =>
    runInProcess([...args, '--address', address], [], {
      GRAVEYAR_USERNAME: 'admin',
      GRAVEYAR_PASSWORD: ADMIN.password,
    });
  /** Returns the lines of the report after its first heading. */
  const move = async (...flags: string[]): Promise<string[]> => {
    const { code, stdout, stderr } = await run('import', '--from', url, '--take-over', ...flags);
    expect(code, stderr).toBe(0);
    return stdout.split('\n').slice(1);
  };
  /** Runs the command at the end of a line, with the words that a shell makes of it. */
  const follow = async (line = ''): Promise<void> => {
    const script = `printf '%s\\n' ${line.slice(line.indexOf('roles set kurrentdb-'))}`;
    const { code, stderr } = await run(...execFileSync('sh', ['-c', script]).toString().trimEnd().split('\n'));
    expect(code, stderr).toBe(0);
  };
  const project = (name: string, query = 'fromAll()') => {
    source.append('$projections-$all', { type: '$ProjectionCreated', data: name });
    put(`$projections-${name}`, { query }, '$ProjectionUpdated');
  };
  const user = (username: string): GraveyarClient => as({ username, password: 'pw' });
  return { source, put, project, run, move, follow, admin: as(), ann: user('ann'), bob: user('bob') };
}

/** Returns the streams of the events that the group delivers before the stream `last`. */
async function consumed(client: GraveyarClient, group: string, last: string): Promise<string[]> {
  const streams: string[] = [];
  for await (const delivery of client.deliveries(group)) {
    if (delivery.event.streamId === last) break;
    streams.push(delivery.event.streamId);
    delivery.acknowledge();
  }
  return streams;
}

it('names a reader of $all and its subscriptions first, and one command restores them', async () => {
  const all = { stream: '$all', startPosition: 'C:0/P:0' };
  const { source, move, follow, admin, ann, bob } = await begin({ $all: 'sales', 'pay-1': 'hr' }, [
    { ...all, group: 'whole' },
    { ...all, group: 'typed', filter: { context: 'eventtype', type: 'regex', data: '^[^$]' } },
    { ...all, group: 'other', filter: { context: 'streamid', type: 'prefix', data: 'end-' } },
  ]);
  source.append('gone');
  source.setMetadata('gone', DELETION, 'deleted');
  const [first, ...rest] = await move('--dry-run');
  expect(first).toMatch(/User "ann" would miss .*"pay-1".* in \$all, .* to \$all::whole, \$all::typed\. /u);
  expect(rest.join()).not.toContain('"bob"');
  expect(rest.join()).toContain('1 deleted stream; in this store, the $ce- streams contain no entries');
  expect((await move())[0]).toBe(first);
  await expect(consumed(ann, '$all::typed', 'end-1')).rejects.toMatchObject(DENIED);
  await follow(first);
  await admin.append('$users-of-app', [{ type: 't' }]);
  await admin.append('end-1', [{ type: 't' }]);
  expect(new Set(await consumed(ann, '$all::whole', 'end-1'))).toEqual(
    new Set(['pay-1', '$$pay-1', '$$gone', '$users-of-app']),
  );
  expect(await consumed(ann, '$all::typed', 'end-1')).toContain('pay-1');
  expect(await consumed(ann, '$all::other', 'end-1')).toEqual([]);
  await expect(ann.readStream('$users').toArray()).rejects.toMatchObject(DENIED);
  for (const group of ['whole', 'typed', 'other']) {
    await expect(consumed(bob, `$all::${group}`, 'end-1')).rejects.toMatchObject(DENIED);
  }
  expect((await move('--dry-run')).join()).not.toContain('roles set');
});

it('names the consumer of a category whom the default ACL leaves out, and opens no other category', async () => {
  const { source, put, move, follow, ann, bob } = await begin({ '$ce-a': '$all', '$ce-b': 'sales' }, [
    { stream: '$ce-a', group: 'g' },
    { stream: '$ce-b', group: 'g' },
  ]);
  put('$settings', { $userStreamAcl: { $r: 'sales' } });
  for (const stream of ['a-1', 'a-2', 'b-1']) source.appendLinked(stream);
  const [first, ...rest] = await move();
  expect(first).toContain('User "bob" would miss the events of "a-…" in $ce-a, and may be denied access to $ce-a::g.');
  expect(rest.join()).not.toContain('"ann"');
  expect(await consumed(ann, '$ce-b::g', 'b-1')).toEqual([]);
  await expect(consumed(bob, '$ce-a::g', 'a-2')).rejects.toMatchObject(DENIED);
  await follow(first);
  expect(await consumed(bob, '$ce-a::g', 'a-2')).toEqual(['a-1']);
  await expect(bob.readStream('b-1').toArray()).rejects.toMatchObject(DENIED);
});

it('keeps names as text in the command, and grants none as a wildcard', async () => {
  const odd = `it's $(echo x) "on" \\`;
  const { move, follow, run, admin } = await begin({ '$et-t': 'bob', [odd]: 'hr', '*': 'hr', 'a\u202e': 'hr' });
  const [first] = await move();
  expect(first).toContain('No grant can name "*", "a\\u202e"');
  await follow(first);
  expect(await run('roles', 'set', 'r', '--give-to', 'nobody')).toMatchObject({ code: 2 });
  const roles = (await admin.access.roles()).filter(({ builtIn }) => !builtIn);
  expect(roles).toMatchObject([{ grants: [{ actions: ['backup'], streams: odd }] }]);
});

it.each([
  [50, 50],
  [51, 1],
])('covers %i hidden streams with %i grants', async (length, grants) => {
  const { move } = await begin({
    '$et-t': 'bob',
    ...Object.fromEntries(Array.from({ length }, (_, at) => [`s${at}`, 'hr'])),
  });
  expect((await move('--dry-run'))[0]?.match(/--grant/gu)).toHaveLength(grants);
});

it('lets the settings decide about the metadata if an ACL has no $mr', async () => {
  const { put, move, ann, bob } = await begin({ s: 'ann' });
  put('$settings', { $userStreamAcl: { $mr: 'bob' } });
  await move();
  expect((await bob.streamMetadata('s')).metadata.acl).toEqual({ read: ['ann'], metadataRead: ['bob'] });
  await expect(ann.streamMetadata('s')).rejects.toMatchObject(DENIED);
});

it('opens imported projections, but no later one, and none that an administrator has closed', async () => {
  const { project, move, admin, bob } = await begin({});
  project('p');
  await move();
  await admin.serverProjections.create('p-later', 'fromAll()', { stopped: true });
  expect(await bob.serverProjections.list()).toMatchObject([{ name: 'p' }]);
  await admin.access.setRole('kurrentdb-projections', []);
  project('q');
  expect((await move())[0]).toContain('Users "ann", "bob" cannot read all imported projections');
  expect(await bob.serverProjections.list()).toMatchObject([{ name: 'q' }]);
  await admin.access.removeRole('kurrentdb-projections');
  project('r');
  await move();
  await expect(bob.serverProjections.list()).rejects.toMatchObject(DENIED);
});

it('gives a command for the result streams of new partitions', async () => {
  const { project, move, follow, admin, bob } = await begin({});
  project('p', 'fromCategory("a").foreachStream().when({ $any: () => ({ n: 1 }) }).outputState()');
  const [first] = await move();
  const read = () => bob.readStream('$projections-p-a-1-result').toArray();
  await expect(read()).rejects.toMatchObject(DENIED);
  await follow(first);
  await admin.serverProjections.start('p');
  await admin.append('a-1', [{ type: 't' }]);
  await expect.poll(read, { timeout: 30_000 }).toHaveLength(1);
});

it.each([
  ['opens the projections after a take-over that gave no roles, as release 0.5.0 did', true],
  ['does not bring back a role that an administrator has removed and taken from all users', false],
])('%s', async (_, isImported) => {
  const { project, move, admin, bob } = await begin({});
  project('p');
  await move();
  await admin.access.removeRole('kurrentdb-projections');
  for (const name of ['ann', 'bob']) {
    if (isImported) await admin.access.importUser(name, [], { ...kurrentPassword('pw'), disabled: false });
    else await admin.access.setUser(name, { roles: [] });
  }
  expect((await move()).join().includes('cannot read all')).toBe(!isImported);
  expect((await admin.access.roles()).some(({ builtIn }) => !builtIn)).toBe(isImported);
  expect(await bob.serverProjections.list().catch((error: unknown) => error)).toMatchObject(
    isImported ? [{ name: 'p' }] : DENIED,
  );
});

it('names the users that the source has deleted or disabled, if they keep their access here', async () => {
  const { source, put, move, follow, admin } = await begin({ $all: '$all', 'pay-1': 'hr' });
  await follow((await move())[0]);
  put('$user-ann', { ...kurrentPassword('pw'), disabled: true });
  source.setMetadata('$user-bob', DELETION, 'deleted');
  const [attention] = (await move()).join().split('notes:');
  expect(attention).toContain('User "ann" is disabled in the source, but can still sign in');
  expect(attention).toContain('User "bob" is deleted in the source, but can still sign in');
  await admin.access.disableUser('ann');
  await admin.access.removeUser('bob');
  expect((await move('--dry-run')).join()).not.toContain('can still sign in');
});

it('names a subscription that stays with the system events that release 0.5.0 gave it', async () => {
  const { move, admin, ann } = await begin({ $all: 'sales' }, [
    { stream: '$all', group: 'g', startPosition: 'C:0/P:0' },
  ]);
  const warning = '"$all::g" still includes this store\'s system events';
  await move();
  const bringOldGroup = () =>
    admin.groups.importGroup('$all::g', { includeSystem: true, after: null }, { annotation: '', parked: [] });
  await bringOldGroup();
  expect((await move('--dry-run')).join()).not.toContain(warning);
  expect((await move()).join()).not.toContain(warning);
  await bringOldGroup();
  await admin.append('end-1', [{ type: 't' }]);
  expect((await move('--dry-run')).join()).toContain(warning);
  await expect(consumed(ann, '$all::g', 'end-1')).rejects.toMatchObject(DENIED);
});

it('keeps the name of a group that got grants here, after the command has changed its members', async () => {
  const { source, move, follow, admin, ann } = await begin({ $all: 'sales', 'pay-1': 'hr' }, [
    { stream: '$all', group: 'g', startPosition: 'C:0/P:0' },
  ]);
  await follow((await move())[0]);
  await admin.access.setRole('sales', [{ actions: ['append'], streams: 'offers' }]);
  source.append('end-1');
  await move();
  expect(await consumed(ann, '$all::g', 'end-1')).toContain('pay-1');
});

it('does not promise that the command opens a subscription that stays with system events', async () => {
  const all = { stream: '$all', startPosition: 'C:0/P:0' };
  const { move, admin } = await begin({ $all: 'sales', 'pay-1': 'hr' }, [
    { ...all, group: 'old' },
    { ...all, group: 'new' },
  ]);
  await move();
  await admin.groups.importGroup('$all::old', { includeSystem: true, after: null }, { annotation: '', parked: [] });
  await admin.append('end-1', [{ type: 't' }]);
  expect((await move()).join()).toContain('denied access to $all::new. The following command restores');
});

it('tells a refused consumer that the ACL of $all admits users', async () => {
  const { move, bob } = await begin({ $all: 'sales' }, [{ stream: '$all', group: 'g', startPosition: 'C:0/P:0' }]);
  await move();
  await expect(consumed(bob, '$all::g', 'end-1')).rejects.toThrow('and users whom the ACL of $all admits');
});

it('does not call the projections of a store in use stopped', async () => {
  const { project, move, admin } = await begin({});
  project('p');
  expect((await move()).join()).toContain('projections are imported as stopped');
  await admin.append('end-1', [{ type: 't' }]);
  expect((await move()).join()).not.toMatch(/imported as stopped|start --all/u);
});
