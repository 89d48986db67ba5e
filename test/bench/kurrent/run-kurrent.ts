/**
 * Measures what KurrentDB's clients get: reads, links, scripts and appends. With `--against`, the
 * server of another checkout takes turns with this one, and each row ends with the ratio.
 *
 * A round ends when the server is idle, so that no workload pays for the compactions of another.
 *
 * npm run bench -- kurrent [--only TEXT] [--rounds 3] [--against DIRECTORY]
 */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { pause } from '../../support/within.ts';
import { treeCpuMillis } from '../child-usage.ts';
import { median, medianRatio } from '../median.ts';
import { fill, WORKLOADS } from './workloads.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    rounds: { type: 'string', default: '3' },
    against: { type: 'string' },
  },
});
/** A server that uses at most two ticks of processor time in this time is idle. */
const IDLE_MILLIS = 300;
const TICK_MILLIS = 10;

/** Resolves with the processor time of the server so far, once it is idle. */
async function settledCpuMillis(pid: number): Promise<number> {
  for (;;) {
    const before = treeCpuMillis(pid);
    await pause(IDLE_MILLIS);
    if (treeCpuMillis(pid) - before <= 2 * TICK_MILLIS) return before;
  }
}

const directory = await temporaryDirectory();
const checkouts = values.against === undefined ? ['.'] : ['.', values.against];
const servers = await Promise.all(
  checkouts.map((checkout, at) =>
    startServerProcess({ dataDirectory: `${directory.path}/${at}`, main: resolve(checkout, 'src/main.ts') }),
  ),
);
try {
  for (const { address } of servers) await fill(address);
  for (const [name, workload] of Object.entries(WORKLOADS)) {
    if (!name.includes(values.only)) continue;
    const sides = servers.map((server) => ({ server, rates: [] as number[], micros: [] as number[] }));
    // Round 0 warms up.
    for (let round = 0; round <= Number(values.rounds); round++) {
      for (const { server, rates, micros } of sides) {
        const [before, started] = [await settledCpuMillis(server.pid), performance.now()];
        const done = await workload(server.address);
        const rate = (1000 * done) / (performance.now() - started);
        const after = await settledCpuMillis(server.pid);
        if (round === 0) continue;
        rates.push(rate);
        micros.push((1000 * (after - before)) / done);
      }
    }
    const figures = sides.map(({ rates, micros }) => `${median(rates).toFixed(0)}/s, ${median(micros).toFixed(1)} µs`);
    const [ours, theirs] = sides;
    if (ours !== undefined && theirs !== undefined) figures.push(`ratio ${medianRatio(ours.rates, theirs.rates)}`);
    console.log(`${name}: ${figures.join('; ')}`);
  }
} finally {
  for (const server of servers) await server.stop();
  await directory.remove();
}
