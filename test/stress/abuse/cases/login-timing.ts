/**
 * Tries to enumerate users by timing failed logins, and guesses tokens. Each round comes
 * from another loopback address, so that the server does not slow it down.
 */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import type { ClientHttp2Session } from 'node:http2';
import { connect } from 'node:net';
import { join } from 'node:path';
import { status as Code } from '@grpc/grpc-js';
import { defined } from '../../../../src/lib/assert.ts';
import { parseHostPort } from '../../../../src/runtime/net/host-port.ts';
import { eventually } from '../../../support/eventually.ts';
import { framed } from '../../../support/grpc/framed.ts';
import { RawStream } from '../../../support/grpc/raw-stream.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import type { AbuseCase } from '../abuse-case.ts';
import { startVictim } from '../victim-server.ts';

const DIFFERENCE_MAX = 0.2;

/** How long the refusal takes, in milliseconds. Rejects when the server answers anything else. */
async function refusalMillis(session: ClientHttp2Session, authorization: string): Promise<number> {
  const began = performance.now();
  const { stream, status } = new RawStream(session, 'ListStreams', { authorization });
  stream.end(framed(Buffer.alloc(0)));
  const { code, message } = await status;
  if (code !== (Code.UNAUTHENTICATED as number)) throw new Error(`a guess got the code ${code}: ${message}`);
  return performance.now() - began;
}

const loginTiming: AbuseCase = {
  name: 'login-timing',
  attack: 'Wrong passwords for a user that exists and for one that does not, in turns, and random tokens.',
  limit: `all are refused, and the times of the two users differ by at most ${100 * DIFFERENCE_MAX} % (median)`,
  async run(context) {
    const scratch = await temporaryDirectory();
    context.defer(scratch.remove);
    const file = join(scratch.path, 'admin.txt');
    writeFileSync(file, 'correct horse');
    const { address, log } = await startVictim(context, { flags: ['--authentication', '--admin-password-file', file] });
    await eventually('the user', () => JSON.stringify(log).includes('created the first administrator'), 60_000);
    const server = defined(parseHostPort(address), 'the address of the server');
    const ratios: number[] = [];
    for (let round = 1; round <= (context.long ? 101 : 7); round++) {
      const from = { ...server, localAddress: `127.0.1.${round}` };
      const session = connectHttp2(`http://${address}`, { createConnection: () => connect(from) });
      session.on('error', () => undefined);
      context.defer(() => session.destroy());
      await refusalMillis(session, `Bearer graveyar-token-${randomBytes(32).toString('base64url')}`);
      const guess = (user: string): Promise<number> => refusalMillis(session, `Basic ${btoa(`${user}:${round}`)}`);
      ratios.push((await guess('admin')) / (await guess('ghost')));
    }
    const median = ratios.sort((a, b) => a - b)[ratios.length >> 1] ?? NaN;
    return {
      held: Math.max(median, 1 / median) <= 1 + DIFFERENCE_MAX * context.patience,
      measured: `${ratios.length} pairs; an existing user takes ${median.toFixed(2)} times as long`,
    };
  },
};

export default loginTiming;
