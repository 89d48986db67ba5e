/**
 * A reader who follows the manual in a fresh checkout, with one shell. The default ports are
 * replaced by free ones. `npm ci`, `npm test`, `npm pack` and `npm install` do nothing: links to
 * this checkout stand in for what they install.
 */
import { execFileSync, spawn } from 'node:child_process';
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { eventually } from '../../support/eventually.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { cleanEnvironment } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';
import { CLIENT_PACKAGE, ENTRY_POINTS } from '../../../src/build/client-package/entry-points.ts';
import { ROOT } from '../../tooling/source-tree.ts';

const PROFILE = `shopt -s expand_aliases
npm() { case $1 in ci | test | pack | install) ;; *) command npm "$@" ;; esac; }
`;
const END = /^command ended with (\d+)\n/m;

export interface Outcome {
  readonly code: number;
  /** Standard output and standard error. */
  readonly output: string;
}

/** Makes a package whose subpaths lead to their sources. */
function linkSdk(folder: string): void {
  for (const [subpath, source] of Object.entries(ENTRY_POINTS)) {
    const path = join(folder, `${subpath}.js`);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `export * from ${JSON.stringify(join(ROOT, source))};`);
  }
  writeFileSync(
    join(folder, 'package.json'),
    '{ "type": "module", "exports": { ".": "./index.js", "./*": "./*.js" } }',
  );
}

function prepare(checkout: string, application: string): void {
  mkdirSync(checkout);
  for (const name of ['src', 'node_modules']) symlinkSync(join(ROOT, name), join(checkout, name));
  for (const name of ['package.json', '.gitignore']) cpSync(join(ROOT, name), join(checkout, name));
  execFileSync('git', ['init', '--quiet'], { cwd: checkout });
  execFileSync('git', ['add', '.'], { cwd: checkout });
  for (const name of ['graveyar_db', CLIENT_PACKAGE]) linkSdk(join(application, 'node_modules', name));
  for (const name of ['zod', '@event-driven-io', '@kurrent', '@opentelemetry']) {
    symlinkSync(join(ROOT, 'node_modules', name), join(application, 'node_modules', name));
  }
}

export class Reader {
  readonly #directory: TemporaryDirectory;
  readonly #address: string;
  readonly #metrics: string;
  readonly #shell: ChildProcessWithoutNullStreams;
  #output = '';

  static async start(): Promise<Reader> {
    const directory = await temporaryDirectory();
    prepare(join(directory.path, 'checkout'), join(directory.path, 'application'));
    const [port = 0, metricsPort = 0] = await freePorts(2);
    return new Reader(directory, port, metricsPort);
  }

  private constructor(directory: TemporaryDirectory, port: number, metricsPort: number) {
    this.#directory = directory;
    this.#address = `127.0.0.1:${port}`;
    this.#metrics = `127.0.0.1:${metricsPort}`;
    const env = cleanEnvironment({
      GRAVEYAR_PORT: String(port),
      GRAVEYAR_METRICS_PORT: String(metricsPort),
      GRAVEYAR_ADDRESS: this.#address,
      npm_config_update_notifier: 'false',
    });
    // Its own process group, so that `stop` reaches all that the examples have started.
    this.#shell = spawn('bash', [], { cwd: join(directory.path, 'checkout'), env, detached: true });
    for (const stream of [this.#shell.stdout, this.#shell.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => (this.#output += text));
    }
    this.#shell.stdin.write(PROFILE);
  }

  /** Runs a command. `npm start` runs as in another shell, and returns when the server is ready. */
  async type(command: string): Promise<Outcome> {
    if (!command.endsWith('npm start')) return this.#run(this.#onFreePorts(command));
    const outcome = await this.#run(`(${command}) >../server.log 2>&1 &`);
    const isReady = async (): Promise<boolean> => (await fetch(`http://${this.#metrics}/readyz`)).ok;
    await eventually('the server', () => isReady().catch(() => false));
    return outcome;
  }

  /** Runs a TypeScript program of an application that has installed the SDKs. */
  execute(program: string): Promise<Outcome> {
    const path = join(this.#directory.path, 'application/example.mts');
    writeFileSync(path, this.#onFreePorts(program));
    return this.#run(`'${process.execPath}' '${path}'`);
  }

  async stop(): Promise<void> {
    const closed = once(this.#shell, 'close');
    if (this.#shell.pid !== undefined) process.kill(-this.#shell.pid, 'SIGKILL');
    await closed;
    await this.#directory.remove();
  }

  #onFreePorts(text: string): string {
    return text.replaceAll('127.0.0.1:4000', this.#address).replaceAll('127.0.0.1:4001', this.#metrics);
  }

  async #run(command: string): Promise<Outcome> {
    this.#output = '';
    this.#shell.stdin.write(`{ ${command}\n} </dev/null 2>&1; printf '\\ncommand ended with %s\\n' $?\n`);
    await eventually(`the end of ${command}`, () => END.test(this.#output));
    return { code: Number(END.exec(this.#output)?.[1]), output: this.#output.replace(END, '').trim() };
  }
}
