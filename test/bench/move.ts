/**
 * Measures `import --from`: the rate and memory of the first copy, and the time of the last import,
 * after 300 new events. The source is a server of this version. Prints a JSON line for each turn.
 *
 * Usage: `npm run bench -- move [events] [streams with metadata] [checkout]`
 *
 * `npm run bench -- move take-over [partitions] [checkout]` measures the last step with 15
 * projections, and how long a user's filtered subscription then needs to catch up. Its source is a
 * stand-in for KurrentDB in this process.
 *
 * With the checkout of another version, both versions take turns as the command and the target.
 */
import { join } from 'node:path';
import { credentials } from '@grpc/grpc-js';
import { GraveyarClient } from '../../src/client/index.ts';
import { StreamsClient } from '../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { checkpointsUntil } from '../support/kurrent/checkpoints-until.ts';
import { login } from '../support/kurrent/raw-streams.ts';
import { SourceServer } from '../support/kurrent/source-server.ts';
import { MAIN, runGraveyar, startServerProcess } from '../support/processes/server-process.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const events = Number(process.argv[2] ?? 1_000_000);
const other = process.argv[4] === undefined ? null : join(process.argv[4], 'src/main.ts');
const REPORT_USAGE = "process.on('exit',()=>console.error(JSON.stringify(process.resourceUsage())))";
const DATA = { text: 'x'.repeat(245) };
const STREAMS = Math.ceil(events / 20);
const TURNS = other === null ? [MAIN] : [MAIN, other, other, MAIN];
const PASSWORD = 'a-made-up-password';

const scratch = await temporaryDirectory();

async function append(client: GraveyarClient, count: number): Promise<void> {
  for (let done = 0; done < count; done += 1000) {
    const parts = Array.from({ length: Math.min(1000, count - done) }, (_, at) => ({
      streamId: `stream-${(done + at) % STREAMS}`,
      events: [{ type: 'thing-happened', data: DATA }],
    }));
    await client.transaction(parts, { sequence: true });
  }
}

/** The time includes the start of the command. */
async function run(main: string, from: string, flags: string[], env = {}) {
  const startedAt = performance.now();
  const { code, stdout, stderr } = await runGraveyar(['import', '--from', from, ...flags], {
    main,
    env: { ...env, NODE_OPTIONS: `--import=data:text/javascript,${REPORT_USAGE}` },
    timeoutMillis: 1_800_000,
  });
  if (code !== 0) throw new Error(stderr);
  const { maxRSS } = JSON.parse(stderr.slice(stderr.lastIndexOf('{'))) as NodeJS.ResourceUsage;
  return { stdout, seconds: (performance.now() - startedAt) / 1000, peakMiB: Math.round(maxRSS / 1024) };
}

function print(main: string, figures: object): void {
  console.log(JSON.stringify({ bench: 'move', version: main === MAIN ? 'this' : 'other', ...figures }));
}

async function measureCopy(withMetadata: number): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const source = await startServerProcess({ dataDirectory: join(scratch.path, 'source') });
  stack.defer(() => source.stop().then(() => undefined));
  using client = new GraveyarClient(source.address);
  const from = `esdb://${source.address}?tls=false`;
  console.error(`writing ${events} events`);
  await append(client, events);
  for (let at = 0; at < withMetadata; at++) await client.setStreamMetadata(`stream-${at}`, { maxCount: 1000 });
  for (const [turn, main] of TURNS.entries()) {
    const target = await startServerProcess({ dataDirectory: join(scratch.path, `target-${turn}`), main });
    const { seconds, peakMiB } = await run(main, from, ['--address', target.address, '--events-only']);
    await append(client, 300);
    const last = await run(main, from, ['--address', target.address]);
    await target.stop();
    print(main, { events, eventsPerSecond: Math.round(events / seconds), peakMiB, lastSeconds: last.seconds });
  }
}

/** Fourteen projections are quiet, and one has a state and a result stream for each partition. */
function sourceWithProjections(partitions: number): SourceServer {
  const source = new SourceServer();
  source.append('tariffs');
  for (let at = 0; at < 14; at++) {
    const write = source.project(`quiet${at}`, `fromStream('tariffs').when({ t() { emit('out-${at}', 't', {}) } })`);
    write(`out-${at}`, 't', {}, { tariffs: 0 });
    write(`$projections-quiet${at}-checkpoint`, '$ProjectionCheckpoint', [{}], { tariffs: 0 });
  }
  const write = source.project('cards', "fromCategory('card').foreachStream().when({ t() {} }).outputState()");
  for (let at = 0; at < partitions; at++) {
    source.appendLinked(`card-${at}`);
    const prefix = `$projections-cards-card-${at}`;
    source.setMetadata(`${prefix}-result`, '{"$acl":{"$r":"$all","$mr":"$all"}}');
    write(`${prefix}-result`, 'Result', DATA, { '$ce-card': at });
    write(`${prefix}-checkpoint`, '$Checkpoint', [DATA, DATA], { '$ce-card': at });
  }
  write('$projections-cards-checkpoint', '$ProjectionCheckpoint', [], { '$ce-card': partitions - 1 });
  return source;
}

async function secondsToCatchUp(address: string): Promise<number> {
  using admin = new GraveyarClient(address, { credentials: { username: 'admin', password: PASSWORD } });
  await admin.access.setUser('ann', { roles: ['reader'], password: PASSWORD });
  await admin.append('new', [{ type: 't' }]);
  const client = new StreamsClient(address, credentials.createInsecure());
  const startedAt = performance.now();
  await checkpointsUntil(client, 'new', login({ username: 'ann', password: PASSWORD }));
  const seconds = (performance.now() - startedAt) / 1000;
  client.close();
  return seconds;
}

async function measureTakeOver(main: string, dataDirectory: string, partitions: number): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const source = sourceWithProjections(partitions);
  const { url, stop } = await source.serve();
  stack.defer(stop);
  const spawn = { env: { ...process.env, GRAVEYAR_ADMIN_PASSWORD: PASSWORD } };
  const target = await startServerProcess({
    dataDirectory,
    main,
    flags: ['--await-import', '--authentication'],
    spawn,
  });
  stack.defer(() => target.stop().then(() => undefined));
  const env = { GRAVEYAR_USERNAME: 'admin', GRAVEYAR_PASSWORD: PASSWORD };
  const move = (...flags: string[]) => run(main, url, ['--address', target.address, '--json', ...flags], env);
  const dry = JSON.parse((await move('--take-over', '--dry-run')).stdout) as { lastStepSeconds: number };
  await move('--events-only');
  const { seconds: lastSeconds } = await move('--take-over');
  // After a late event, the states and results lie among the imported events.
  source.append('late');
  const { seconds: repeatSeconds } = await move('--take-over');
  const catchUpSeconds = await secondsToCatchUp(target.address);
  print(main, { partitions, estimatedSeconds: dry.lastStepSeconds, lastSeconds, repeatSeconds, catchUpSeconds });
}

try {
  if (process.argv[2] === 'take-over') {
    for (const [turn, main] of TURNS.entries())
      await measureTakeOver(main, join(scratch.path, `target-${turn}`), Number(process.argv[3] ?? 5000));
  } else await measureCopy(Number(process.argv[3] ?? 0));
} finally {
  await scratch.remove();
}
