/**
 * Exports a store as JSON and as Parquet in turn, through the real program. Then it does the same
 * with ten times the events. Prints one JSON line for each size, and one that compares the memory.
 *
 * Usage: `npm run bench -- export [events] [rounds]`
 */
import { randomUUID } from 'node:crypto';
import { globSync, rmSync, statSync } from 'node:fs';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { NewEvent } from '../../../src/client/index.ts';
import { runGraveyar, startServerProcess } from '../../support/processes/server-process.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { column, inTurns, median } from '../measure.ts';

const REPORT_USAGE = "process.on('exit',()=>console.log(JSON.stringify(process.resourceUsage())))";
const count = Number(process.argv[2] ?? 500_000);
const rounds = Number(process.argv[3] ?? 3);
const random = new SeededRandom(1);

type Figures = Readonly<Record<'seconds' | 'cpuSeconds' | 'bytes' | 'peakBytes', number>>;

/** An order of about 256 bytes. All its values are random, so only its names compress well. */
function order(): NewEvent {
  const customer = random.below(100_000);
  const item = () => ({ sku: `sku-${random.below(50_000)}`, quantity: random.below(9), cents: random.below(20_000) });
  const data = { payment: randomUUID(), customer, items: [item(), item(), item()] };
  return {
    type: `type-${random.below(8)}`,
    data,
    metadata: { correlationId: randomUUID() },
    tags: [`customer:${customer}`],
  };
}

async function measure(format: string, path: string, address: string, events: number): Promise<Figures> {
  const startedAt = performance.now();
  const { stdout, stderr } = await runGraveyar(['export', path, '--format', format, '--address', address], {
    env: { NODE_OPTIONS: `--import=data:text/javascript,${REPORT_USAGE}` },
    timeoutMillis: 1_800_000,
  });
  const seconds = (performance.now() - startedAt) / 1000;
  if (!stderr.replaceAll(',', '').includes(`exported ${events} events`)) throw new Error(stderr);
  const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(stdout) as NodeJS.ResourceUsage;
  const bytes = globSync(format === 'json' ? path : `${path}/*`).reduce((sum, file) => sum + statSync(file).size, 0);
  rmSync(path, { recursive: true });
  return { seconds, cpuSeconds: (userCPUTime + systemCPUTime) / 1e6, bytes, peakBytes: maxRSS * 1024 };
}

function medians(all: readonly Figures[]): Figures {
  const of = (name: keyof Figures): number => median(column(all, name));
  return { seconds: of('seconds'), cpuSeconds: of('cpuSeconds'), bytes: of('bytes'), peakBytes: of('peakBytes') };
}

const scratch = await temporaryDirectory();
const server = await startServerProcess({ dataDirectory: `${scratch.path}/data` });
try {
  using client = new GraveyarClient(server.address);
  const peaks: number[] = [];
  let events = 0;
  for (const wanted of [count, 10 * count]) {
    for (; events < wanted; events += 1000) {
      const append = () => client.append(`order-${random.below(100_000)}`, Array.from({ length: 5 }, order));
      await Promise.all(Array.from({ length: 200 }, append));
    }
    const path = `${scratch.path}/export`;
    const of = await inTurns(['json', 'parquet'], { rounds }, (format) =>
      measure(format, path, server.address, events),
    );
    const [json, parquet] = [medians(of('json')), medians(of('parquet'))];
    const ratios = { rateRatio: json.seconds / parquet.seconds, sizeRatio: parquet.bytes / json.bytes };
    console.log(JSON.stringify({ bench: 'export', events, json, parquet, ...ratios }));
    peaks.push(parquet.peakBytes);
  }
  const [small = NaN, large = NaN] = peaks;
  console.log(JSON.stringify({ bench: 'export', memoryRatio: large / small }));
} finally {
  await server.stop();
  await scratch.remove();
}
