/**
 * Starts one PostgreSQL server with default settings, which sync every commit. Installs Debian's if
 * there is none.
 */
import { execFile, execFileSync } from 'node:child_process';
import { chownSync, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import pg from 'pg';
import { installPackages } from '../../tooling/kubernetes/debian-packages.ts';
import { eventually } from '../eventually.ts';
import { freePorts } from './free-ports.ts';
import { PeerProcess } from './peer-process.ts';
import type { RunningPeer } from './peer-process.ts';

/** Where Debian's packages put their programs, by major version. */
const VERSIONS = '/usr/lib/postgresql';

/**
 * Starts the server with its data in the directory, which its user must be able to reach. `wrapper`
 * is a command that runs with this process's rights, and executes its arguments.
 */
export async function startPostgres(
  directory: string,
  firstStatement = 'select 1',
  formerPort?: number,
  wrapper: readonly string[] = [],
): Promise<RunningPeer> {
  installPackages('PostgreSQL', existsSync(VERSIONS) ? [] : ['postgresql']);
  const major = Math.max(...readdirSync(VERSIONS).map(Number));
  const program = (name: string): string => join(VERSIONS, String(major), 'bin', name);
  const user = serverUser();
  if (user !== null) chownSync(directory, user.uid, user.gid);
  const options = { ...user, cwd: directory };
  const data = join(directory, 'data');
  if (!existsSync(data))
    await promisify(execFile)(program('initdb'), ['-D', data, '-U', 'postgres', '-A', 'trust'], options);
  const [port = 0] = formerPort === undefined ? await freePorts(1) : [formerPort];
  const args = ['-D', data, '-p', String(port), '-k', directory, '-h', '127.0.0.1'];
  const asUser = user === null ? [] : ['setpriv', `--reuid=${user.uid}`, `--regid=${user.gid}`, '--clear-groups'];
  const [command = '', ...words] = [...wrapper, ...asUser, program('postgres'), ...args];
  const server = new PeerProcess(command, words, join(directory, 'log'), { cwd: directory });
  const address = `127.0.0.1:${port}`;
  const pool = poolOf(address, 1);
  let refusal: unknown;
  const create = (): Promise<boolean> =>
    pool.query(firstStatement).then(Boolean, (error: unknown) => {
      refusal = error;
      return false;
    });
  const ready = eventually('PostgreSQL', create, 30_000).catch((cause: unknown) => {
    throw new Error(`PostgreSQL did not start; its last answer was ${String(refusal)}`, { cause });
  });
  await server.until(ready.finally(() => pool.end()));
  // Unlike SIGKILL, this ends its other processes too.
  return { address, version: `PostgreSQL ${major}`, end: () => server.end('SIGQUIT') };
}

/** A pool of at most `max` connections. They stay open, so that no burst waits for new ones. */
export function poolOf(address: string, max: number): pg.Pool {
  return new pg.Pool({
    connectionString: `postgres://postgres@${address}/postgres`,
    max,
    idleTimeoutMillis: 0,
    allowExitOnIdle: true,
  });
}

/** The server refuses to run as root. Null: this process is not root. */
function serverUser(): { readonly uid: number; readonly gid: number } | null {
  const id = (flag: string): number => Number(execFileSync('id', [flag, 'postgres'], { encoding: 'utf8' }));
  return process.getuid?.() === 0 ? { uid: id('-u'), gid: id('-g') } : null;
}
