// `graveyar verify` against one server: its verdicts, its state and its routes.
import { cpSync, existsSync, rmSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { parse } from 'yaml';
import { readText } from '../../../../src/build/checkout.ts';
import type { GraveyarClient } from '../../../../src/client/index.ts';
import { systemClock } from '../../../../src/lib/clock.ts';
import { newState, StateFile } from '../../../../src/tools/verify/state.ts';
import type { RunState } from '../../../../src/tools/verify/state.ts';
import { Verifier } from '../../../../src/tools/verify/verifier.ts';
import type { Report } from '../../../../src/tools/verify/verifier.ts';
import { codeBlocks } from '../../docs/markdown.ts';
import { startLocal } from '../../../support/cluster/local-servers.ts';
import type { LocalServer } from '../../../support/cluster/local-servers.ts';
import { eventually } from '../../../support/eventually.ts';
import { freePorts } from '../../../support/processes/free-ports.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';
import { outcomeOf, verifierOf } from '../../../support/processes/verify-scene.ts';

type Probe = { 'httpProbe/inputs': { url: string; method: object } };
type ChaosEngine = { spec: { experiments: { spec: { probe: Probe[] } }[] } };

const LONG = ['--duration', '1h', '--max-pause', '1h', '--json'];
const SHORT = ['--duration', '100ms', '--max-pause', '1h', '--json'];
const PASSWORD = 'correct horse';

async function scene(flagsOf?: (server: LocalServer) => Record<string, string>) {
  const server = await startLocal({}, flagsOf);
  await server.ready();
  return { server, client: server.client(), verify: await verifierOf(server.address) };
}

const streamsOf = (client: GraveyarClient) => Array.fromAsync(client.listStreams(), ({ streamId }) => streamId);

/** Resolves with the stream of a run's first writer, once that has got ten more events. */
async function progress(client: GraveyarClient): Promise<string> {
  const newest = async () =>
    (await Array.fromAsync(client.listStreams())).find((one) => one.streamId.endsWith('plain-1'));
  const before = (await newest())?.lastRevision ?? 0;
  await eventually('ten appends', async () => ((await newest())?.lastRevision ?? 0) >= before + 10);
  return (await newest())?.streamId ?? '';
}

/** Reads a copy of the state, because the verifier has locked its file. */
function savedIn(directory: string): RunState | null {
  if (!existsSync(`${directory}/state.db`)) return null;
  cpSync(`${directory}/state.db`, `${directory}/copy/state.db`);
  using file = new StateFile(`${directory}/copy`);
  return file.load();
}

describe('a run', () => {
  it('passes an honest store, and deletes only its own streams', async () => {
    const { client, verify } = await scene();
    const others = ['graveyar-verify-000000000000-plain-1', 'orders-1'];
    for (const stream of others) await client.append(stream, [{ type: 't' }]);
    const { code, stdout } = await verify('--duration', '1s', '--max-pause', '1h').ended;
    expect(stdout).toMatch(/^passed\n.*races for a condition +[1-9].*0, so no failover was tested/s);
    expect([code, await streamsOf(client)]).toEqual([0, others]);
  });

  it('says that conditions are not checked without the right, and fails at once without others', async () => {
    const { server } = await scene((one) => ({ authentication: 'true', adminPasswordFile: one.file('p', PASSWORD) }));
    const { access } = server.client({ credentials: { username: 'admin', password: PASSWORD } });
    await access.setUser('u', { password: PASSWORD, roles: ['reader'] });
    const verify = await verifierOf(server.address, { GRAVEYAR_USERNAME: 'u', GRAVEYAR_PASSWORD: PASSWORD });
    expect(await verify(...LONG).ended).toMatchObject({ code: 12, stdout: '' });
    await access.setRole('r', [{ actions: ['read', 'append'], streams: 'graveyar-verify-*' }]);
    await access.setUser('u', { roles: ['r'] });
    const { code, stdout, stderr } = await verify('--duration', '100ms', '--max-pause', '1h').ended;
    expect([code, stdout]).toEqual([0, expect.stringContaining('not checked')]);
    expect(stderr).toMatch(/the streams graveyar-verify-\w+-\* could not be deleted: .*"delete"/);
  });

  it('names a race that both appends have won, even if a subscriber sees it before their answers', async () => {
    const { server } = await scene();
    const answers = Promise.withResolvers<null>();
    const connect = () => {
      const client = server.client();
      const append = client.append.bind(client);
      client.append = async (stream, events, options) => {
        if (!stream.endsWith('-race')) return append(stream, events, options);
        const result = await append(stream, events);
        await answers.promise;
        return result;
      };
      return client;
    };
    const limits = { rate: 100, pauseMillisMax: 3_600_000, readBackMillis: 3_600_000 };
    const verifier = new Verifier(newState(server.address), { clock: systemClock, connect, ...limits });
    onTestFinished(() => verifier.close());
    await eventually('the violation', () => verifier.run.isBroken);
    const rest = verifier.run.rest.bind(verifier.run);
    // The answers come only after the verdict has begun to wait, or has been given.
    const judged = verifier.judge({ ends: true });
    const waited = new Promise<void>((resolve) => {
      verifier.run.rest = (millis) => rest(millis).then(resolve);
    });
    await Promise.race([judged, waited]);
    answers.resolve(null);
    expect((await judged).violations.map(({ check }) => check)).toContain('race');
  });

  it('is undecided without an acknowledgement, or without a read-back, and then goes on', async () => {
    const { server, client, verify } = await scene();
    const impatient = ['--read-back-timeout', '300ms', '--timeout', '300ms'];
    await server.stop();
    const unreached = outcomeOf(await verify(...SHORT, ...impatient, '--max-pause', '1ms').ended);
    expect(unreached).toMatchObject({ code: 14, verdict: 'undecided', acknowledged: 0, violations: [] });
    await server.start();
    const running = verify(...LONG, ...impatient);
    await progress(client);
    await server.stop();
    const { code, streamPrefix, undecided } = outcomeOf(await running.signal('SIGINT'));
    expect([code, undecided.join()]).toEqual([14, expect.stringContaining('was not read back')]);
    await server.start();
    expect(outcomeOf(await verify(...SHORT).ended)).toMatchObject({ code: 0, streamPrefix });
  });

  it('tells a long pause from a loss, and keeps the streams', async () => {
    const { server, client, verify } = await scene();
    const running = verify('--duration', '1h', '--max-pause', '1ms');
    await progress(client);
    await server.start();
    const { code, stdout } = await running.signal('SIGINT');
    expect([code, stdout]).toEqual([
      13,
      expect.stringMatching(/^violated: a pause was too long, but no loss was found/),
    ]);
    expect(await streamsOf(client)).not.toEqual([]);
  });

  it('counts the wait for the first acknowledgement as a pause', async () => {
    const { server, verify } = await scene();
    await server.stop();
    const running = verify(...SHORT, '--max-pause', '1500ms');
    await eventually('a wait of two seconds', () => (savedIn(verify.path)?.counts.watchedMillis ?? 0) > 2000);
    await server.start();
    expect(outcomeOf(await running.ended)).toMatchObject({ code: 13, violations: [{ check: 'pause' }] });
  });

  it('does not blame the store for refusing a revoked token', async () => {
    const { server } = await scene((one) => ({ authentication: 'true', adminPasswordFile: one.file('p', PASSWORD) }));
    const client = server.client({ credentials: { username: 'admin', password: PASSWORD } });
    const { id, secret } = await client.access.createToken('admin');
    const verify = await verifierOf(server.address, { GRAVEYAR_TOKEN: secret });
    const running = verify(...LONG, '--max-pause', '5s', '--read-back-timeout', '6s');
    await progress(client);
    await client.access.revokeToken(id);
    expect(outcomeOf(await running.signal('SIGINT'))).toMatchObject({ code: 14, violations: [] });
  });

  it('reports a store that was set back while the verifier was away', async () => {
    const { server, client, verify } = await scene();
    const [data, copy] = [server.flags['dataDirectory'] ?? '', `${server.directory}/copy`];
    const running = verify(...LONG);
    await progress(client);
    await server.stop();
    cpSync(data, copy, { recursive: true });
    await server.start();
    const stream = await progress(client);
    expect(await running.signal('SIGTERM')).toMatchObject({ code: 143 });
    await server.stop();
    rmSync(data, { recursive: true });
    cpSync(copy, data, { recursive: true });
    await server.start();
    const { code, violations } = outcomeOf(await verify(...LONG).ended);
    const { length: revision } = await client.readStream(stream).toArray();
    const missing = {
      check: 'durability',
      stream,
      revision,
      problem: 'is missing',
      member: expect.any(String) as unknown,
    };
    expect([code, violations]).toEqual([13, expect.arrayContaining([missing])]);
    expect(outcomeOf(await verify(...SHORT).ended)).toMatchObject({ code: 0 });
  });

  it('names an old event that has changed', async () => {
    const { client, verify } = await scene();
    const running = verify(...LONG);
    const stream = await progress(client);
    await client.eraseEvents(stream, [3], { reason: 'damage' });
    const { violations } = outcomeOf(await running.signal('SIGINT'));
    expect(violations).toContainEqual(expect.objectContaining({ check: 'durability', stream, revision: 3 }));
  });
});

describe('the state', () => {
  it('may lag behind the acknowledgements, as after a kill', async () => {
    const { client, verify } = await scene();
    const first = verify(...LONG);
    await progress(client);
    await first.signal('SIGTERM');
    cpSync(`${verify.path}/state.db`, `${verify.path}/old.db`);
    const second = verify(...LONG);
    const stream = await progress(client);
    await second.signal('SIGTERM');
    cpSync(`${verify.path}/old.db`, `${verify.path}/state.db`);
    const { length } = await client.readAll().toArray();
    const report = outcomeOf(await verify(...SHORT).ended);
    expect(report).toMatchObject({ code: 0, streamPrefix: stream.replace('plain-1', '') });
    expect([report.acknowledged >= length, report.unwatchedMillis > 0]).toEqual([true, true]);
  });

  it('ends the run with its cause when it cannot be saved', async () => {
    const { client, verify } = await scene();
    const running = verify(...LONG);
    await progress(client);
    const save = vi.spyOn(StateFile.prototype, 'save').mockImplementation(() => {
      throw Object.assign(new Error('disk I/O error'), { code: 'ERR_SQLITE_ERROR' });
    });
    const { code, stderr } = await running.ended.finally(() => save.mockRestore());
    expect([code, stderr]).toEqual([6, expect.stringContaining('cannot be used: disk I/O error')]);
  });

  it('belongs to one process and one store, and is not replaced when it is damaged', async () => {
    const { client, verify } = await scene();
    const running = verify(...LONG);
    await progress(client);
    expect(await verify(...SHORT).ended).toMatchObject({ code: 3 });
    await running.signal('SIGTERM');
    const elsewhere = await runInProcess(['verify', '--state', verify.path, '--address', '127.0.0.1:1']);
    expect(elsewhere).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('has an unfinished run against') as unknown,
    });
    {
      using database = new DatabaseSync(`${verify.path}/state.db`);
      database.exec(`UPDATE state SET json = '{'`);
    }
    expect(await verify(...SHORT).ended).toMatchObject({ code: 6 });
  });
});

