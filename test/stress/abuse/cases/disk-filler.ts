/**
 * Clients that fill the disk as fast as they can. The server must notice in time, although it
 * measures the free space only now and then.
 */
import { join } from 'node:path';
import { DiskFullError, GraveyarClient } from '../../../../src/client/index.ts';
import { mountSmallDisk } from '../../../support/disk/small-disk.ts';
import type { AbuseCase } from '../abuse-case.ts';
import { startVictim } from '../victim-server.ts';

const MiB = 1024 * 1024;
const CLIENTS = 8;

/** Appends until the disk is full. Returns how many appends were acknowledged. */
async function fill(client: GraveyarClient, streamId: string, eventBytes: number): Promise<number> {
  for (let count = 0; ; count++) {
    try {
      await client.append(streamId, [{ type: 'big', data: Buffer.alloc(eventBytes, count) }]);
    } catch (error) {
      if (error instanceof DiskFullError) return count;
      throw error;
    }
  }
}

const diskFiller: AbuseCase = {
  name: 'disk-filler',
  attack: `${CLIENTS} clients append events of up to 4 MiB at once, until the disk is full.`,
  limit: 'all are refused before a write fails, every acknowledged event is there, the server keeps running',
  async run(context) {
    const disk = mountSmallDisk((context.long ? 2048 : 192) * MiB);
    if (disk === null) return { held: true, measured: 'not tried: this user may not mount a file system' };
    context.defer(() => disk.remove());
    const flags = ['--segment-size', '8MiB', '--log-size', '8MiB'];
    const server = await startVictim(context, { flags, dataDirectory: join(disk.path, 'data') });
    const client = new GraveyarClient(server.address, { deadlineMillis: 60_000 });
    context.defer(() => client.close());
    const sizes = Array.from({ length: CLIENTS }, (_, at) => 4 * MiB * ((at + 1) / CLIENTS));
    const counts = await Promise.all(sizes.map((bytes, at) => fill(client, `s-${at}`, bytes)));
    let missing = 0;
    for (const [at, count] of counts.entries()) {
      let found = 0;
      if (count > 0) for await (const event of client.readStream(`s-${at}`)) found += event.revision >= 0 ? 1 : 0;
      missing += count - found;
    }
    const fatal = server.log.filter(({ level }) => level === 'fatal').length;
    const appended = counts.reduce((sum, count) => sum + count, 0);
    return {
      held: missing === 0 && fatal === 0 && appended > 0,
      measured: `${appended} appends acknowledged, ${missing} missing; ${fatal} fatal errors`,
    };
  },
};

export default diskFiller;
