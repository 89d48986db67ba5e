// `graveyar projections` against real servers, through a fault, an erasure and a restore.
import { writeFile } from 'node:fs/promises';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { add, collected, collecting, inStatus, texts } from '../../support/projections/scripts.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

it('operates server projections, which go back with a restore', async () => {
  const { path, remove } = await temporaryDirectory();
  let server = await startServerProcess({ dataDirectory: `${path}/data` });
  onTestFinished(() => server.stop().then(remove));
  const run = async (line: string, succeeds = true): Promise<string> => {
    const { code, stdout, stderr } = await runInProcess(line.split(' '), [], { GRAVEYAR_ADDRESS: server.address });
    expect(code === 0, `${line}: ${stderr}`).toBe(succeeds);
    return (succeeds ? stdout : stderr).trim();
  };
  const append = async (v: number | bigint): Promise<string> =>
    (await run(`append in --type t --data {"v":${v}}`)).replace(/.* /, '');
  const script = collecting('fromStream("in")', 'if (e.data.v < 0) throw new Error("\\x1b[2J")');
  await writeFile(`${path}/all.js`, `\uFEFF${script.replaceAll('\n', '\r\n')}`, 'utf16le');
  await writeFile(`${path}/each.js`, `${collecting('fromAll().foreachStream()')}.outputState()`);
  for (const name of ['all', 'each']) await run(`projections create ${name} ${path}/${name}.js`);
  expect(await run('projections show all --script')).toBe(script);
  expect(await run('projections state all', false)).toContain('has no state');

  await run(`projections create half ${path}/all.js --stopped`);
  const body = JSON.stringify({ imported: { states: [{ state: '{"all":[]}' }] } });
  await fetch(new URL('/api/v1/projections/half', server.metricsUrl), {
    method: 'PATCH',
    body,
    headers: { 'content-type': 'application/json' },
  });
  await run('projections stop each');
  expect(await run('projections start', false)).toContain('either a name or --all');
  expect(await run('projections start --all', false)).toContain('"half" was not imported completely');
  expect(await run('projections reset half', false)).toContain('drops the imported states');
  await run('projections delete half --yes');

  await append(1);
  const bad = await append(-1);
  expect(await run('projections state all --wait', false)).toContain('is faulted');
  expect(await run('projections show all')).toMatch(/line 2: .*\\u001b.*\nevent +revision 1 of stream in/);
  expect(await run(`projections try all ${path}/all.js`, false)).toMatch(/the script failed: line 2: .*\\u001b/);
  expect((await run(`projections try new ${path}/each.js --from ${bad} --limit 1`)).split('\n')).toEqual([
    `event     t, revision 1 of stream in, at position ${bad}`,
    'partition in',
    'state     {"all":[-1]}',
    'emits     Result to $projections-new-in-result: {"all":[-1]}',
  ]);
  expect(await run('projections list')).toMatch(/all +faulted.*\neach +running/);
  expect(await (await fetch(new URL('/metrics', server.metricsUrl))).text()).toContain(
    'graveyar_projection_failing{projection="all"} 1',
  );
  await run(`projections skip all ${bad}`);
  const answer = await fetch(new URL('/api/v1/projections/each/state?partition=in&wait=true', server.metricsUrl));
  expect(await answer.json()).toMatchObject({ state: { all: [1, -1] } });

  await run(`backup create --to ${path}/backup`);
  const later = await append(2);
  const erased = await run('stream erase in --revisions 1 --reason request --yes --wait', false);
  expect(erased.match(/server projection "\w+"/g)).toEqual(['server projection "all"']);
  expect(await run('projections reset all', false)).toContain('--yes');
  await run('projections reset all --yes');
  expect(await run('projections state all --wait')).toBe('{"all":[1,2]}');

  await run(`backup create --to ${path}/backup`);
  await server.stop();
  await run(`backup restore --from ${path}/backup --into ${path}/restored --to-position ${later}`);
  server = await startServerProcess({ dataDirectory: `${path}/restored` });
  expect(await run('projections state each in')).toBe('{"all":[1]}');
  expect(await run('projections state all', false)).toContain('needs a reset');
  await run('projections update all --reset --yes --emit-from 2');
  expect(await run('projections show all')).toContain('emit from position 2');
  await append(9007199254740993n);
  expect(await run('projections state all --wait')).toBe('{"all":[1,9007199254740993]}');
  await run('projections delete all --yes');
  expect(await run('projections delete all --yes', false)).toContain('does not exist');
  await run('projections delete each --yes');
  const left = await run('stream erase in --reason request --yes --wait', false);
  expect(left.match(/deleted server projection "\w+"/g)).toEqual(['deleted server projection "each"']);
  expect(left).toMatch(/graveyar read --all --tag '\$projection:each'.*\n.*--accept 'output:each'/);
  expect(await run('read --all --tag $projection:each')).toContain('$projections-each-in-result');
});

it('publishes a result again that a restore has lost to a later erasure, and shows lost states', async () => {
  const { path, remove } = await temporaryDirectory();
  let server = await startServerProcess({ dataDirectory: `${path}/data` });
  onTestFinished(() => server.stop().then(remove));
  const run = async (line: string): Promise<void> => {
    const { code, stderr } = await runInProcess(line.split(' '), [], { GRAVEYAR_ADDRESS: server.address });
    expect(code, stderr).toBe(0);
  };
  using before = new GraveyarClient(server.address);
  await add(before, 'in', 1);
  for (const name of ['kept', 'reset']) {
    await before.serverProjections.create(name, `${collecting('fromStream("in").foreachStream()')}.outputState()`);
    await collected(before, name);
    await before.serverProjections.stop(name);
  }
  await before.serverProjections.start('reset');
  await run(`backup create --to ${path}/backup`);
  const later = await add(before, 'in', 2);
  await before.untilErased(await before.eraseEvents('in', [1], { reason: 'request' }));
  await before.serverProjections.reset('reset');
  await collected(before, 'reset');
  await run(`backup create --to ${path}/backup`);
  await server.stop();

  await run(`backup restore --from ${path}/backup --into ${path}/restored --to-position ${later}`);
  server = await startServerProcess({ dataDirectory: `${path}/restored` });
  using client = new GraveyarClient(server.address);
  const results = async (): Promise<string[]> => (await texts(client, '$projections-kept-in-result')).filter(Boolean);
  await expect.poll(results, { timeout: 20_000 }).toEqual(['{"all":[1]}']);
  expect((await inStatus(client, 'reset', 'blocked')).error).toContain('needs a reset');
  await client.serverProjections.reset('reset');
  expect(await collected(client, 'reset', 'in')).toEqual([1]);
});

it('advises the memory that a projection needs', async () => {
  const { path, remove } = await temporaryDirectory();
  const server = await startServerProcess({ dataDirectory: path, flags: ['--memory-limit=640MiB', '--workers=0'] });
  onTestFinished(() => server.stop().then(remove));
  await writeFile(`${path}/p.js`, 'fromAll()');
  const { stderr } = await runInProcess(['projections', 'create', 'p', `${path}/p.js`], [], {
    GRAVEYAR_ADDRESS: server.address,
  });
  expect(stderr).toMatch(/a server with 672 ?MiB of memory/);
});
