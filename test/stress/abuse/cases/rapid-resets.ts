/**
 * Calls that are opened and reset at once, thousands a second (CVE-2023-44487). Each connection
 * stays below the number of resets that the server allows a single one.
 */
import { RAPID_RESETS_MAX } from '../../../../src/grpc/calls/limits/rapid-resets.ts';
import { resetCalls } from '../../../support/grpc/reset-calls.ts';
import type { AbuseCase } from '../abuse-case.ts';
import { startHonestClient } from '../honest-client.ts';
import { repeat } from '../memory-case.ts';
import { delayLimit } from '../pace.ts';
import { startVictim } from '../victim-server.ts';

const CONNECTIONS = 4;
const RESETS = RAPID_RESETS_MAX - 100;
const WORST_MILLIS = 500;

const rapidResets: AbuseCase = {
  name: 'rapid-resets',
  attack: `${CONNECTIONS} connections at a time, each with ${RESETS} calls that are reset in the packet that opens them.`,
  limit: `appends of others wait at most ${WORST_MILLIS} ms`,
  async run(context) {
    const server = await startVictim(context);
    const honest = await startHonestClient(context, server.address);
    const limit = await delayLimit(context, honest, WORST_MILLIS);
    const connections = await repeat(CONNECTIONS, context.long ? 30_000 : 3_000, async () => {
      const socket = await resetCalls(server.address, RESETS);
      socket.destroySoon();
    });
    const { appends, refusals, worstMillis } = await honest.measure();
    return {
      held: appends > 0 && worstMillis <= limit,
      measured: `${connections * RESETS} resets; ${appends} appends, ${refusals} refused, worst ${worstMillis.toFixed(0)} of ${limit.toFixed(0)} ms`,
    };
  },
};

export default rapidResets;
