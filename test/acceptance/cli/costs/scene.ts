/**
 * A deep store with its server, on which the [tasks](tasks.ts) run. Streams, metadata and deletions
 * grow with its size. What the tasks ask for does not, and lies at both ends of the store.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished } from 'vitest';
import { runProgram } from '../../../../src/cli/program.ts';
import type { GraveyarClient } from '../../../../src/client/index.ts';
import { systemClock } from '../../../../src/lib/clock.ts';
import type { Flags, LocalServer } from '../../../support/cluster/local-servers.ts';
import { buildDeepStore, serverOn } from '../../../support/deep/deep-store.ts';
import { eventually } from '../../../support/eventually.ts';
import { freePorts } from '../../../support/processes/free-ports.ts';
import { cleanEnvironment, startServerProcess } from '../../../support/processes/server-process.ts';
import { ADMIN } from '../../../support/security/secured-service.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { ApiClient, basic } from '../../../support/web/api-client.ts';
import { SECRET } from '../../../support/webhooks/verify.ts';

const DELETED_STREAMS = 100;
/** The leader must stay one, also on a busy machine. */
const ELECTION_TIMEOUT = '10s';
const FILES = {
  password: ADMIN.password,
  'webhook.key': 'k'.repeat(32),
  'import.ndjson': '{"stream":"imported-1","type":"paid","data":{}}\n',
  'count.js': `fromStream('note-1').when({ $init: () => 0, $any: (n) => n + 1 })`,
  'faulty.js': `fromStream('note-1').when({ $init: () => 0, $any: (n, e) => (e.data.n < 2 ? missing : n + 1) })`,
};

type Values = Record<string, string | number>;

export class Scene {
  readonly server: LocalServer;
  readonly #values: Values;
  #signIn = '';

  private constructor(server: LocalServer, values: Values) {
    this.server = server;
    this.#values = values;
  }

  /** Builds the store, which is removed with the test. Its server is stopped. */
  static async create(size: number): Promise<Scene> {
    const { path: directory, remove } = await temporaryDirectory();
    onTestFinished(remove);
    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(directory, name), text, { mode: 0o600 });
    const paths = ['data', 'archive', 'password'].map((name): [string, string] => [name, join(directory, name)]);
    const values = await fill(join(directory, 'data'), size);
    const server = await serverIn(directory);
    const url = `http://127.0.0.1:${server.flags['metricsPort']}`;
    return new Scene(server, { ...values, ...Object.fromEntries(paths), directory, url, secret: SECRET });
  }

  /** Runs a task, which must succeed. Returns its answer. */
  async run(task: string): Promise<string> {
    const [line = '', wanted = ''] = task
      .replaceAll(/\{(\w+)\}/g, (_, name: string) => `${this.#values[name]}`)
      .split(' -> ');
    const words = line.split(' ');
    const answer = await (/^[A-Z]/.test(line) ? this.#request(words) : this.#command(words));
    expect(answer, line).toContain(wanted);
    if (/^(tokens create|POST \/tokens)/.test(line)) this.#values['id'] = /"id": ?"(\w+)"/.exec(answer)?.[1] ?? '';
    if (line.startsWith('GET /projections/')) this.#values['etag'] = /"etag":"(\w+)"/.exec(answer)?.[1] ?? '';
    return answer;
  }

  /** Starts the server, and waits until its indexes have every event. */
  async start(flags: Flags = {}): Promise<void> {
    await this.server.start(flags);
    await this.server.ready();
    await eventually('the indexes', async () => {
      const { indexes } = await apiOf(this.server).ok<{ indexes: { state: string; end: number }[] }>('GET /indexes');
      return indexes.every(({ state, end }) => state === 'off' || end > Number(this.#values['end']));
    });
  }

  /** Adds the voter `second`. It is another process, so the meter does not see it build indexes. */
  async addMember(): Promise<void> {
    const [port, peerPort] = await freePorts(2);
    const { directory, flags: first } = this.server;
    const token = (await this.run('cluster invite')).trim();
    const flags = `--port ${port} --peer-host 127.0.0.1 --peer-port ${peerPort} --join 127.0.0.1:${first['peerPort']}`;
    const second = await startServerProcess({
      dataDirectory: `${directory}-second`,
      flags: [...flags.split(' '), '--name', 'second', '--authentication', '--election-timeout', ELECTION_TIMEOUT],
      spawn: { env: cleanEnvironment({ GRAVEYAR_JOIN_TOKEN: token, GRAVEYAR_ADMIN_PASSWORD: ADMIN.password }) },
    });
    onTestFinished(async () => {
      second.kill('SIGKILL');
      await second.exited;
    });
    await eventually('the new member', async () => (await fetch(`${second.metricsUrl}/readyz`)).ok, 240_000);
    await this.run('cluster promote second');
  }

  /** Runs the work, and waits for the end of a pass of the reclaimer that has removed events. */
  async reclaimAfter(work: () => Promise<unknown>): Promise<void> {
    const { length } = this.server.log;
    await work();
    await eventually('reclaiming', () => /space reclaimed.*"removedEvents":[1-9]/.test(this.server.log.slice(length)));
  }

  async #command(words: readonly string[]): Promise<string> {
    const environment = {
      GRAVEYAR_ADDRESS: `127.0.0.1:${this.server.flags['port']}`,
      GRAVEYAR_USERNAME: ADMIN.username,
      GRAVEYAR_PASSWORD: ADMIN.password,
    };
    const stop = new AbortController();
    const [stdin, stdout, stderr] = [new PassThrough().end(), new PassThrough(), new PassThrough()];
    const output = { stdout: '', stderr: '' };
    stdout.on('data', (chunk: Buffer) => (output.stdout += chunk.toString()));
    stderr.on('data', (chunk: Buffer) => (output.stderr += chunk.toString()));
    if (words.includes('watch')) stdout.once('data', () => stop.abort());
    const terminal = { stdin, stdout, stderr, environment, clock: systemClock, interrupted: stop.signal };
    const code = await runProgram(words, terminal);
    if (!stop.signal.aborted) expect(code, `${words.join(' ')}: ${output.stderr}`).toBe(0);
    return output.stdout;
  }

  async #request([verb, path = '', body]: readonly string[]): Promise<string> {
    const api = apiOf(this.server).with(path === '/sign-out' ? { authorization: `Bearer ${this.#signIn}` } : {});
    if (path.includes('/live')) return JSON.stringify(await (await api.live(path))('caughtUp'));
    const answer = await api.ok(`${verb} ${path}`, body);
    if (path === '/sign-in') this.#signIn = String(answer['secret']);
    return JSON.stringify(answer);
  }
}

