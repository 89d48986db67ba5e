/**
 * Complete servers in the test's own process, with real sockets and disks. They start much faster
 * than processes, and stop with the test.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { createAuthority, issueCertificate } from '../../../src/runtime/certificates/issue-certificate.ts';
import type { Issued, Purpose } from '../../../src/runtime/certificates/issue-certificate.ts';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { ClientOptions } from '../../../src/client/index.ts';
import { loadSettings } from '../../../src/runtime/config/load-settings.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import type { Stoppable } from '../../../src/server/lifecycle.ts';
import { startServer } from '../../../src/server/start-server.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import type { LogFields, Logger } from '../../../src/runtime/telemetry/logger.ts';
import { eventually } from '../eventually.ts';
import { freePorts } from '../processes/free-ports.ts';
import { temporaryDirectory } from '../temporary-directory.ts';

export type Flags = Readonly<Record<string, string>>;
type FlagsOf = (server: LocalServer) => Flags;

const PERIOD = { from: new Date(Date.now() - 3_600_000), until: new Date(Date.now() + 90 * 86_400_000) };

export function newAuthority(name: string): Issued {
  return createAuthority({ name, ...PERIOD });
}

/** Issues a certificate whose common name is `admin`. */
export function issue(authority: Issued, purposes: readonly Purpose[], hosts = ['127.0.0.1']): Issued {
  return issueCertificate(authority, { name: 'admin', hosts, purposes, ...PERIOD });
}

/** A logger that adds its warnings and its information to `lines`. */
export function loggerInto(lines: string[]): Logger {
  const write = (message: string, fields?: LogFields): void => void lines.push(`${message} ${JSON.stringify(fields)}`);
  const logger: Logger = { ...silentLogger, info: write, warn: write, child: () => logger };
  return logger;
}

export class LocalServer {
  readonly flags: Flags;
  readonly directory: string;
  /** The variables of the next start. */
  environment: Flags = {};
  readonly #lines: string[] = [];
  #running: Stoppable | null = null;

  constructor(flags: Flags, directory: string) {
    this.flags = flags;
    this.directory = directory;
  }

  get address(): string {
    return `127.0.0.1:${this.flags['port']}`;
  }

  /** Returns a client of this member alone, which closes with the test. */
  client(options: ClientOptions = {}): GraveyarClient {
    const client = new GraveyarClient(this.address, { discover: false, ...options });
    onTestFinished(() => client.close());
    return client;
  }

  get log(): string {
    return this.#lines.join('\n');
  }

  /** Writes a file into the server's directory, and returns its path. */
  file(name: string, content: string): string {
    writeFileSync(join(this.directory, name), content, { mode: 0o600 });
    return join(this.directory, name);
  }

  /** Writes the files of `--tls-directory`, and returns that flag. */
  tls(authority: Issued, { certificate, key }: Issued): Flags {
    this.file('ca.crt', authority.certificate);
    this.file('tls.crt', certificate);
    this.file('tls.key', key);
    return { tlsDirectory: this.directory };
  }

  /** Starts or restarts the server. */
  async start(more: Flags = {}, clock: Clock = systemClock): Promise<void> {
    await this.stop();
    const settings = loadSettings({ flags: { ...this.flags, ...more }, environment: {}, file: null });
    const onFatal = (error: unknown): never => {
      throw error;
    };
    const logger = loggerInto(this.#lines);
    this.#running = await startServer(settings, { logger, clock, environment: this.environment, onFatal });
  }

  async reload(): Promise<void> {
    await this.#running?.reload();
  }

  async stop(): Promise<void> {
    await this.#running?.stop();
    this.#running = null;
  }

  async readyz(): Promise<string> {
    const url = `http://127.0.0.1:${this.flags['metricsPort']}/readyz`;
    return (await fetch(url, { headers: { connection: 'close' } })).text();
  }

  ready(): Promise<void> {
    return eventually('the server to be ready', async () => (await this.readyz()).startsWith('ok'));
  }
}

/** Starts a server on free ports. It need not be ready yet. */
export async function startLocal(own: Flags, flagsOf: FlagsOf = () => ({}), clock = systemClock): Promise<LocalServer> {
  const { path, remove } = await temporaryDirectory();
  const [port, metricsPort] = await freePorts(2);
  const flags = {
    dataDirectory: join(path, 'data'),
    port: String(port),
    metricsHost: '127.0.0.1',
    metricsPort: String(metricsPort),
    workers: '0',
    gracePeriod: '200ms',
    ...own,
  };
  const server = new LocalServer(flags, path);
  onTestFinished(() => server.stop().finally(remove));
  await server.start(flagsOf(server), clock);
  return server;
}

/** Starts a cluster of the members `a` and `b`, and waits until both are ready. */
export async function startPair(flagsOf?: FlagsOf): Promise<[LocalServer, LocalServer]> {
  const [first, second] = await freePorts(2);
  const initialMembers = `a=127.0.0.1:${first},b=127.0.0.1:${second}`;
  const start = (name: string) => startLocal({ name, initialMembers, electionTimeout: '500ms' }, flagsOf);
  const pair: [LocalServer, LocalServer] = [await start('a'), await start('b')];
  await Promise.all(pair.map((server) => server.ready()));
  return pair;
}
