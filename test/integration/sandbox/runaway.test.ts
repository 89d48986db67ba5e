// Runaway scripts on a real server with little more memory than they need.
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { Sandbox } from '../../../src/jobs/projections/sandbox/sandbox.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { peakOf } from '../../stress/abuse/memory-group.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const LIMIT_MIB = 800;
const RUNAWAYS = Object.entries({
  loop: ['for (;;) try { for (;;); } catch {}', 'steps'],
  pattern: ['/(a+)+b/.test("a".repeat(99))', 'steps'],
  recursion: ['(function f() { f() })()', 'call stack'],
  objects: ['const all = []; for (;;) all.push({})', 'MiB of memory'],
  buffers: ['const all = []; for (;;) all.push(new Uint8Array(1e6).fill(1))', 'MiB of memory'],
  state: ['s.text = (s.text ?? "x").repeat(200)', 'the state'],
  events: ['for (;;) emit("out", "t", {})', '1,001 events'],
  bytes: ['for (;;) emit("out", "t", "x".repeat(1e6))', 'the output of one event'],
  slow: ['const all = new Uint8Array(2e7); for (;;) all.fill(1)', '10 seconds'],
});

it('each is stopped, while appends and another projection go on', async () => {
  const directory = await temporaryDirectory();
  const server = await startServerProcess({
    dataDirectory: directory.path,
    flags: ['--memory-limit', `${LIMIT_MIB}MiB`],
  });
  using client = new GraveyarClient(server.address);
  onTestFinished(async () => {
    server.kill('SIGKILL');
    await server.exited;
    await directory.remove();
  });
  const projections = client.serverProjections;
  await projections.create('count', 'fromStream("in").when({ $init: () => 0, t: (n) => n + 1 })');
  for (const [name, [body = '']] of RUNAWAYS)
    await projections.create(name, `fromStream("in").when({ t(s) { ${body} } })`, { emit: true });

  let appends = 0;
  do {
    await client.append('in', [{ type: 't' }], { deadlineMillis: 5000 });
    appends += 1;
  } while ((await projections.list()).filter(({ status }) => status !== 'faulted').length > 1);

  for (const [name, [, error]] of RUNAWAYS) expect((await projections.get(name)).error, name).toContain(error);
  await expect.poll(() => projections.state('count'), { timeout: 30_000 }).toMatchObject({ state: appends });
  expect(await Array.fromAsync(client.listStreams({ prefix: 'out' }))).toEqual([]);
  console.log(`${appends} appends meanwhile; peak memory ${peakOf(server.pid)} MiB`);
  expect(peakOf(server.pid)).toBeLessThan(512);
  const metrics = await (await fetch(`${server.metricsUrl}/metrics`)).text();
  expect(Number(/memory_used_bytes\{account="projections"\} (\d+)/.exec(metrics)?.[1])).toBeGreaterThan(128 * MiB);
});

it('scripts are paid from a budget while they are loaded, and refused beyond it', async () => {
  const budget = new ByteBudget('projections', 140 * MiB);
  const sandbox = new Sandbox({ budget, callerBytes: 10 * MiB });
  onTestFinished(() => sandbox.close());
  const text = 'fromAll().when({ t() {} })';
  await expect(sandbox.load('(')).rejects.toThrow('SyntaxError');
  expect(budget.used).toBe(0);
  const first = await sandbox.load(text, 1);
  await expect(sandbox.load(text, 1)).rejects.toThrow('memory has no room for more scripts than 1');
  const second = await sandbox.load(text);
  await expect(sandbox.load(text)).rejects.toThrow('memory has no room for more scripts than 2');
  first.close();
  first.close();
  expect(budget.used).toBe(139 * MiB);
  second.close();
  expect(budget.used).toBe(0);
});
