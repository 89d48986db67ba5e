/**
 * Members in memory that archive into a real directory, whose faults the test chooses. Their timers
 * run twenty times as fast, and they reclaim all the time.
 */
import { rename } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Beginning } from '../../../src/cluster/member-options.ts';
import type { ArchiveSettings } from '../../../src/domain/removal/archive-checkpoint.ts';
import { ArchiveWatch } from '../../../src/jobs/archive/archive-watch.ts';
import { startArchiver } from '../../../src/jobs/archive/archiver.ts';
import { defined } from '../../../src/lib/assert.ts';
import { delay, systemClock } from '../../../src/lib/clock.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import { unlessAborted } from '../../../src/lib/flow/deadline.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { ComposedPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { ArchiveStatus } from '../../../src/storage/ports/backups.ts';
import type { ReplicatedNode } from '../../../src/storage/ports/replicated-node.ts';
import { recordsIn } from '../../../src/storage/record/removed-records.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import type { Logger } from '../../../src/runtime/telemetry/logger.ts';
import type { Archive } from '../../../src/backup/archive.ts';
import { BackupError } from '../../../src/backup/backup-error.ts';
import { parseRecordFile } from '../../../src/backup/format/names.ts';
import { openArchive } from '../../../src/backup/open-archive.ts';
import { storedItems } from '../../../src/backup/read-archive.ts';
import { openTarget } from '../../../src/backup/targets/open-target.ts';
import type { BackupTarget } from '../../../src/backup/targets/target.ts';
import { MemoryCluster } from '../cluster/memory-cluster.ts';
import { eventually } from '../eventually.ts';
import { appendOfStep } from '../store/life-steps.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import type { TemporaryDirectory } from '../temporary-directory.ts';

const SIGNAL = new AbortController().signal;
const SPEED = 20;

/** The clock of the jobs. Only its timers and its monotonic time are fast. */
export const fastClock: Clock = {
  nowMicros: () => systemClock.nowMicros(),
  monotonicMillis: () => SPEED * systemClock.monotonicMillis(),
  setTimer: (millis, callback) => systemClock.setTimer(millis / SPEED, callback),
};

/** The settings of one member. */
export interface Archiving extends Partial<ArchiveSettings> {
  readonly key?: Uint8Array;
}

/** The jobs of one member. */
export interface ArchivingMember {
  readonly pipeline: ComposedPipeline;
  readonly watch: ArchiveWatch;
  readonly stop: () => Promise<void>;
}

export class ArchivedCluster {
  /** The messages that any member has logged as a warning or an error. */
  readonly complaints: string[] = [];
  readonly logger: Logger = {
    ...silentLogger,
    warn: (message) => void this.complaints.push(message),
    error: (message, fields) => void this.complaints.push(`${message} ${JSON.stringify(fields)}`),
  };
  readonly cluster = new MemoryCluster(
    {
      // No stall of a busy machine changes the leader, and a member that was away needs a snapshot.
      ...{ electionTicks: 100, trimBytes: 1, keepEntries: 0, keepBytes: 0 },
      reclaim: { bytesPerSecond: 2 ** 40, checkMillis: 10, everythingMillis: 10 },
    },
    this.logger,
  );
  readonly target: string;
  /** `refuses`: every write fails. `hangs`: writes wait until the fault is over. */
  fault: 'refuses' | 'hangs' | 'hangs-on-maintenance' | null = null;
  /** Whether an idle leader keeps replacing the end mark, as in a server. That disturbs faults. */
  notesQuietTime = false;
  /** What the target says about old versions. */
  oldVersions: string | null = null;
  /** Attempts to write to the target. */
  writes = 0;
  readonly #directory: TemporaryDirectory;
  readonly #members = new Map<string, ArchivingMember>();
  /** A member that stops does not wait for its target, so these may still create files. */
  readonly #creations: Promise<void>[] = [];
  #changes = 1_000_000;
  /** Added to the monotonic time of the archivers, so that their periodic work is due. */
  skippedMillis = 0;

  private constructor(directory: TemporaryDirectory) {
    this.#directory = directory;
    this.target = join(directory.path, 'archive');
  }

  /** Runs `work` on members with these names, which all archive, and stops them. */
  static async run(names: readonly string[], work: (scene: ArchivedCluster) => Promise<void>): Promise<void> {
    const scene = new ArchivedCluster(await temporaryDirectory());
    try {
      await Promise.all(names.map((name) => scene.open(name, {}, scene.cluster.initial(names))));
      await work(scene);
    } finally {
      await Promise.all([...scene.#members.values()].map((member) => member.stop()));
      await scene.cluster.stop();
      await Promise.allSettled(scene.#creations);
      await scene.#directory.remove();
    }
  }

  /** Opens a member. `own` null: it has no target. */
  async open(name: string, own: Archiving | null = {}, beginning?: Beginning): Promise<void> {
    this.cluster.ownSettings.set(name, { archiveTarget: own === null ? null : (own.target ?? this.target) });
    this.attach(name, (await this.cluster.open(name, beginning)).node, own);
  }

  /** Runs the jobs on a node. */
  attach(name: string, node: ReplicatedNode, archiving: Archiving | null = {}): ArchivingMember {
    const { target = this.target, keepMillis = null, key = null } = archiving ?? {};
    const own = { target, keepMillis };
    const pipeline = createPipeline(node.store);
    const settle = pipeline.appends.settle.bind(pipeline.appends);
    pipeline.appends.settle = (last) => (this.notesQuietTime ? settle(last) : Promise.resolve(0));
    const parts = { store: node.store, pipeline, leadership: node.admin, clock: fastClock, logger: this.logger };
    const watch = new ArchiveWatch({ ...parts, own: archiving && own, overrun: () => node.overrun ?? null });
    const archiver =
      archiving &&
      startArchiver({
        ...{ ...parts, own, memoryBytes: 8 * MiB, readKey: () => Promise.resolve(key) },
        clock: { ...fastClock, monotonicMillis: () => fastClock.monotonicMillis() + this.skippedMillis },
        onCurrent: (time) => watch.noteCurrent(time),
        openTarget: (signal) => this.#openFaulty(target, signal),
      });
    const stop = async (): Promise<void> => {
      this.#members.delete(name);
      watch.stop();
      await archiver?.stop();
      await pipeline.stop();
    };
    const member = { pipeline, watch, stop };
    this.#members.set(name, member);
    return member;
  }

  /** Stops a member without a crash. */
  async close(name: string): Promise<void> {
    await this.member(name).stop();
    await this.cluster.member(name).node.close();
    this.cluster.members.delete(name);
  }

  member(name: string): ArchivingMember {
    return defined(this.#members.get(name), `the member ${name}`);
  }

  /** Waits until the member's status meets the condition. */
  async status(
    name: string,
    what: string,
    condition: (status: ArchiveStatus) => boolean,
    millis?: number,
  ): Promise<ArchiveStatus> {
    const { watch } = this.member(name);
    let status = null as ArchiveStatus | null;
    await eventually(what, () => (status = watch.status()) !== null && condition(status), millis).catch(
      (error: unknown) => {
        throw new Error(`${String(error)}: ${JSON.stringify(status)}`);
      },
    );
    return defined(status, 'a status');
  }

  /** Waits until the archive has the event at this position, and nothing is wrong. */
  archived(name: string, position: number): Promise<ArchiveStatus> {
    return this.status(name, `position ${position} in the archive`, ({ archivedEvents, error, restorable }) => {
      return archivedEvents > position && error === null && restorable !== null;
    });
  }

  /** Appends the event `id` to a stream. Resolves with its position. */
  async append(id: number, stream: string): Promise<number> {
    return (await this.cluster.append(id, stream)).firstPosition;
  }

  /** Deletes a stream, or erases its events. Resolves with the position of that change. */
  async remove(kind: 'soft' | 'erase', name: string): Promise<number> {
    const leader = await this.cluster.leader();
    const step = { kind, name, expected: 'any', from: 0, count: null } as const;
    const append = appendOfStep(step, [(this.#changes += 1)]);
    const [result] = await this.member(leader.name).pipeline.append(append, SIGNAL);
    return defined(result, 'a result').firstPosition;
  }

  /** Waits until the member has the position, and has looked through its store since. */
  async reclaimed(name: string, position: number): Promise<void> {
    const { store } = this.cluster.member(name).node;
    await store.waitForApplied(position + 1, SIGNAL);
    const passes = async (): Promise<number> => (await store.gauges()).get('reclaim_passes_total') ?? 0;
    const before = await passes();
    await eventually('three passes of reclaiming', async () => (await passes()) >= before + 3);
  }

  /** The data of a stream's events that a member still stores, removed or not. */
  async stored(name: string, stream: string): Promise<string[]> {
    return dataIn(this.cluster.member(name).node.store.records(0), stream);
  }

  /** The same of the archive's files, without what a reader of them would leave out. */
  async inArchive(stream: string): Promise<string[]> {
    const archive = await this.archive();
    return dataIn(storedItems(archive, 0, archive.end), stream);
  }

  async archive(): Promise<Archive> {
    return openArchive(await openTarget(this.target, TARGET_OPTIONS), { lineage: null, key: null });
  }

  /** Takes the directory away, as an unmount does. Resolves with a function that brings it back. */
  async unmount(): Promise<() => Promise<void>> {
    await rename(this.target, `${this.target}-away`);
    return () => rename(`${this.target}-away`, this.target);
  }

  async #openFaulty(url: string, signal: AbortSignal): Promise<BackupTarget> {
    const target = await openTarget(url, { ...TARGET_OPTIONS, signal });
    const neverAborted = await openTarget(url, TARGET_OPTIONS);
    const create = (work: () => Promise<void>): Promise<void> =>
      unlessAborted(signal, () => {
        const creation = work();
        this.#creations.push(creation);
        return creation;
      });
    return {
      ...target,
      prepare: (folder) => create(() => neverAborted.prepare(folder)),
      oldVersions: () => Promise.resolve(this.oldVersions),
      write: async (path, bytes) => {
        this.writes += 1;
        const isMaintenance = (parseRecordFile({ name: basename(path), bytes: 0 })?.generation ?? 0) > 0;
        while (this.fault === 'hangs' || (isMaintenance && this.fault === 'hangs-on-maintenance'))
          await delay(systemClock, 5, target.signal);
        if (this.fault === 'refuses') throw new BackupError('UNAVAILABLE', `request ${this.writes} was refused`);
        await create(() => neverAborted.write(path, bytes));
      },
    };
  }
}

const TARGET_OPTIONS = { clock: systemClock, signal: SIGNAL, environment: {} };

async function dataIn(chunks: ReturnType<ReplicatedNode['store']['records']>, stream: string): Promise<string[]> {
  const found: string[] = [];
  for await (const items of chunks) {
    for (const record of recordsIn(items).filter(({ streamId }) => streamId === stream)) {
      for (let i = 0; i < record.count; i += 1) found.push(Buffer.from(record.event(i).data).toString());
    }
  }
  return found;
}
