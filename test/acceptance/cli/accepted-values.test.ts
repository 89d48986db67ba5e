// A value that a command accepts takes effect. Where it cannot, the command warns.
import { cp, readFile, writeFile } from 'node:fs/promises';
import { afterAll, describe, expect, it } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { appendRecords } from '../../../src/backup/append-records.ts';
import { openOrCreateArchive } from '../../../src/backup/open-archive.ts';
import { openTarget } from '../../../src/backup/targets/open-target.ts';
import { History, SHOP } from '../../support/backup/histories.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

type Result = Awaited<ReturnType<typeof runInProcess>>;
type Run = (line: string, environment?: Record<string, string>) => Promise<Result>;

const directory = await temporaryDirectory();
afterAll(() => directory.remove());
const at = (name: string): string => `${directory.path}/${name}`;
const offline: Run = (line, environment) => runInProcess(line.split(' '), [], environment);
const warned = (text: string): object => ({ code: 0, stderr: expect.stringContaining(text) as string });
const streamsIn = ({ stdout }: Result): string[] => stdout.match(/(?<="stream":")[^"]+/g) ?? [];

/** Starts a server with one event for each of `streams`. An event's type is its stream's name. */
async function storeWith(...streams: string[]): Promise<{ run: Run; client: GraveyarClient }> {
  const { address, as } = await startSecured();
  const client = as();
  for (const stream of streams) await client.append(stream, [{ type: stream, data: 'secret' }]);
  const own = { GRAVEYAR_ADDRESS: address, GRAVEYAR_USERNAME: ADMIN.username, GRAVEYAR_PASSWORD: ADMIN.password };
  return { client, run: (line, environment) => offline(line, { ...own, ...environment }) };
}

describe('repeated filters', () => {
  const prefixes = (length: number): string =>
    Array.from({ length }, (_, n) => `--stream-prefix ${n}${'x'.repeat(240)}`).join(' ');
  const tooLong = prefixes(300);

  it.each([
    ['stream prefixes', '--stream-prefix a. --stream-prefix b,'],
    ['type prefixes', '--type-prefix a. --type-prefix b,'],
    ['stream patterns', '--stream-regex (?i)A[.] --stream-regex ^b|AX'],
    ['type patterns', '--type-regex 1$ --type-regex 2$'],
    ['a look-ahead', '--type-regex ^(?!ax)a --type-regex 2$'],
    ['an open quotation', String.raw`--stream-regex \Qa. --stream-regex \Q,2\E`],
    ['more prefixes than one pattern holds', `--stream-prefix a. ${tooLong} --stream-prefix b,`],
  ])('add up: %s', async (_, flags) => {
    const { run } = await storeWith('ax', 'a.1', 'cb,', 'b,2');
    for (const command of ['export -', 'read --all --json', 'tail --from-start --json --limit 2']) {
      expect(streamsIn(await run(`${command} ${flags}`))).toEqual(['a.1', 'b,2']);
    }
    expect(streamsIn(await run(`read --all --json --limit 1 ${flags}`))).toEqual(['a.1']);
  });

  it('skip an invalid value, unless it is the last', async () => {
    const { run } = await storeWith('a', 'b');
    for (const flags of ['--stream-prefix= --stream-prefix b', '--type-regex ( --type-regex b']) {
      const result = await run(`read --all --json ${flags}`);
      expect(result).toMatchObject(warned('is ignored'));
      expect(streamsIn(result)).toEqual(['b']);
    }
    expect(await run('read --all --stream-prefix b --stream-prefix=')).toMatchObject({ code: 2 });
  });

  it('add up in a consumer group, which is refused where it cannot have all', async () => {
    const { run, client } = await storeWith('c', 'sa', 'sb');
    await run('groups create both --stream-prefix sa --stream-prefix sb');
    expect(streamsIn(await run('consume both --json --limit 1'))).toEqual(['sa']);
    await run(`groups create long --stream-prefix sa ${prefixes(30)}`);
    expect(streamsIn(await run('consume long --json --limit 1'))).toEqual(['sa']);
    const stderr: unknown = expect.stringContaining('create a consumer group for each');
    expect(await run(`groups create many ${tooLong} --stream-prefix sb`)).toMatchObject({ code: 2, stderr });
    await client.access.setRole('shop', [{ actions: ['read', 'group-admin'], streams: 's*' }]);
    await client.access.setUser('ann', { roles: ['shop'], password: ADMIN.password });
    const asAnn = await run('groups create own --stream-prefix sa --stream-prefix sb --username ann');
    expect(asAnn).toMatchObject({ code: 12, stderr });
    expect(await Array.fromAsync(client.groups.list(), ({ name }) => name)).toEqual(['both', 'long']);
  });
});

