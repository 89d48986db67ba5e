/**
 * Measures `import --from`: the rate and memory of the first copy, and the time of the last import,
 * after 300 new events. The source is a server of this version. Prints a JSON line for each turn.
 *
 * Usage: `node test/bench/move.ts [events] [streams with metadata] [checkout]`
 *
 * With the checkout of another version, both versions take turns as the command and the target.
 */
import { join } from 'node:path';
import { GraveyarClient } from '../../src/client/index.ts';
import { MAIN, runGraveyar, startServerProcess } from '../support/processes/server-process.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const events = Number(process.argv[2] ?? 1_000_000);
const withMetadata = Number(process.argv[3] ?? 0);
const other = process.argv[4] === undefined ? null : join(process.argv[4], 'src/main.ts');
const REPORT_USAGE = "process.on('exit',()=>console.error(JSON.stringify(process.resourceUsage())))";
const DATA = { text: 'x'.repeat(245) };
const STREAMS = Math.ceil(events / 20);

const scratch = await temporaryDirectory();
const source = await startServerProcess({ dataDirectory: join(scratch.path, 'source') });
const client = new GraveyarClient(source.address);

async function append(count: number): Promise<void> {
  for (let done = 0; done < count; done += 1000) {
    const parts = Array.from({ length: Math.min(1000, count - done) }, (_, at) => ({
      streamId: `stream-${(done + at) % STREAMS}`,
      events: [{ type: 'thing-happened', data: DATA }],
    }));
    await client.transaction(parts, { sequence: true });
  }
}

/** The time includes the start of the command. */
async function run(main: string, ...flags: string[]): Promise<{ seconds: number; peakMiB: number }> {
  const startedAt = performance.now();
  const { code, stderr } = await runGraveyar(['import', '--from', `esdb://${source.address}?tls=false`, ...flags], {
    main,
    env: { NODE_OPTIONS: `--import=data:text/javascript,${REPORT_USAGE}` },
    timeoutMillis: 1_800_000,
  });
  if (code !== 0) throw new Error(stderr);
  const { maxRSS } = JSON.parse(stderr.slice(stderr.lastIndexOf('{'))) as NodeJS.ResourceUsage;
  return { seconds: (performance.now() - startedAt) / 1000, peakMiB: Math.round(maxRSS / 1024) };
}

try {
  console.error(`writing ${events} events`);
  await append(events);
  for (let at = 0; at < withMetadata; at++) await client.setStreamMetadata(`stream-${at}`, { maxCount: 1000 });
  for (const [turn, main] of (other === null ? [MAIN] : [MAIN, other, other, MAIN]).entries()) {
    const target = await startServerProcess({ dataDirectory: join(scratch.path, `target-${turn}`), main });
    const { seconds, peakMiB } = await run(main, '--address', target.address, '--events-only');
    await append(300);
    const last = await run(main, '--address', target.address);
    await target.stop();
    const figures = { eventsPerSecond: Math.round(events / seconds), peakMiB, lastSeconds: last.seconds };
    console.log(JSON.stringify({ bench: 'move', version: main === MAIN ? 'this' : 'other', events, ...figures }));
  }
} finally {
  client.close();
  await source.stop();
  await scratch.remove();
}
