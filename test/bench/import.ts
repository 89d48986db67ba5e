/**
 * Imports many events into many streams through the real program, then restarts the server. Prints
 * one JSON line: seconds, bytes on disk, peak memory of the server, and the time until the
 * restarted server serves.
 *
 * Usage: `npm run bench -- import [events] [streams] [checkout]`
 *
 * With the checkout of another version, both versions take turns. Then this one imports ten times
 * the events, and a last line compares the rates and the memory of the command.
 */
import { createWriteStream, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SeededRandom } from '../support/seeded-random.ts';
import { MAIN, runGraveyar, startServerProcess } from '../support/processes/server-process.ts';

const EVENT_BYTES = 256;
const LINES_AT_ONCE = 10_000;
const count = Number(process.argv[2] ?? 1_000_000);
const streams = Number(process.argv[3] ?? 10_000);
const checkout = process.argv[4];
const REPORT_USAGE = "process.on('exit',()=>console.error(JSON.stringify(process.resourceUsage())))";

async function writeEvents(path: string, events: number): Promise<void> {
  const random = new SeededRandom(1);
  const file = createWriteStream(path);
  for (let n = 0; n < events; n += LINES_AT_ONCE) {
    const lines = Array.from({ length: Math.min(LINES_AT_ONCE, events - n) }, (_, at) => {
      const head = `{"n":${n + at},"text":"`;
      const data = `${head}${'x'.repeat(EVENT_BYTES - head.length - 2)}"}`;
      return `{"stream":"stream-${random.below(streams)}","type":"thing-happened","data":${data}}\n`;
    });
    if (!file.write(lines.join(''))) await once(file, 'drain');
  }
  file.end();
  await once(file, 'close');
}

function bytesIn(directory: string): number {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map((name) => statSync(join(directory, name)))
    .reduce((sum, stats) => sum + (stats.isFile() ? stats.size : 0), 0);
}

/** Peak resident memory in bytes; null if the system does not report it. */
function peakMemory(pid: number): number | null {
  try {
    const match = /VmHWM:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
    return match ? Number(match[1]) * 1024 : null;
  } catch {
    return null;
  }
}

async function measure(main: string, events: number): Promise<{ seconds: number; maxRSS: number }> {
  const scratch = mkdtempSync(join(tmpdir(), 'graveyar-import-'));
  try {
    const file = join(scratch, 'events.ndjson');
    const dataDirectory = join(scratch, 'data');
    await writeEvents(file, events);
    const server = await startServerProcess({ dataDirectory, main });
    const imported = await runGraveyar(['import', file, '--json', '--address', server.address], {
      main,
      env: { NODE_OPTIONS: `--import=data:text/javascript,${REPORT_USAGE}` },
      timeoutMillis: 1_800_000,
    });
    if (imported.code !== 0) throw new Error(imported.stderr);
    const { seconds } = JSON.parse(imported.stdout) as { seconds: number };
    const { maxRSS } = JSON.parse(imported.stderr.slice(imported.stderr.lastIndexOf('{'))) as NodeJS.ResourceUsage;
    const peakBytes = peakMemory(server.pid);
    await server.stop();
    const startedAt = performance.now();
    const again = await startServerProcess({ dataDirectory, main });
    const restartSeconds = (performance.now() - startedAt) / 1000;
    const found = again.log.find(({ message }) => message === 'serving')?.['events'];
    if (found !== events) throw new Error(`the store has ${String(found)} events instead of ${events}`);
    await again.stop();
    console.log(
      JSON.stringify({
        bench: 'import',
        version: main === MAIN ? 'this' : 'other',
        events,
        streams,
        eventBytes: EVENT_BYTES,
        seconds,
        eventsPerSecond: Math.round(events / seconds),
        diskBytes: bytesIn(dataDirectory),
        commandPeakBytes: maxRSS * 1024,
        serverPeakBytes: peakBytes,
        restartSeconds,
      }),
    );
    return { seconds, maxRSS };
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

const first = await measure(MAIN, count);
if (checkout !== undefined) {
  const main = join(checkout, 'src/main.ts');
  const otherSeconds = (await measure(main, count)).seconds + (await measure(main, count)).seconds;
  const rateRatio = otherSeconds / (first.seconds + (await measure(MAIN, count)).seconds);
  const memoryRatio = (await measure(MAIN, 10 * count)).maxRSS / first.maxRSS;
  console.log(JSON.stringify({ bench: 'import', rateRatio, memoryRatio }));
}