describe('repeated lists', () => {
  it('erase all revisions, and count each once', async () => {
    const { run, client } = await storeWith('a', 'a', 'a');
    const erase = 'stream erase a --reason request --revisions 0,2 --revisions 2';
    expect((await run(erase)).stderr).toContain('2 events (revisions 0, 2)');
    await run(`${erase} --yes`);
    expect((await client.readStream('a').toArray()).map(({ erased }) => erased)).toEqual([true, false, true]);
  });

  it('list the streams of all prefixes once, in the order of their ids', async () => {
    const { run } = await storeWith('a', 'ab', 'b', 'Ａ', '😀');
    const list = 'streams --json --prefix 😀 --prefix Ａ --prefix ab --prefix a --prefix a';
    expect(streamsIn(await run(list))).toEqual(streamsIn(await run('streams --json')).filter((id) => id !== 'b'));
    expect(streamsIn(await run(`${list} --limit 3`))).toEqual(['a', 'ab', 'Ａ']);
  });

  it.each([
    ['--roles reader --roles writer,reader', ['reader', 'writer'], false],
    ['--roles reader --roles writer', ['reader', 'writer'], false],
    ['--roles admin --roles none', [], true],
    ['--roles admin --roles none --roles reader', ['reader'], true],
    ['--roles missing --roles reader', ['reader'], true],
  ])('give a user %s', async (flags, roles, warns) => {
    const { run, client } = await storeWith();
    expect((await run(`users set ann ${flags}`)).stderr.includes('--roles')).toBe(warns);
    expect((await client.access.users()).find(({ name }) => name === 'ann')?.roles).toEqual(roles);
  });

  it('trust all older authorities', async () => {
    for (const name of ['one', 'two']) await offline(`certs create ${at(name)}`);
    const trust = `--trust ${at('missing')} --trust ${at('one')} --trust ${at('two')}`;
    expect(await offline(`certs create ${at('new')} ${trust}`)).toMatchObject(warned('is ignored'));
    expect((await readFile(at('new/admin/ca.crt'), 'utf8')).match(/BEGIN/g)).toHaveLength(3);
  });

  it('select several lineages, and inspect several copies', async () => {
    const { signal } = new AbortController();
    const target = await openTarget(at('archive'), { clock: systemClock, signal, environment: {} });
    const history = new History();
    for (const lineage of ['first', 'second', 'third']) {
      const ancestors = lineage === 'first' ? [] : [{ lineage: 'first', position: 1 }];
      const archive = await openOrCreateArchive(target, { ...SHOP, lineage, ancestors }, null);
      await appendRecords(archive, history.append('a').source());
    }
    const from = `--from ${at('archive')} --lineage missing --lineage third --lineage first`;
    for (const command of ['list', 'verify']) {
      const result = await offline(`backup ${command} ${from} --json`);
      expect(result).toMatchObject(warned('has no lineage missing'));
      expect(JSON.parse(result.stdout)).toMatchObject({ lineages: [{ lineage: 'first' }, { lineage: 'third' }] });
    }
    expect(await offline(`backup restore ${from} --into ${at('a')}`)).toMatchObject(warned('only the last'));
    await cp(at('a'), at('b'), { recursive: true });
    const fork = `cluster fork ${at('a')} ${at('b')} --into ${at('b')}`;
    expect((await offline(`${fork} --inspect`)).stdout.match(/lastIndex/g)).toHaveLength(2);
    // These names would make a store unreadable, but they do no harm where nothing is written.
    for (const flag of ['--name=', '--owner=', '--cluster-id=', `--name=${'n'.repeat(64)}`]) {
      expect(await offline(`${fork} ${flag} --json`)).toMatchObject({ code: 0, stdout: '{"unchanged":true}\n' });
      expect(await offline(`cluster fork ${at('a')} ${flag}`)).toMatchObject({ code: 2 });
      expect(await offline(`cluster fork ${at('a')} --into ${at('c')} ${flag}`)).toMatchObject({ code: 2 });
    }
  });
});

