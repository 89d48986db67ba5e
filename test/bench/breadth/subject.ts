/**
 * One server of one version, and the ways to call it: that version's SDK and command, the HTTP API,
 * and KurrentDB's client. Every version runs from its source.
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { KurrentDBClient } from '@kurrent/kurrentdb-client';
import type * as Sdk from '../../../src/client/index.ts';
import { cleanEnvironment, MAIN, startServerProcess } from '../../support/processes/server-process.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';

const DEADLINE_MILLIS = 300_000;

export class Subject {
  readonly server: ServerProcess;
  /** For the files of the rows. */
  readonly directory: string;
  readonly library: typeof Sdk;
  readonly sdk: Sdk.GraveyarClient;
  readonly theirs: KurrentDBClient;
  /** The number of commands that have run. */
  commands = 0;
  readonly #main: string;
  readonly #agent = new Agent({ keepAlive: true });

  /** Starts the version in `root`. Its webhooks may call `webhookHost`. */
  static async start(root: string, directory: string, webhookHost: string): Promise<Subject> {
    const [main, key] = [join(root, 'src/main.ts'), join(directory, 'key')];
    mkdirSync(directory);
    writeFileSync(key, randomBytes(32).toString('hex'), { mode: 0o600 });
    const flags = ['--webhook-allow', webhookHost, '--webhook-key-file', key];
    const server = await startServerProcess({ dataDirectory: join(directory, 'data'), main, flags });
    return new Subject(server, directory, main, (await import(join(root, 'src/client/index.ts'))) as typeof Sdk);
  }

  private constructor(server: ServerProcess, directory: string, main: string, library: typeof Sdk) {
    this.server = server;
    this.directory = directory;
    this.library = library;
    this.#main = main;
    this.sdk = new library.GraveyarClient(server.address, {
      deadlineMillis: DEADLINE_MILLIS,
      onWarning: () => undefined,
    });
    this.theirs = KurrentDBClient.connectionString`kurrentdb://${server.address}?tls=false&defaultDeadline=${DEADLINE_MILLIS}`;
  }

  get isRelease(): boolean {
    return this.#main !== MAIN;
  }

  /** Resolves with the answer of the HTTP API as soon as it begins. */
  open(method: string, path: string, body?: unknown): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      request(`${this.server.metricsUrl}/api/v1${path}`, { method, agent: this.#agent }, resolve)
        .on('error', reject)
        .end(body === undefined ? undefined : JSON.stringify(body));
    });
  }

  async http<Answer>(method: string, path: string, body?: unknown): Promise<Answer> {
    const answer = await this.open(method, path, body);
    const content = await text(answer);
    if (answer.statusCode !== 200) throw new Error(content);
    return JSON.parse(content) as Answer;
  }

  /** Runs a command against the server, and discards its output. */
  cli(args: readonly (string | number)[], input?: string): Promise<void> {
    return this.offline([...args, '--address', this.server.address], input);
  }

  async offline(args: readonly (string | number)[], input = ''): Promise<void> {
    this.commands += 1;
    // Without the cache, the time for stripping types would drown that of the work.
    const child = spawn(process.execPath, [this.#main, ...args.map(String)], {
      env: cleanEnvironment({ NODE_COMPILE_CACHE: join(this.directory, 'compiled') }, this.#main),
      stdio: ['pipe', 'ignore', 'pipe'],
      timeout: DEADLINE_MILLIS,
    });
    child.stdin.end(input);
    const [errors] = await Promise.all([text(child.stderr), once(child, 'close')]);
    if (child.exitCode !== 0) throw new Error(`graveyar ${args.join(' ')}: ${errors}`);
  }

  async stop(): Promise<void> {
    this.#agent.destroy();
    this.sdk.close();
    await this.theirs.dispose();
    await this.server.stop();
  }
}
