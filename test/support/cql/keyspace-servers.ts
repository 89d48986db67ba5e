/**
 * Commands and servers on a keyspace. `main` is the program of this checkout, or of a release.
 */
import { expect, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { ClientOptions } from '../../../src/client/index.ts';
import { freePorts } from '../processes/free-ports.ts';
import { runGraveyar, startServerProcess } from '../processes/server-process.ts';
import type { ServerProcess } from '../processes/server-process.ts';

const CALL_MILLIS = 200_000;

/** A server, with a client that talks to no other server. */
export interface KeyspaceServer extends ServerProcess {
  readonly client: GraveyarClient;
}

/** Returns what a command prints. Rejects with its output if it fails. */
export async function graveyar(main: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runGraveyar(args, { main, timeoutMillis: CALL_MILLIS });
  if (code !== 0) throw new Error(`graveyar ${args.join(' ')}: ${stdout}${stderr}`);
  return stdout;
}

/** Starts a server, which ends with the test at the latest. */
export async function serve(
  main: string,
  flags: readonly string[],
  options: ClientOptions = {},
): Promise<KeyspaceServer> {
  // A server announces its port before it listens, so the system cannot choose the port.
  const port = flags.includes('--port') ? [] : ['--port', String(await freePorts(1))];
  const all = ['--storage', 'cql', ...flags, ...port];
  const server = await startServerProcess({ main, dataDirectory: 'unused', flags: all });
  const client = new GraveyarClient(server.address, { discover: false, deadlineMillis: CALL_MILLIS, ...options });
  onTestFinished(async () => {
    client.close();
    await server.stop();
  });
  return { ...server, client };
}

/** Resolves when this server leads. */
export async function untilLeading({ client }: KeyspaceServer): Promise<void> {
  await expect.poll(() => client.cluster.status()).toMatchObject({ role: 'leader' });
}