describe('a value that cannot take effect', () => {
  it.each([
    ['read a --limit 1 --limit 2', '--limit is given with different values; only the last'],
    ['stream set a --acl-read none --acl-read ann', '--acl-read'],
    ['streams --all --limit 100', '--limit has no effect with --all'],
    ['export - --system', '--system has no effect'],
    ['groups create g --tag-prefix t', '--tag-prefix has no effect'],
    ['stream set a --custom {"k":1,"k":2}', 'the key "k" more than once'],
    ['stream set a --custom {"list":[{"k":1,"k":2}]}', 'the key "k" more than once'],
    ['consume g --limit 0 --exec-timeout 1s', '--exec-timeout has no effect without --exec'],
    ['consume g --limit 0 --exec true --json', '--json has no effect with --exec'],
  ])('gets a warning: %s', async (line, text) => {
    const { run } = await storeWith('a');
    expect(await run(line)).toMatchObject(warned(text));
  });

  it.each([
    [`backup drill --from ${at('none')} --offline --username ann`, '--username has no effect with --offline'],
    [`backup create --from ${at('none')} --to ${at('none')} --timeout 1s`, '--timeout has no effect with --from'],
    ['bench --workload none --tls-directory tls', '--tls-directory has no effect without --address'],
    ['check cql://127.0.0.1:1/shop?timeout=1s&timeout=2s', 'the parameter "timeout" more than once'],
    ['check ~/none', 'begins with "~"'],
    ['backup list --from=~/none', '--from: the path begins with "~"'],
  ])('gets a warning before the command fails: %#', async (line, text) => {
    expect((await offline(line)).stderr).toContain(text);
  });

  it('is refused if it seems to limit an action on the cluster to some streams', async () => {
    const { address } = await startSecured();
    const set = ['roles', 'set', 'r', '--address', address, '--username', ADMIN.username, '--grant'];
    const grant = (text: string) => runInProcess([...set, text], [], { GRAVEYAR_PASSWORD: ADMIN.password });
    expect((await grant('read,full-backup on a*')).stderr).toContain('cannot limit full-backup');
    expect((await grant('read,full-backup')).stderr).toContain('names no streams');
    expect(await grant('full-backup')).toMatchObject({ code: 0, stderr: '' });
  });

  it('gets a warning if it is the tag prefix of an updated group with another strategy', async () => {
    const { run } = await storeWith();
    await run('groups create g');
    expect(await run('groups update g --tag-prefix t')).toMatchObject(warned('--tag-prefix has no effect'));
    await run('groups update g --strategy by-tag');
    expect(await run('groups update g --tag-prefix u')).toMatchObject({ code: 0, stderr: '' });
  });

  it('gets a warning if it is a variable that bench does not read', async () => {
    const { run } = await storeWith();
    const { stderr } = await run('bench --workload none', { GRAVEYAR_TOKEN: '' });
    expect(stderr.match(/\w+(?= has no effect)/g)).toEqual(['GRAVEYAR_USERNAME', 'GRAVEYAR_PASSWORD']);
  });

  it('gets a warning if it is a TLS file of a KurrentDB source without TLS', async () => {
    const { address } = await startSecured();
    const from = `kurrentdb://${address}?tls=false&TLSCAFILE=a&userKeyFile=b`;
    const { stderr } = await offline(`import --address ${address} --from ${from}`);
    expect(stderr.match(/\w+(?= has no effect with tls=false)/g)).toEqual(['tlsCaFile', 'userKeyFile']);
  });

  it('gets no warning if it is only repeated', async () => {
    const { run } = await storeWith('a');
    expect(await run('streams --all --json --json --timeout 9s --timeout 9s')).toMatchObject({ code: 0, stderr: '' });
  });

  it('gets a warning if it is a second credential, or a start beyond a resumed export', async () => {
    const { run, client } = await storeWith('a');
    const { secret } = await client.access.createToken('admin');
    expect(await run('streams', { GRAVEYAR_TOKEN: secret })).toMatchObject(warned('signs in with GRAVEYAR_TOKEN'));
    await run(`export ${at('export')}`);
    expect((await run(`export ${at('export')} --resume --from 1`)).stderr).not.toContain('no effect');
    expect(await run(`export ${at('export')} --resume --from 99`)).toMatchObject(warned('--from has no effect'));
  });
});

