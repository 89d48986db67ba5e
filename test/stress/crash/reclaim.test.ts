// A server is killed again and again while it frees the space of deleted streams. Its data must
// stay sound, and it must still know which events it has.
import { describe, expect, it } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { deepen } from '../../support/deep/levels.ts';
import { eventId } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { runGraveyar, startServerProcess } from '../../support/processes/server-process.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { pause } from '../../support/within.ts';
import { TEST_SEED } from '../../support/runs.ts';

const seed = TEST_SEED;
const ROUNDS = 4;
const FLAGS = ['--reclaim-rate', '1GiB', '--segment-size', '1MiB', '--log-size', '1MiB'];
/** Streams, and appends to each. With these, two runs of the event id index are complete. */
const STREAMS = 40;
const APPENDS = 7;
const APPEND_EVENTS = 500;

const nameOf = (stream: number): string => `s${stream}`;

/** Appends the events of one append. The result is the same for a repetition. */
async function append(client: GraveyarClient, stream: number, number: number): Promise<number> {
  const first = (stream * APPENDS + number) * APPEND_EVENTS;
  const events = Array.from({ length: APPEND_EVENTS }, (_, i) => ({ id: eventId(first + i), type: 't', data: 'd' }));
  return (await client.append(nameOf(stream), events)).lastRevision;
}

const isReclaiming = ({ log }: ServerProcess): boolean => log.some(({ message }) => message === 'reclaiming space');

describe(`reclaiming, TEST_SEED=${seed}`, () => {
  it('leaves sound data to kill -9, and finds every event that is left', { timeout: 300_000 }, async () => {
    const random = new SeededRandom(seed, 'moments');
    const directory = await temporaryDirectory();
    const dataDirectory = `${directory.path}/data`;
    const start = (): Promise<ServerProcess> => startServerProcess({ dataDirectory, flags: FLAGS });
    let server = await start();
    let client = new GraveyarClient(server.address);
    try {
      for (let number = 0; number < APPENDS; number += 1) {
        await Promise.all(Array.from({ length: STREAMS }, (_, stream) => append(client, stream, number)));
      }
      client.close();
      await server.stop();
      await deepen(dataDirectory);
      server = await start();
      client = new GraveyarClient(server.address);
      const deleted = (ROUNDS * STREAMS) / 5;
      for (let round = 0; round < ROUNDS; round += 1) {
        for (let stream = (round * STREAMS) / 5; stream < ((round + 1) * STREAMS) / 5; stream += 1) {
          await client.deleteStream(nameOf(stream));
        }
        await eventually('reclaiming to begin', () => isReclaiming(server), 60_000);
        await pause(random.below(400));
        client.close();
        server.kill('SIGKILL');
        await server.exited;
        const { code, stdout } = await runGraveyar(['check', dataDirectory, '--json'], { timeoutMillis: 60_000 });
        expect(code, stdout).toBe(0);
        server = await start();
        client = new GraveyarClient(server.address);
      }
      for (let stream = 0; stream < STREAMS; stream += 1) {
        const before = APPENDS * APPEND_EVENTS;
        // The events of a deleted stream may be appended again.
        const wanted = stream < deleted ? before + APPEND_EVENTS - 1 : APPEND_EVENTS - 1;
        expect(await append(client, stream, 0), nameOf(stream)).toBe(wanted);
      }
    } finally {
      client.close();
      await server.stop();
      await directory.remove();
    }
  });
});
