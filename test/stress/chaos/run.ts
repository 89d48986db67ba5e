/**
 * One chaos run inside its network: starts the store and the clients, injects faults, heals
 * everything, and checks the history.
 */
import { setMaxListeners } from 'node:events';
import { join } from 'node:path';
import { eventually } from '../../support/eventually.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { canCutPower } from '../../support/power/file-systems.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { judgeArchive, loseTarget, untilArchived } from './archive.ts';
import type { Fault } from './faults/fault.ts';
import { powerFaults } from './faults/power-faults.ts';
import { watchMembers } from './health.ts';
import { judgeHistory } from './judge.ts';
import { LONE_GROUP, LONE_STREAM, LoneClients } from './lone-clients.ts';
import { nth } from '../../support/nth.ts';
import { isUnknown, runSdkClients } from '../../support/client/sdk-clients.ts';
import { readFinalLogs } from '../../support/client/final-logs.ts';
import { GraveyarClient } from '../../../src/client/index.ts';
import { ConsumerCrowd } from '../../support/consumer-groups/consumer-crowd.ts';
import type { CrowdCounts } from '../../support/consumer-groups/consumer-crowd.ts';
import { CROWD_SETTINGS } from '../../support/consumer-groups/group-life.ts';
import { isNamed, runNemesis } from './nemesis.ts';
import type { FaultReport, Lasting } from './nemesis.ts';
import type { Network } from './network/network.ts';
import { canCompile } from './native/compile.ts';
import { Pauses } from './pauses/pauses.ts';
import type { Pause } from './pauses/pauses.ts';
import { runSteadyClients } from './pauses/steady-clients.ts';
import { PowerSupply } from './power-supply.ts';
import { createProjections, judgeProjections, untilProjected } from './projections.ts';
import { MemberRemovals } from './removals/member-removals.ts';
import { Recorder } from '../../support/client/recorder.ts';
import { StoreUnderTest } from './store-under-test.ts';
import { runVerifier } from './verifier.ts';
import { SdkSubscriber } from '../../support/client/sdk-subscriber.ts';
import { pause, within } from '../../support/within.ts';
import { LABELS, Workload } from '../../support/client/workload.ts';

/** A further client, which ends after the signal is aborted. It rejects with a violation. */
export type SideWork = (addresses: readonly string[], signal: AbortSignal) => Promise<void>;

export interface RunOptions {
  readonly directory: string;
  readonly network: Network;
  readonly nodes: number;
  readonly millis: number;
  readonly seed: number;
  readonly clients: number;
  /** See `NemesisOptions`. */
  readonly only: string;
  /** See `NemesisOptions`. */
  readonly mostly?: string | undefined;
  /** Whether members talk over mutual TLS. Default: false. */
  readonly peerTls?: boolean;
  /** Whether the members archive continuously. Default: false. */
  readonly archive?: boolean;
  /** Whether `graveyar verify` runs too. Default: false. */
  readonly verify?: boolean;
  readonly onEvent: (text: string) => void;
  /** Servers without data directories, to use instead of a Raft cluster. */
  readonly store?: StoreUnderTest;
  /** See `NemesisOptions`. */
  readonly faults?: readonly Fault[];
  /** See `NemesisOptions`. With `none`, pauses are only reported, which suits a busy machine. */
  readonly lasting?: Lasting;
  /** The longest pause of a client between two operations. Default: 60. */
  readonly restMillisMax?: number;
  /**
   * For a given `store`; a Raft cluster gets removals and erasures. It may use only streams that
   * the checker leaves out: see `isPlain`.
   */
  readonly sideWork?: SideWork | undefined;
}

