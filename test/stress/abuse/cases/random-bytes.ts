/**
 * Random bytes on the client port, with and without the preface of HTTP/2.
 */
import { randomBytes, randomInt } from 'node:crypto';
import { connect } from 'node:net';
import { defined } from '../../../../src/lib/assert.ts';
import { parseHostPort } from '../../../../src/runtime/net/host-port.ts';
import type { AbuseCase } from '../abuse-case.ts';
import { startHonestClient } from '../honest-client.ts';
import { startVictim } from '../victim-server.ts';

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const AT_A_TIME = 20;
const WORST_MILLIS = 1_000;

/** Resolves when the server has closed the connection. */
function sendNoise(address: string): Promise<void> {
  return new Promise((resolve) => {
    const socket = connect(defined(parseHostPort(address), 'the address of the server'));
    // The server resets some of them.
    socket.on('error', () => undefined);
    socket.on('close', () => resolve());
    socket.resume();
    const noise = randomBytes(randomInt(1, 2_000));
    socket.end(randomInt(2) === 0 ? noise : Buffer.concat([PREFACE, noise]));
  });
}

const randomBytesCase: AbuseCase = {
  name: 'random-bytes',
  attack: 'Connections to the client port that send random bytes, half of them after the preface of HTTP/2.',
  limit: `every connection is closed, the server keeps running, appends wait at most ${WORST_MILLIS} ms`,
  async run(context) {
    const server = await startVictim(context);
    const client = await startHonestClient(context, server.address);
    const rounds = context.long ? 500 : 10;
    for (let round = 0; round < rounds; round++) {
      await Promise.all(Array.from({ length: AT_A_TIME }, () => sendNoise(server.address)));
    }
    const { appends, refusals, worstMillis } = await client.measure();
    return {
      held: appends > 0 && worstMillis <= WORST_MILLIS * context.patience,
      measured: `${rounds * AT_A_TIME} connections; ${appends} appends, ${refusals} refused, worst ${worstMillis.toFixed(0)} ms`,
    };
  },
};

export default randomBytesCase;
