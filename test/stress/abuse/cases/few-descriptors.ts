/**
 * More connections than the server has file descriptors, while its log needs new files.
 */
import { GraveyarClient } from '../../../../src/client/index.ts';
import type { AbuseCase } from '../abuse-case.ts';
import { holdConnections } from '../hold-connections.ts';
import { startVictim } from '../victim-server.ts';

const OPEN_FILES = 128;
const EVENT_BYTES = 500_000;

const fewDescriptors: AbuseCase = {
  name: 'few-descriptors',
  attack: `Twice as many connections as the server may open files (${OPEN_FILES}), while appends need new files.`,
  limit: 'every append is acknowledged, the server keeps running',
  async run(context) {
    const flags = ['--segment-size', '1MiB', '--log-size', '1MiB'];
    const server = await startVictim(context, { flags, openFiles: OPEN_FILES });
    const client = new GraveyarClient(server.address, { deadlineMillis: 30_000 });
    context.defer(() => client.close());
    const event = { type: 'big', data: Buffer.alloc(EVENT_BYTES), contentType: 'application/octet-stream' };
    await client.append('s', [event]);
    const connections = await holdConnections(context, server.address, 2 * OPEN_FILES);
    const appends = context.long ? 1_000 : 20;
    for (let count = 0; count < appends; count++) await client.append('s', [event]);
    const errors = server.log.filter(({ level }) => level === 'error' || level === 'fatal');
    return {
      held: errors.length === 0,
      measured: `${appends} appends of ${EVENT_BYTES} bytes beside ${connections.open()} connections; ${errors.length} errors logged`,
    };
  },
};

export default fewDescriptors;