function apiOf({ flags }: LocalServer): ApiClient {
  return new ApiClient(`http://127.0.0.1:${flags['metricsPort']}`, { agent: false }).with(basic(ADMIN));
}

async function serverIn(directory: string): Promise<LocalServer> {
  const [peerPort] = await freePorts(1);
  const [server, client] = await serverOn(join(directory, 'data'), {
    peerHost: '127.0.0.1',
    peerPort: String(peerPort),
    electionTimeout: ELECTION_TIMEOUT,
    eventCacheSize: '64KiB',
    // The pass of an idle member would be charged to whichever task runs then.
    bundles: 'off',
    auditRetention: '1h',
    authentication: 'true',
    adminPasswordFile: join(directory, 'password'),
    webhookAllow: '127.0.0.1',
    webhookKeyFile: join(directory, 'webhook.key'),
  });
  client.close();
  onTestFinished(() => server.stop());
  return server;
}

async function fill(data: string, size: number): Promise<Values> {
  const values: Values = {};
  const note = async (client: GraveyarClient, type: string, numbers: readonly number[]): Promise<number> => {
    const events = numbers.map((n) => ({ type, data: { n }, metadata: { correlationId: 'story' } }));
    return (await client.append('note-1', events)).lastPosition;
  };
  await buildDeepStore(data, {
    size,
    async before(client) {
      values['first'] = await note(client, 'rare-old', [0]);
      values['second'] = await note(client, 'rare-old', [1]);
      await note(client, 'rare-old', [2, 3]);
      await client.append('person-1', [{ type: 'joined' }]);
      const position = await client.eraseStream('person-1', { reason: 'test' });
      await client.untilErased(position);
      values['erasure'] = position;
      // Reads from the beginning of the store find enough events before the deleted streams.
      await pad(client, 100);
      for (let round = 0; round < size; round += 1) {
        const streams = Array.from({ length: DELETED_STREAMS }, (_, n) => `visit-${round}-${n}`);
        await Promise.all(streams.map((stream) => client.append(stream, [{ type: 'item-added' }])));
        await Promise.all(streams.map((stream) => client.deleteStream(stream)));
      }
    },
    async after(client) {
      // The time decides how many audit records follow. A read from the end that passes them may
      // fetch three chunks, which have up to 336 pages.
      await pad(client, 340);
      values['time'] = new Date(Date.now() - 1).toISOString();
      values['end'] = await note(client, 'rare-new', [4, 5, 6, 7]);
    },
  });
  return values;
}

/** Appends pages that are the same in each store. */
async function pad(client: GraveyarClient, pages: number): Promise<void> {
  for (let n = 0; n < pages; n += 1) await client.append('padding', [{ type: 'item-added' }]);
}