/** The result of a run. */
export interface RunReport {
  readonly faults: readonly FaultReport[];
  readonly operations: number;
  readonly acknowledged: number;
  readonly unknown: number;
  readonly events: number;
  /** What the consumers of the consumer group got. */
  readonly consumed: CrowdCounts;
  /** How many events of a Raft cluster's further streams were erased, removed, and neither. */
  readonly removals: MemberRemovals['counts'] | undefined;
  /** The longest time without an acknowledged append. */
  readonly longestPauseMillis: number;
  /** The longest pause of each client while a majority was healthy, longest first. */
  readonly pauses: readonly Pause[];
  /** Everything that must not happen. Empty: the store survived the run. */
  readonly violations: readonly string[];
}

const START_MILLIS = 60_000;
/** Includes starts of processes on a busy machine. `pauses/` judges how long clients wait. */
const RECOVERY_MILLIS = 120_000;
/** Side work may wait for the store's background work before it ends. */
const SIDE_WORK_MILLIS = 660_000;
const MiB = 1024 * 1024;
const BUSY_STREAMS = 16;
const GROUP = 'chaos';
/**
 * Small sizes, so that segments rotate, the log is cut, and a member that was away needs a
 * snapshot.
 */
const FLAGS = ['--segment-size', '1MiB', '--log-size', '1MiB'];

/**
 * Rejects when the run itself breaks: a client gets an unexpected error, or a member does not
 * start.
 */
export async function runChaos(options: RunOptions): Promise<RunReport> {
  const { directory, network, nodes, millis, seed, onEvent } = options;
  const random = new SeededRandom(seed);
  const smallDiskBytes = (192 + Math.ceil(millis / 60_000) * 64) * MiB;
  const target = targetOf(options);
  const flags = [
    ...FLAGS,
    // So small a cache evicts all the time.
    '--event-cache-size=64KiB',
    ...(options.peerTls === true ? await peerTlsFlags(options) : []),
    ...(target === null ? [] : ['--archive-to', target]),
  ];
  await using power = cutsPower(options) ? new PowerSupply(new SeededRandom(seed, 'power')) : null;
  const store =
    options.store ??
    new StoreUnderTest({ directory, network, nodes, smallDiskBytes, power, flags, diskCanHang: canCompile() });
  const removals = options.store === undefined ? new MemberRemovals(store.members) : null;
  const sideWork: SideWork | undefined =
    removals === null ? options.sideWork : (_, signal) => removals.run(seed, signal);
  const pauses = new Pauses();
  const recorder = new Recorder(join(directory, 'history.jsonl'));
  const connect = (): GraveyarClient => new GraveyarClient(store.addresses);
  const crowd = new ConsumerCrowd(GROUP, connect, new SeededRandom(seed, 'consumers'));
  let hasPassed = false;
  try {
    await store.start(START_MILLIS);
    onEvent('serving');
    await createGroups(connect());
    await createProjections(store.addresses);
    if (target !== null) await untilArchived(store, 1);
    const faults = await underLoad({ ...options, sideWork }, store, recorder, random, crowd, pauses);
    pauses.addHistory(recorder.lines, options.clients);
    const logs = await readFinalLogs(store.members, directory);
    const [log = []] = logs.values();
    const violations = judgeHistory(recorder.lines, logs).map(({ kind, message }) => `${kind}: ${message}`);
    if (options.lasting !== 'none') violations.push(...pauses.violations());
    violations.push(...(await judgeProjections(store.addresses, log)));
    if (removals !== null) violations.push(...(await removals.judgeReads()));
    const events = Map.groupBy(log, ({ stream }) => stream);
    const ends = Array.from(events, ([stream, { length }]) => ({ stream, events: length }));
    await crowd.finish(ends, RECOVERY_MILLIS);
    violations.push(...crowd.violations.map((text) => `consumer group: ${text}`));
    const lost = target === null ? [] : ((await untilArchived(store, (log.at(-1)?.position ?? 0) + 1))?.lost ?? []);
    const wasFull = faults.some(({ name, times }) => name === 'fullDisk' && times > 0);
    if (lost.length > 0 && !wasFull) violations.push(`archive: it has lost the moments ${JSON.stringify(lost)}`);
    for (const name of await store.stop()) violations.push(`${name} did not stop after SIGTERM`);
    violations.push(...store.members.flatMap((member) => member.violations()));
    if (removals !== null) violations.push(...removals.judgeFiles(), ...(await checkDirectories(store)));
    if (target !== null) violations.push(...(await judgeArchive(target, log)));
    const { lines } = recorder;
    hasPassed = violations.length === 0;
    return {
      faults,
      operations: lines.length,
      acknowledged: lines.filter(({ op, result }) => (op === 'append' || op === 'transaction') && result === 'ok')
        .length,
      unknown: lines.filter(({ ret }) => ret === undefined).length,
      events: log.length,
      consumed: crowd.counts,
      removals: removals?.counts,
      longestPauseMillis: Math.round(recorder.longestPause / 1000),
      pauses: pauses.longest(),
      violations,
    };
  } finally {
    crowd.close();
    // After a failure, a fault may still be under way, and must start no member.
    for (const member of store.members) member.heldBack = true;
    await Promise.all(store.members.map((member) => member.kill()));
    if (!hasPassed) store.keepDisks();
    store.unmount();
    await network.healAll();
    await recorder.close();
  }
}

