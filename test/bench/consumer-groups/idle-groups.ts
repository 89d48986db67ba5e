/**
 * Measures what consumer groups without consumers cost: appends to two servers in short turns. One
 * has the consumer groups. The other has created and deleted one as often, because earlier calls
 * influence how V8 compiles the code of appends.
 */
import { GraveyarClient } from '../../../src/client/index.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { forMillis, inTurns, median, medianRatio, repeat } from '../measure.ts';

const GROUPS = 10_000;
const STREAMS = 10_000;
const IN_FLIGHT = 256;
const ROUNDS = 60;
const ROUND_MILLIS = 250;
const WARM_UP_MILLIS = 5_000;
const EVENTS = [{ type: 'bench', data: Buffer.alloc(256, 'x') }];

async function appendRate(client: GraveyarClient, millis: number): Promise<number> {
  return (await repeat(IN_FLIGHT, forMillis(millis), (n) => client.append(`s-${n % STREAMS}`, EVENTS))).perSecond;
}

async function start() {
  const directory = await temporaryDirectory();
  const server = await startServerProcess({ dataDirectory: directory.path });
  return { directory, server, client: new GraveyarClient(server.address) };
}

/** Returns the line to print. */
export async function measureIdleGroups(): Promise<object> {
  const both = await Promise.all([start(), start()]);
  const [none, idle] = both;
  try {
    for (let n = 0; n < GROUPS; n++) {
      const instead = n % 2 === 0 ? none.client.groups.create('instead') : none.client.groups.delete('instead');
      await Promise.all([idle.client.groups.create(`idle-${n}`), instead]);
    }
    for (const { client } of both) await appendRate(client, WARM_UP_MILLIS);
    const ratesOf = await inTurns(both, { rounds: ROUNDS }, ({ client }) => appendRate(client, ROUND_MILLIS));
    const appendsPerSecond = Math.round(median(ratesOf(idle)));
    return { idleGroups: GROUPS, appendsPerSecond, ratioToNone: medianRatio(ratesOf(idle), ratesOf(none)) };
  } finally {
    for (const { client, server, directory } of both) {
      client.close();
      await server.stop();
      await directory.remove();
    }
  }
}
