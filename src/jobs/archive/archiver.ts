/**
 * Archives the store continuously while this member leads.
 */
import type { ArchiveCheckpoint, ArchiveSettings } from '../../domain/removal/archive-checkpoint.ts';
import { isStoreError, notServing } from '../../domain/errors.ts';
import { ancestorsOf } from '../../domain/store-identity.ts';
import { defined } from '../../lib/assert.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { FailureLog } from '../../runtime/telemetry/keep-trying.ts';
import { onAbort } from '../../lib/flow/abort.ts';
import { readArchiveCheckpoint } from '../../storage/reclaim/read-archive-checkpoint.ts';
import { FILE_BYTES } from '../../backup/append-records.ts';
import type { Archive } from '../../backup/archive.ts';
import { ArchiveDamage } from '../../backup/backup-error.ts';
import { folderOf } from '../../backup/format/names.ts';
import { openOrCreateArchive, recordFilesIn } from '../../backup/open-archive.ts';
import type { BackupTarget } from '../../backup/targets/target.ts';
import { LeaderJob } from '../leader-job.ts';
import type { Leadership } from '../leader-job.ts';
import { ArchiverInstance } from './archiver-instance.ts';
import type { InstanceParts } from './archiver-instance.ts';

export interface ArchiverParts extends Omit<InstanceParts, 'open' | 'recordFailures' | 'fileBytes'> {
  readonly leadership: Leadership;
  /**
   * Each attempt calls `openTarget` and `readKey` again, so a repaired key file needs no restart.
   */
  readonly openTarget: (signal: AbortSignal) => Promise<BackupTarget>;
  readonly readKey: () => Promise<Uint8Array | null>;
}

/** Files that are being written or merged at once, and their compressed copies. */
const FILES_IN_MEMORY = 8;

/** Starts the job. Stop it before leadership is transferred: it then archives what is left. */
export function startArchiver(parts: ArchiverParts): Pick<LeaderJob<ArchiverInstance>, 'stop' | 'current'> {
  const { store, leadership, clock, logger, own, memoryBytes } = parts;
  const fileBytes = Math.min(FILE_BYTES, Math.floor(memoryBytes / FILES_IN_MEMORY));
  const recordFailures = new FailureLog('record the progress of the archive', parts);
  const instanceParts: InstanceParts = {
    ...parts,
    fileBytes,
    recordFailures,
    open: (...how) => openArchiveOf(parts, ...how),
  };
  const start = async (signal: AbortSignal): Promise<ArchiverInstance> => {
    await store.awaitLinearizable(signal);
    const { lineage } = defined(store.identity, 'the identity of a leader');
    const stored = await readArchiveCheckpoint(store, lineage);
    signal.throwIfAborted();
    const { checkpoint: last } = stored;
    if (last?.isOn !== true || last.target !== own.target || last.keepMillis !== own.keepMillis) {
      if (last?.isOn === true) logger.warn('the settings of the archive change', { from: settingsOf(last), to: own });
      else logger.info('archiving is switched on', { ...own });
    }
    const instance = new ArchiverInstance(
      instanceParts,
      stored,
      firstCheckpoint(last, own, lineage, clock.nowMicros()),
      signal,
    );
    instance.recording.catch((error: unknown) => {
      const isExpected = signal.aborted || (isStoreError(error) && error.is('NOT_LEADER'));
      if (!isExpected) recordFailures.failed(error);
      job.discard(signal, notServing(errorMessage(error)));
    });
    return instance;
  };
  const job: LeaderJob<ArchiverInstance> = new LeaderJob({
    name: 'the archiver',
    start,
    starts: 'at-once',
    leadership,
    clock,
    logger,
  });
  return job;
}

function settingsOf({ target, keepMillis }: ArchiveSettings): ArchiveSettings {
  return { target, keepMillis };
}

/** Returns the checkpoint that a new leader publishes before it has opened the target. */
function firstCheckpoint(
  last: ArchiveCheckpoint | null,
  own: ArchiveSettings,
  lineage: string,
  now: number,
): ArchiveCheckpoint {
  const nothing = { archived: 0, erasedBelow: 0, restorable: null, lost: [], error: null, caveat: null };
  if (last?.target !== own.target) return { ...nothing, ...own, lineage, isOn: true, prunedAt: now };
  // A shorter window may be a mistake on this member. Others report it before anything is pruned.
  return { ...last, ...own, isOn: true, prunedAt: last.keepMillis === own.keepMillis ? last.prunedAt : now };
}

async function openArchiveOf(parts: ArchiverParts, mayCreate: boolean, signal: AbortSignal): Promise<Archive> {
  const { pipeline, readKey, openTarget } = parts;
  const identity = defined(pipeline.identity, 'the identity of a leader');
  const ancestors = ancestorsOf(await pipeline.forks(signal));
  const key = await readKey();
  const target = await openTarget(signal);
  onAbort(signal, () => target.close());
  if (!mayCreate && (await isMissing(target, folderOf(identity.lineage)))) {
    // Without the key, the command would write every event unencrypted.
    const command = `graveyar backup create${key === null ? '' : ' --key-file KEY'}`;
    throw new ArchiveDamage(
      `the archive of this store is missing in ${target.url}: make it available to every member; if it is gone for good, begin a new one there with "${command}"`,
    );
  }
  return openOrCreateArchive(target, { ...identity, ancestors }, key);
}

/**
 * Returns whether the archive has lost its manifest and its first file of records. Later files do
 * not count, because a leader keeps writing for a moment after a bucket was emptied.
 */
async function isMissing(target: BackupTarget, folder: string): Promise<boolean> {
  if ((await target.list(folder)).files.length > 0) return false;
  return !(await recordFilesIn(target, folder)).some(({ from }) => from === 0);
}
