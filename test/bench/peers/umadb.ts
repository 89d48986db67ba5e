/**
 * Starts one UmaDB server with default settings, which sync every append. It comes in an official
 * PyPI wheel, which is installed once into the cache.
 */
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { encodeFields } from '../../support/kurrent/sample-calls.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { cacheDirectory, createOnce } from '../../tooling/kubernetes/go-programs.ts';
import { listening, PeerProcess } from '../../support/processes/peer-process.ts';
import type { RunningPeer } from '../../support/processes/peer-process.ts';
import { KEYS, PAYLOAD } from './prepared-requests.ts';
import type { PreparedCall } from './raw-http2.ts';

const VERSION = '0.7.8';

/** Starts the server with its data in the directory. */
export async function startUmaDb(directory: string): Promise<RunningPeer> {
  const wheel = join(cacheDirectory(), `umadb-${VERSION}`);
  await createOnce(wheel, async () => {
    const install = ['-m', 'pip', 'install', '--no-deps', '--upgrade', '--target', `${wheel}.partial`];
    await promisify(execFile)('python3', [...install, `umadb==${VERSION}`], { timeout: 300_000 });
    renameSync(`${wheel}.partial`, wheel);
  });
  const [port = 0] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const args = [join(wheel, 'bin', 'umadb'), '--listen', address, '--db-path', join(directory, 'uma.db')];
  const server = new PeerProcess('python3', args, join(directory, 'log'), { env: { PYTHONPATH: wheel } });
  await server.until(listening(port));
  return { address, version: `UmaDB ${VERSION}`, end: () => server.end() };
}

/** An append without a condition. A tag stands for the stream. UmaDB does not index the ids. */
export function umaDbAppend(eventsEach: number): PreparedCall {
  const bodies = Array.from({ length: KEYS }, (_, key) => {
    const event = { 1: 'bench', 2: `bench-${key}`, 3: PAYLOAD.toString(), 4: randomUUID() };
    return encodeFields({ 1: Array.from({ length: eventsEach }, () => event) });
  });
  return { path: '/umadb.v1.DCB/Append', body: (n) => bodies[n % KEYS] ?? PAYLOAD };
}