describe('--listen', () => {
  async function listening(...flags: string[]) {
    const all = await scene();
    const [port] = await freePorts(1);
    const start = () => all.verify(...LONG, '--listen', `127.0.0.1:${port}`, ...flags);
    const ask = async (path: string, method = path === 'start' ? 'POST' : 'GET') => {
      const options = { method, headers: { connection: 'close' } };
      const response = await fetch(`http://127.0.0.1:${port}/${path}`, options);
      return { status: response.status, ...((await response.json()) as Report) };
    };
    const up = () => eventually('the routes', () => ask('status').then(Boolean, () => false));
    const running = start();
    await up();
    return { ...all, running, start, ask, up };
  }

  it('keeps a violation over a restart, but not into the next experiment', async () => {
    const { client, verify, running, start, ask, up } = await listening();
    expect(await ask('verdict')).toMatchObject({ status: 200, verdict: 'passed' });
    const stream = await progress(client);
    await client.setStreamMetadata(stream, { truncateBefore: 1 });
    expect(await ask('status')).toMatchObject({ status: 200 });
    expect(await ask('verdict')).toMatchObject({ status: 409, violations: [{ stream, revision: 0 }] });
    expect(savedIn(verify.path)?.violations).toHaveLength(1);
    expect(await running.signal('SIGTERM')).toMatchObject({ code: 0 });
    start();
    await up();
    expect([(await ask('status')).status, (await ask('other')).status]).toEqual([409, 404]);
    for (const path of ['start', 'status', 'verdict']) expect(await ask(path)).toMatchObject({ status: 200 });
    expect(await streamsOf(client)).toContain(stream);
  });

  it('begins an experiment although its first read-back finds an earlier loss', async () => {
    const { client, ask } = await listening();
    await client.setStreamMetadata(await progress(client), { truncateBefore: 1 });
    expect(await ask('start')).toMatchObject({ status: 200 });
  });

  it("passes the probes of the manual's example for Litmus, which can send only GET", async () => {
    const { client, ask } = await listening();
    await client.setStreamMetadata(await progress(client), { truncateBefore: 1 });
    expect(await ask('verdict')).toMatchObject({ status: 409 });
    const example = codeBlocks(readText('docs/operating/chaos-test.md')).find(({ text }) => /ChaosEngine/.test(text));
    const probes = (parse(example?.text ?? '') as ChaosEngine).spec.experiments.flatMap(({ spec }) => spec.probe);
    expect(probes).toHaveLength(2);
    for (const { 'httpProbe/inputs': probe } of probes) {
      const { status } = await ask(new URL(probe.url).pathname.slice(1), 'GET');
      expect(probe.method).toEqual({ get: { criteria: '==', responseCode: String(status) } });
    }
  });

  it('gives no verdict without a fresh read-back', async () => {
    const { server, ask } = await listening('--read-back-timeout', '3s', '--timeout', '1s');
    await eventually('a pass', async () => (await ask('verdict')).status === 200);
    await server.stop();
    expect([(await ask('verdict')).status, (await ask('status')).status]).toEqual([503, 200]);
  });

  it('replaces its streams, and keeps the counts', async () => {
    const { client, ask } = await listening('--duration', '300ms');
    const first = await ask('verdict');
    const isGone = async () => !(await streamsOf(client)).some((stream) => stream.startsWith(first.streamPrefix));
    await eventually('the first streams to be deleted', isGone);
    const later = await ask('verdict');
    expect([later.status, later.acknowledged > first.acknowledged]).toEqual([200, true]);
  });
});
