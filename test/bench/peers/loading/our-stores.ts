/**
 * Our filled store.
 */
import { join } from 'node:path';
import { GraveyarClient } from '../../../../src/client/index.ts';
import type { RunningPeer } from '../../../support/processes/peer-process.ts';
import { startServerProcess } from '../../../support/processes/server-process.ts';
import { PAYLOAD } from '../prepared-requests.ts';
import { copyFilled, writeAll } from './data.ts';

async function fill(directory: string): Promise<void> {
  const server = await startServerProcess({ dataDirectory: join(directory, 'data') });
  using client = new GraveyarClient(server.address);
  const part = (streamId: string) => ({ streamId, events: [{ type: 'bench', data: PAYLOAD, tags: [streamId] }] });
  await writeAll(100, 32, (streams) => client.transaction(streams.map(part), { deadlineMillis: 600_000 })).finally(() =>
    server.stop(),
  );
}

export async function startOne(directory: string): Promise<RunningPeer> {
  await copyFilled('graveyar', directory, fill);
  const server = await startServerProcess({ dataDirectory: join(directory, 'data') });
  return { address: server.address, version: 'graveyar', end: () => server.stop().then(() => undefined) };
}
