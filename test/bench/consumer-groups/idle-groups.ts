/**
 * Measures what consumer groups without consumers cost: appends to two servers in short turns. One
 * has the consumer groups. The other has created and deleted one as often, because earlier calls
 * influence how V8 compiles the code of appends.
 */
import { GraveyarClient } from '../../../src/client/index.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { median, medianRatio } from '../median.ts';

const GROUPS = 10_000;
const STREAMS = 10_000;
const IN_FLIGHT = 256;
const ROUNDS = 60;
const ROUND_MILLIS = 250;
const WARM_UP_MILLIS = 5_000;
const EVENTS = [{ type: 'bench', data: Buffer.alloc(256, 'x') }];

async function appendRate(client: GraveyarClient, millis: number): Promise<number> {
  const started = performance.now();
  let appends = 0;
  const work = async (): Promise<void> => {
    while (performance.now() < started + millis) await client.append(`s-${appends++ % STREAMS}`, EVENTS);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, work));
  return appends / ((performance.now() - started) / 1000);
}

async function start() {
  const directory = await temporaryDirectory();
  const server = await startServerProcess({ dataDirectory: directory.path });
  return { directory, server, client: new GraveyarClient(server.address), rates: [] as number[] };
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
    for (let round = 0; round < ROUNDS; round++) {
      for (const { client, rates } of round % 2 === 0 ? both : [idle, none]) {
        rates.push(await appendRate(client, ROUND_MILLIS));
      }
    }
    const appendsPerSecond = Math.round(median(idle.rates));
    return { idleGroups: GROUPS, appendsPerSecond, ratioToNone: medianRatio(idle.rates, none.rates) };
  } finally {
    for (const { client, server, directory } of both) {
      client.close();
      await server.stop();
      await directory.remove();
    }
  }
}
