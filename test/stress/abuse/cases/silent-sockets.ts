/**
 * Connections that are opened and then stay silent, on the client port and on the monitoring port.
 */
import type { AbuseCase } from '../abuse-case.ts';
import { holdConnections } from '../hold-connections.ts';
import { startHonestClient } from '../honest-client.ts';
import { startVictim } from '../victim-server.ts';

const WORST_MILLIS = 1_000;
const PROBES = 20;

/** The slowest of some probes, in milliseconds. Rejects when one fails. */
async function probe(url: string): Promise<number> {
  let worst = 0;
  for (let count = 0; count < PROBES; count++) {
    const began = performance.now();
    const response = await fetch(url, { headers: { connection: 'close' }, signal: AbortSignal.timeout(10_000) });
    if (!response.ok) throw new Error(`${url} answered ${response.status}`);
    worst = Math.max(worst, performance.now() - began);
  }
  return worst;
}

const silentSockets: AbuseCase = {
  name: 'silent-sockets',
  attack: 'More silent connections from one address than the client port and the monitoring port allow.',
  limit: `new clients are served, probes are answered, each within ${WORST_MILLIS} ms`,
  async run(context) {
    // The limit of open files also limits connections: clients get 0.7 of it.
    const limit = context.long ? 8_000 : 400;
    const server = await startVictim(context, { openFiles: limit });
    const metricsAddress = server.metricsUrl.replace('http://', '');
    const silent = await holdConnections(context, server.address, limit);
    const monitoring = await holdConnections(context, metricsAddress, limit / 4);
    const live = await probe(`${server.metricsUrl}/livez`);
    const ready = await probe(`${server.metricsUrl}/readyz`);
    const client = await startHonestClient(context, server.address);
    await new Promise((resolve) => setTimeout(resolve, context.long ? 15_000 : 1_000));
    const { appends, refusals, worstMillis } = await client.measure();
    const worst = Math.max(live, ready, worstMillis);
    return {
      held: appends > 0 && refusals === 0 && worst <= WORST_MILLIS * context.patience,
      measured:
        `${silent.open()} and ${monitoring.open()} silent connections left; probes ${Math.max(live, ready).toFixed(0)} ms, ` +
        `${appends} appends, ${refusals} refused, worst ${worstMillis.toFixed(0)} ms`,
    };
  },
};

export default silentSockets;
