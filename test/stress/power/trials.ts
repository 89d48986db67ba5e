/**
 * A trial takes a new store through rounds of power losses, and checks it after each. It ends with
 * a power loss of the idle store, an offline check, and for a busy store a restore of its archive.
 */
import { join } from 'node:path';
import { nth } from '../../support/nth.ts';
import type { FileSystem } from '../../support/power/file-systems.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { checkEvents } from './check-events.ts';
import { checkDecodedArchive, checkDecodedFiles, mustSucceed } from './check-files.ts';
import { noCounts } from './counts.ts';
import type { Counts } from './counts.ts';
import { checkJobs, createJobs } from './jobs.ts';
import { Load } from './load.ts';
import { connect } from './member.ts';
import { loseAll, loseAllUnsynced, loseDuringFlush, loseOneWithPause, recover } from './rounds.ts';
import type { Round, Scene } from './rounds.ts';
import { Store } from './store.ts';
import type { StoreShape } from './store.ts';
import { owed } from './violation.ts';

/** A small log is cut often, which flushes RocksDB. A large one lets the write buffer fill. */
const LOG_SIZES = ['1MiB', '1MiB', '3MiB', '64MiB'];

export const TRIALS = {
  control: { members: 1, logSizes: ['64MiB'], isControl: true, round: loseAllUnsynced },
  single: { members: 1, logSizes: LOG_SIZES, round: loseAll },
  flushing: { members: 1, logSizes: ['6MiB'], round: loseDuringFlush },
  cluster: { members: 3, logSizes: LOG_SIZES, round: loseAll },
  paused: { members: 3, logSizes: LOG_SIZES, round: loseOneWithPause },
  'busy-single': { members: 1, logSizes: LOG_SIZES, isBusy: true, round: loseAll },
  'busy-cluster': { members: 3, logSizes: LOG_SIZES, isBusy: true, round: loseAll },
} satisfies Record<string, StoreShape & { round: Round }>;

export type TrialName = keyof typeof TRIALS;

export interface TrialOptions {
  readonly name: TrialName;
  readonly rounds: number;
  /** Decides the operations, the settings and the surviving sectors, but not the timing. */
  readonly seed: number;
  readonly fileSystem: FileSystem;
  /** The trial adds to these counts, even if it fails. */
  readonly counts?: Counts;
  /** A directory for the files and logs of a trial that fails. */
  readonly evidence?: string | undefined;
  /** Is called after each round's checks. The first round is 1. */
  readonly onRound?: (round: number) => void;
}

/** What a trial says when acknowledged events are lost. The control must end with this. */
export const LOST_EVENTS = /has lost \d+ events|position \d+ had/;

/** Runs a trial. Rejects with the first violation, or with another error if the test has failed. */
export async function runTrial(options: TrialOptions): Promise<Counts> {
  const { name, rounds, seed, fileSystem, counts = noCounts(), evidence, onRound } = options;
  const trial: StoreShape & { round: Round } = TRIALS[name];
  const { isBusy = false } = trial;
  const random = new SeededRandom(seed, name);
  await using store = new Store(trial, fileSystem, random.fork('store'), counts);
  await using load = new Load(isBusy, random.fork('load'), counts);
  const scene: Scene = { store, load, counts, random, isBusy, knowledge: load.knowledge };
  try {
    await store.create();
    if (isBusy) await createJobs(store.members);
    for (let round = 0; round < rounds; round++) {
      await trial.round(scene, round);
      await checkStore(scene);
      onRound?.(round + 1);
    }
    if (isBusy) await finishBackgroundWork(scene);
    await store.mains.cutPower(store.disks);
    await recover(scene);
    await Promise.all(store.members.map(({ directory }) => mustSucceed('check', directory)));
    if (isBusy) await checkArchive(scene);
    return counts;
  } catch (error) {
    if (evidence !== undefined) await store.saveEvidence(evidence);
    throw error;
  }
}

async function checkStore(scene: Scene): Promise<void> {
  const { store, isBusy, knowledge } = scene;
  if (isBusy) await checkJobs(nth(store.members, 0), store.members, scene);
  for (const member of store.members.slice(isBusy ? 1 : 0)) await checkEvents(member, scene);
  for (const { directory } of isBusy ? store.members : []) checkDecodedFiles(directory, knowledge);
}

/** Erasures and the archive must catch up by themselves, however often they were interrupted. */
async function finishBackgroundWork({ store, load, knowledge }: Scene): Promise<void> {
  using client = connect(store.members);
  const late = AbortSignal.timeout(120_000);
  for (const fate of knowledge.doomed.values()) await load.writes.finishErasure(client, fate, late);
  for (const { directory } of store.members) checkDecodedFiles(directory, knowledge);
  // The archive's newest checkpoint is an event too, but is not archived by itself.
  const own = [...knowledge.events.values()].filter(({ streamId }) => !streamId.startsWith('$'));
  const last = own.reduce((most, { position }) => Math.max(most, position), -1);
  await owed('the archiving of all events', async () => {
    knowledge.archivedEvents = (await client.cluster.status()).archive?.archivedEvents ?? 0;
    return knowledge.archivedEvents > last;
  });
}

async function checkArchive(scene: Scene): Promise<void> {
  const restored = await scene.store.addServer('restored');
  checkDecodedArchive(scene.store, join(restored.disk.path, 'archive'), scene.knowledge);
  await mustSucceed('backup', 'restore', '--from', scene.store.archive, '--into', restored.directory);
  restored.start();
  await restored.ready();
  await checkJobs(restored, [restored], scene);
}