describe('settings', () => {
  it.each([
    ['--web-hosts a,b --web-hosts b,c', { webHosts: 'a,b,c' }],
    ['--join a:1 --join b:1', { join: 'a:1,b:1' }],
    ['--initial-members node-1=a:1 --initial-members b=b:1', { initialMembers: 'node-1=a:1,b=b:1' }],
    [
      '--storage cql --cql-keyspace k --cql-datacenter d --cql-contact-points a:1 --cql-contact-points b:1',
      { cqlContactPoints: 'a:1,b:1' },
    ],
    [
      '--authentication --jwt-issuer https://a --jwt-audience a --jwt-roles {"a,b":"reader"} --jwt-roles c=writer',
      { jwtRoles: '{"a,b":"reader","c":"writer"}' },
    ],
  ])('add up: %s', async (flags, expected) => {
    const { stdout, stderr } = await offline(`serve --print-config ${flags}`);
    expect(stderr).toBe('');
    expect(JSON.parse(stdout)).toMatchObject(expected);
  });

  it.each([
    ['--port 1 --port 2', { port: 2 }],
    ['--insecure --insecure false', { insecure: false }],
    ['--join= --join b:1', { join: 'b:1' }],
    ['--initial-members node-1=a:1 --initial-members node-1=b:1', { initialMembers: 'node-1=b:1' }],
    [
      '--authentication --jwt-issuer https://a --jwt-audience a --jwt-roles a=admin,b=admin --jwt-roles a=reader',
      { jwtRoles: 'a=reader' },
    ],
  ])('keep the last of contradicting values: %s', async (flags, expected) => {
    const { stdout, stderr } = await offline(`serve --print-config ${flags}`);
    expect(stderr.match(/only the last/g)).toHaveLength(1);
    expect(JSON.parse(stdout)).toMatchObject(expected);
  });

  it.each([
    [' ', 'the file is empty'],
    ['// ours\n{}', 'JSON allows no comments'],
    ['{\n  # ours\n}', 'JSON allows no comments'],
    ['port: 1', 'must begin with "{"'],
    ['{"port":1,\n}', 'no comma after the last'],
  ])('name the mistake in the file %j', async (text, cause) => {
    await writeFile(at('wrong.json'), text);
    expect((await offline(`serve --print-config --config ${at('wrong.json')}`)).stderr).toContain(cause);
  });

  const JWT = '"authentication":true,"jwtIssuer":"https://a","jwtAudience":"a"';
  const CQL = '"storage":"cql","cqlKeyspace":"k","cqlDatacenter":"d","cqlContactPoints":"a:1"';
  it.each([
    [String.raw`"port":1,"p\u006frt":2`, 'the key "port" more than once'],
    [`${JWT},"jwtRoles":{"a":"admin","a":"reader"}`, 'the key "a" more than once'],
    [`${JWT},"jwtRoles":${JSON.stringify('{"a":"admin","a":"reader"}')}`, 'the key "a" more than once'],
    ['"dataDirectory":"~/data"', 'begins with "~"'],
    ['"archiveTo":"~"', 'begins with "~"'],
    ['"cqlKeyspace":"k"', '--cql-keyspace has no effect without --storage cql'],
    [`${CQL},"owner":"me"`, '--owner has no effect with --storage cql'],
    [`${CQL},"cqlPassword":"p"`, 'GRAVEYAR_CQL_PASSWORD has no effect without --cql-username'],
    ['"advertisePeer":"a:1"', '--advertise-peer has no effect'],
    ['"jwtUserClaim":"email"', '--jwt-user-claim has no effect'],
    ['"web":"off","webPort":1', '--web-port has no effect'],
  ])('warn about {%s}', async (members, text) => {
    await writeFile(at('settings.json'), `{${members}}`);
    expect(await offline(`serve --print-config --config ${at('settings.json')}`)).toMatchObject(warned(text));
  });
});
