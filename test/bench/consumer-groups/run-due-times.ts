/**
 * `npm run bench -- due-times`: measures a consumer group in which millions of events wait. Each
 * line is one JSON object.
 *
 * npm run bench -- due-times [--waiting 5000000] [--burst 1000000] [--members 3] [--seconds 30]
 *
 * The events of the steady flow lie scattered among the waiting ones, so each needs its own read.
 */
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import type { GroupSettings, NewGroup, RecordedEvent } from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { childrenOf } from '../child-usage.ts';
import { SERVER_MEMORY_MIB } from '../server-memory.ts';
import { startMembers } from '../three-members.ts';

const number = (standard: number) => ({ type: 'string', default: String(standard) }) as const;
const options = { waiting: number(5e6), burst: number(1e6), members: number(3), seconds: number(30) };
const { values } = parseArgs({ options });
const [waiting, burst, seconds] = [Number(values.waiting), Number(values.burst), Number(values.seconds)];
const DAY = 86_400_000;
/** The events name times from here on, and a consumer group's offset moves them to the present. */
const EPOCH = Date.now() + DAY;
const RATE = 1000;
const BATCH = 100;
const PATIENCE_MILLIS = 1_800_000;
const NOTE = 'n'.repeat(150);
/** Ten times the defaults. */
const FAST = { inFlightMax: 1_000, bufferEvents: 10_000, checkpointEvents: 10_000 };

const random = new SeededRandom(1, 'due times');
const { cluster, remove } = await startMembers(Number(values.members), ['--memory-limit', `${SERVER_MEMORY_MIB}MiB`]);
const client = cluster.client({ deadlineMillis: PATIENCE_MILLIS });
const print = (line: object): void => void process.stdout.write(`${JSON.stringify(line)}\n`);
const selecting = (prefix: string) => ({ filter: { kind: 'stream-prefix', prefix } }) as const;

async function fill(prefix: string, count: number, dueAt: (n: number) => number): Promise<void> {
  const session = client.session({ window: 64 });
  for (let n = 0; n < count; n += BATCH) {
    await session.ready();
    const events = Array.from({ length: BATCH }, (_, at) => ({
      type: 'issued',
      data: { dueAt: new Date(dueAt(n + at)), note: NOTE },
    }));
    void session.append(`${prefix}${(n / BATCH) % 10_000}`, events);
    if ((n + BATCH) % 1e6 === 0) print({ appended: n + BATCH });
  }
  await session.close();
}

function untilWaiting(name: string, count: number): Promise<void> {
  const isFiled = async () => (await client.groups.get(name)).waitingEvents === count;
  return eventually(`${count} waiting events`, isFiled, PATIENCE_MILLIS);
}

/** Returns the events per second from `from` on. */
async function drain(name: string, from: number): Promise<number> {
  const done = Promise.withResolvers<undefined>();
  let count = 0;
  const note = (): void => {
    if (++count === burst) done.resolve(undefined);
  };
  const worker = client.consume(name, note, { concurrency: 1000 });
  await Promise.race([done.promise, worker.finished]);
  const rate = Math.round((1000 * burst) / (Date.now() - from));
  await worker.stop();
  await client.groups.delete(name);
  return rate;
}

async function measureBurst(): Promise<void> {
  await fill('burst-', burst, () => EPOCH + random.below(1000));
  for (const settings of [{}, FAST] satisfies Partial<GroupSettings>[]) {
    await client.groups.create('plain', { ...selecting('burst-'), settings });
    const plain = await drain('plain', Date.now());
    // The offset makes the events due when they are filed.
    const start = Date.now() + 5000 + Math.ceil(burst / 30);
    const group: NewGroup = {
      ...selecting('burst-'),
      settings: { ...settings, dueAt: { data: 'dueAt', offsetMillis: start - EPOCH } },
    };
    await client.groups.create('burst', group);
    await untilWaiting('burst', burst);
    const due = await drain('burst', start);
    print({ burst, settings, plainPerSecond: plain, duePerSecond: due, ratio: Number((due / plain).toFixed(2)) });
  }
}

async function measureFlow(): Promise<void> {
  const flowing = 2 * seconds * RATE;
  const every = Math.floor(waiting / flowing);
  const slots = random.shuffled([...Array(flowing).keys()]);
  await fill(
    'flow-',
    waiting,
    (n) => EPOCH + (n % every === 0 ? (slots[n / every] ?? DAY) : DAY + random.below(365 * DAY)),
  );
  const [began, start] = [Date.now(), Date.now() + 5000 + Math.ceil(waiting / 30)];
  const offsetMillis = start - EPOCH;
  await client.groups.create('flow', { ...selecting('flow-'), settings: { dueAt: { data: 'dueAt', offsetMillis } } });
  await untilWaiting('flow', waiting);
  print({ waiting, filedPerSecond: Math.round((1000 * waiting) / (Date.now() - began)) });

  const late: number[] = [];
  const note = (event: RecordedEvent): void => {
    late.push(Date.now() - offsetMillis - Date.parse((event.json() as { dueAt: string }).dueAt));
  };
  const worker = client.consume('flow', note, { concurrency: 100 });
  await eventually('the flow', () => late.length >= flowing / 2, PATIENCE_MILLIS);
  const sorted = late.toSorted((a, b) => a - b);
  const at = (share: number) => sorted[Math.floor(share * (sorted.length - 1))];
  print({ perSecond: RATE, lateMillis: { least: at(0), p50: at(0.5), p99: at(0.99), most: at(1) }, peakMiB: peaks() });

  const leader = await cluster.leader();
  await leader.kill();
  const [killedAt, before] = [Date.now(), late.length];
  if (cluster.nodes.length === 1) await leader.start();
  // What was under way at the kill does not count.
  await eventually('the new leader', () => late.length > before + RATE, PATIENCE_MILLIS);
  print({ firstThousandAfterKillMillis: Date.now() - killedAt });
  await worker.stop();
  if (cluster.nodes.length > 1) await leader.start();
}

function peaks(): number[] {
  const status = (pid: number): string => readFileSync(`/proc/${pid}/status`, 'utf8');
  return childrenOf(process.pid).map((pid) => Math.round(Number(/VmHWM:\s*(\d+)/.exec(status(pid))?.[1]) / 1024));
}

try {
  if (waiting > 0) await measureFlow();
  if (burst > 0) await measureBurst();
  print({ peakMiB: peaks() });
} finally {
  await remove();
}