/** Disks that can lose their power cost processor time, so a run has them only if it needs them. */
function cutsPower({ store, only, lasting }: RunOptions): boolean {
  const isWanted = lasting !== 'all' && powerFaults.some(({ name }) => isNamed(name, only));
  return store === undefined && isWanted && canCutPower();
}

function targetOf({ archive = false, directory }: RunOptions): string | null {
  return archive ? join(directory, 'archive') : null;
}

/** Creates one certificate for all members. */
async function peerTlsFlags({ directory, network }: RunOptions): Promise<string[]> {
  const hosts = new Set(network.hosts.map(({ address }) => address));
  const certs = join(directory, 'certs');
  const { code, stderr } = await runGraveyar(['certs', 'create', certs, '--member', `all=${[...hosts].join(',')}`]);
  if (code !== 0) throw new Error(stderr);
  const files = Object.entries({ certificate: 'tls.crt', key: 'tls.key', authority: 'ca.crt' });
  return files.flatMap(([flag, file]) => [`--peer-tls-${flag}`, join(certs, 'all', file)]);
}

/** Runs everything between the first operation and the last. */
async function underLoad(
  options: RunOptions,
  store: StoreUnderTest,
  recorder: Recorder,
  random: SeededRandom,
  crowd: ConsumerCrowd,
  pauses: Pauses,
): Promise<FaultReport[]> {
  const ended = new AbortController();
  setMaxListeners(0, ended.signal);
  const { addresses } = store;
  const workload = new Workload(new SeededRandom(options.seed, 'workload'), BUSY_STREAMS);
  const rest = new SeededRandom(options.seed, 'rest');
  const subscribers = [
    new SdkSubscriber('all events', addresses, null, recorder),
    new SdkSubscriber('events of busy-0', [...addresses].reverse(), 'busy-0', recorder),
  ];
  const restMillis = (): number => rest.fraction() * (options.restMillisMax ?? 60);
  const plain = runSdkClients({
    count: options.clients,
    recorder,
    workload,
    addresses,
    restMillis,
    signal: ended.signal,
    usesFields: true,
  });
  const lone = new LoneClients(pauses);
  const survivesLoss = options.nodes >= 3;
  const clients = Promise.all([
    plain,
    survivesLoss ? runSteadyClients(addresses, pauses, ended.signal) : null,
    lone.run(nth(addresses, 0), ended.signal),
    switchIndex(addresses, new SeededRandom(options.seed, 'index'), ended.signal),
    options.sideWork?.(addresses, ended.signal),
    options.verify === true ? runVerifier(options, addresses, ended.signal) : null,
    watchMembers(store.members, ended.signal),
  ]);
  const consuming = consume(crowd, ended.signal);
  // It is awaited at the end. Until then, a rejection must not count as unhandled.
  consuming.catch(() => undefined);
  try {
    // A client or member that fails ends the run at once.
    const target = targetOf(options);
    const more = target === null ? [] : [loseTarget(target)];
    const nemesis = untilInUse(recorder, crowd)
      .then(() => loseFirstMember(store, lone))
      .then(() => runNemesis({ ...options, store, random, more, pauses: survivesLoss ? pauses : null }));
    const faults = await Promise.race([nemesis, clients.then(() => Promise.reject(new Error('the clients stopped')))]);
    await store.heal();
    await store.waitUntilServing(RECOVERY_MILLIS);
    await Promise.race([lone.progress(RECOVERY_MILLIS), clients]);
    pauses.setHealthy(false);
    ended.abort();
    const stopMillis = options.sideWork === undefined ? RECOVERY_MILLIS : SIDE_WORK_MILLIS;
    await within(stopMillis, 'the clients to stop', Promise.all([clients, consuming]));
    await untilProjected(addresses);
    await catchUp(store, subscribers);
    return faults;
  } finally {
    ended.abort();
    await Promise.all(subscribers.map((subscriber) => subscriber.stop()));
  }
}

