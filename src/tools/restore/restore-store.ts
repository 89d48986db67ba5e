/**
 * Restores a moment of an archive into a target of a copy.
 *
 * The target gets the records below the moment, then its fork, then the erasures and restrictions
 * that came later. Invariants: the target is completed only after all of these. A restore may be
 * interrupted at any time. The next attempt adds the missing records, and repeats the later
 * changes, which are idempotent.
 */
import { randomUUID } from 'node:crypto';
import { forksIn, LINEAGE_STREAM } from '../../domain/store-identity.ts';
import type { ForkPoint, StoreIdentity } from '../../domain/store-identity.ts';
import { recordsIn } from '../../storage/record/removed-records.ts';
import type { StoredRecord } from '../../storage/record/record.ts';
import type { Archive } from '../../backup/archive.ts';
import { MixedHistories } from '../../backup/backup-error.ts';
import { resolveRestorePoint } from '../../backup/restore-points.ts';
import { assertOneHistory } from '../../backup/overlaps.ts';
import { readArchive, recordsOfStreams } from '../../backup/read-archive.ts';
import { addMissing } from '../copy/add-missing.ts';
import type { AddOptions } from '../copy/add-missing.ts';
import { CopyRefused } from '../copy/ports.ts';
import type { CopyPurpose, CopyTarget } from '../copy/ports.ts';
import { appendFork, forkedAt } from '../own-events.ts';
import { keepAcls } from './later-acls.ts';
import { keepErasures, keepRestrictions } from './later-changes.ts';
import type { Restriction } from './restrictions.ts';

/**
 * Selects the events up to a time in microseconds, or below a position. Null selects the newest
 * moment.
 */
export type WantedRestorePoint = Parameters<typeof resolveRestorePoint>[1];

export interface RestoreOptions extends AddOptions, Pick<CopyPurpose, 'member'> {
  /** Gets the progress of a pass. A pass that only reads has a name, such as `verified`. */
  readonly onProgress: (done: number, total: number, pass?: 'verified' | 'searched') => void;
  readonly moment: WantedRestorePoint;
  /** The default is the archive's cluster id. The lineage is new in any case. */
  readonly clusterId?: string | undefined;
  /** Whether streams get the ACLs of the moment, even if later ACLs have closed them. */
  readonly oldAcls?: boolean | undefined;
  /** Whether a salvage keeps the revisions of the events that follow lost ones. */
  readonly keepRevisions?: boolean | undefined;
}

/** The result of a restore. `--json` prints these names. */
export interface RestoreReport extends StoreIdentity {
  readonly parent: StoreIdentity;
  /** The store has the parent's events below this position. */
  readonly position: number;
  /** When the last of those events was created, in microseconds since the epoch. */
  readonly time: number;
  /** How many of these events this attempt has added. */
  readonly restored: number;
  /** How many later events the archive has. */
  readonly leftOut: number;
  /** How many later erasures concern restored events. */
  readonly erasures: number;
  readonly restrictions: readonly Restriction[];
  /** The users with the role of administrators. Null means that the store never had users. */
  readonly administrators: readonly string[] | null;
  /** Whether the archive records that. No release up to 0.8.0 has recorded it. */
  readonly needsAuthentication: boolean;
  readonly warnings: readonly string[];
  /**
   * This is set only after a salvage that found positions lost. `time` is then that of its last
   * event.
   */
  readonly salvage?: Salvage;
}

/** What a salvage has saved, and what it could not. */
export interface Salvage {
  /** How many events follow the fork, with new numbers. */
  readonly events: number;
  /** The archive's positions from <= position < to, and the times of the events around them. */
  readonly lost: readonly { from: number; to: number; after: number | null; before: number | null }[];
  /** The streams that go on after a lost event. */
  readonly incompleteStreams: readonly string[];
}

/**
 * Begins or continues a restore. Rejects with BackupError, CopyRefused, errors of the engines, and
 * the signal's reason. The target is not opened for a moment that the archive cannot reproduce.
 */
export async function restoreStore(
  archive: Archive,
  openTarget: (purpose: CopyPurpose) => Promise<CopyTarget>,
  options: RestoreOptions,
): Promise<RestoreReport> {
  const parent = { clusterId: archive.manifest.clusterId, lineage: archive.manifest.lineage };
  const { signal, member, clusterId = parent.clusterId, oldAcls = false } = options;
  let moment = await resolveRestorePoint(archive, options.moment);
  await archive.retrying(() => assertOneHistory(archive, moment.position));
  const replica = `the backup of lineage ${parent.lineage}, as cluster ${clusterId}`;
  const target = await openTarget({ replica, kept: { clusterId, lineage: randomUUID() }, member });
  try {
    const forked = await forkedAt(target.state, parent);
    const resumedAt = forked ?? target.state.appliedEnd;
    // The archive may have grown since an earlier attempt chose its newest moment.
    if (forked !== null && options.moment === null) moment = await resolveRestorePoint(archive, { position: forked });
    const { position } = moment;
    if (position < resumedAt || (forked !== null && position > forked)) {
      throw new CopyRefused(
        `the target has an interrupted restore with ${resumedAt} events, which cannot be continued as a restore of ${position} events: repeat the earlier command, or use a new directory or keyspace`,
      );
    }
    if (forked === null) {
      await addRecords(archive, position, target, options);
      await appendFork(target, parent, position, await forksBehind(archive, position));
    }
    const erasures = await keepErasures(ownRecords(archive, position), target, signal);
    const { directory, ...access } = await keepRestrictions(ownRecords(archive, 0), position, target);
    const onProgress = (done: number, total: number): void => options.onProgress(done, total, 'searched');
    const acls = await keepAcls(archive, target, { position, directory, oldAcls, signal, onProgress });
    await target.flush();
    signal.throwIfAborted();
    await target.complete();
    const counts = { restored: position - resumedAt, leftOut: archive.end - position, erasures };
    const restrictions = [...access.restrictions, ...acls.restrictions];
    const warnings = [...warningsOf(archive), ...acls.warnings];
    return { ...target.identity, parent, ...moment, ...counts, ...access, restrictions, warnings };
  } finally {
    await target.close();
  }
}

/**
 * Skips the files that the target has. The target tells less about a second history than they do,
 * so an attempt that finds one leaves a note, and the later attempts check all files.
 */
async function addRecords(archive: Archive, end: number, target: CopyTarget, options: AddOptions): Promise<void> {
  try {
    await addMissing(readArchive(archive, end, target.verified === 0 ? target.state : undefined), target, options);
  } catch (error) {
    if (error instanceof MixedHistories) await target.noteVerified();
    throw error;
  }
}

/** Reads what the store itself wrote to some streams, from a position on, in all files. */
export function ownRecords(archive: Archive, from: number) {
  return async function* (streamIds: readonly string[]): AsyncGenerator<readonly StoredRecord[]> {
    for await (const items of recordsOfStreams(archive, streamIds, from, Infinity)) {
      yield recordsIn(items).filter(({ isSystem }) => isSystem);
    }
  };
}

/** Returns the forks of the parent whose events are cut off. Its ancestors are ours too. */
async function forksBehind(archive: Archive, position: number): Promise<readonly ForkPoint[]> {
  return forksIn(ownRecords(archive, position)([LINEAGE_STREAM]));
}

function warningsOf({ end, reach }: Archive): readonly string[] {
  if (end >= reach) return [];
  return [
    `the archive lacks the file with position ${end}, so the erasures, revocations and ACL changes in that file are not applied: repeat them; --salvage also restores the later events`,
  ];
}