/** Otherwise faults could fill all of a short run, which would then have nothing to lose. */
async function untilInUse({ lines }: Recorder, crowd: ConsumerCrowd): Promise<void> {
  const isAppended = (): boolean => lines.some(({ op, result }) => op === 'append' && result === 'ok');
  await eventually('an append and a delivery', () => crowd.counts.deliveries > 0 && isAppended(), START_MILLIS);
}

/** Other faults end by themselves, so they would hide that a client waits for its one address. */
async function loseFirstMember(store: StoreUnderTest, lone: LoneClients): Promise<void> {
  if (store.members.length === 1) return;
  await store.waitUntilAllServe(RECOVERY_MILLIS);
  await lone.progress(START_MILLIS);
  const first = nth(store.members, 0);
  await first.kill();
  await lone.progress(RECOVERY_MILLIS);
  first.start();
  await store.waitUntilAllServe(RECOVERY_MILLIS);
}

async function createGroups(client: GraveyarClient): Promise<void> {
  await client.groups.create(GROUP, { settings: CROWD_SETTINGS });
  await client.groups.create(LONE_GROUP, { stream: LONE_STREAM, settings: CROWD_SETTINGS });
  client.close();
}

/** Creates and drops the index that conditions on a field use, until the signal is aborted. */
async function switchIndex(addresses: readonly string[], random: SeededRandom, signal: AbortSignal): Promise<void> {
  using client = new GraveyarClient(addresses, { deadlineMillis: 5_000 });
  while (!signal.aborted) {
    const { indexes } = client;
    await (random.chance(0.7) ? indexes.create(LABELS, { metadata: LABELS }) : indexes.drop(LABELS)).catch(
      (error: unknown) => {
        if (!isUnknown(error)) throw error;
      },
    );
    await pause(random.between(500, 5_000), signal);
  }
}

/** Lets consumers come, leave and die until the signal is aborted. */
async function consume(crowd: ConsumerCrowd, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) await crowd.disturb();
}

/** Waits until the subscriptions have reached the end of the store. */
async function catchUp(store: StoreUnderTest, subscribers: readonly SdkSubscriber[]): Promise<void> {
  const ends = await store.ends(['busy-0']);
  for (const [index, subscriber] of subscribers.entries()) await subscriber.reach(ends[index] ?? 0, RECOVERY_MILLIS);
}

/** Runs `graveyar check` on every data directory. */
async function checkDirectories(store: StoreUnderTest): Promise<string[]> {
  const found: string[] = [];
  for (const { name, options } of store.members) {
    const { code, signal, stdout, stderr } = await runGraveyar(['check', options.dataDirectory, '--json'], {
      timeoutMillis: 120_000,
    });
    if (code !== 0)
      found.push(`graveyar check of ${name} ended with ${String(code ?? signal)}: ${stdout.trim()} ${stderr.trim()}`);
  }
  return found;
}
