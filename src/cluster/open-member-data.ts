/**
 * Opens the state and the log of a member. When they are damaged, and other members have the data,
 * the member gets empty ones in memory and a reason for quarantine: its process stays up, reports
 * the damage, and can be repaired. The files on disk are left as they are. The same holds when the
 * disk has no space to open them.
 *
 * Invariant: a member without its log never votes and acknowledges nothing.
 */
import { StoreError } from '../domain/errors.ts';
import type { Clock } from '../lib/clock.ts';
import type { MemberInfo } from '../storage/ports/cluster-admin.ts';
import type { QuarantineReason } from '../storage/ports/member-health.ts';
import { findingOf, isDamage } from '../storage/record/corruption.ts';
import { BUNDLE_DIRECTORY } from '../storage/files/directory/create-directory.ts';
import { textFile } from '../storage/files/directory/text-file.ts';
import { EventState } from '../storage/state/event-state.ts';
import type { KeyValue } from '../storage/key-value/key-value.ts';
import { MemoryKeyValue } from '../storage/key-value/memory-key-value.ts';
import { MemoryFileSystem } from '../storage/files/memory-file-system.ts';
import type { RaftLogStore } from '../storage/log/raft-log/raft-log-store.ts';
import { FailureLog } from '../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';
import { PeerRecords } from './rollback-detection/peer-records.ts';
import type { Configuration } from './membership/configuration.ts';
import { encodeConfiguration } from './membership/configuration.ts';
import { CONFIGURATION_FILE, ConfigurationCopy } from './membership/configuration-copy.ts';
import { decodeReason } from './quarantine.ts';
import { recoverLog } from './recover-log.ts';
import type { LogLocations } from './recover-log.ts';

/** Where the data of a member is stored. */
export interface DataLocations extends LogLocations {
  readonly memberId: number;
  /** Directory for small files of the member. */
  readonly path: string;
  /** See `Identity.damage`. */
  readonly damage: string | null;
  readonly openState: () => Promise<KeyValue>;
  /** If set, the disk has no space for a start, and this is the copy of the configuration. */
  readonly withoutSpace?: Configuration | null;
}

export interface MemberData {
  readonly state: EventState;
  readonly log: RaftLogStore;
  readonly records: PeerRecords;
  readonly copy: ConfigurationCopy;
  /** Why the member begins in quarantine. Null: it does not. */
  readonly quarantine: QuarantineReason | null;
}

export interface OpenDataOptions {
  readonly self: MemberInfo;
  readonly clock: Clock;
  readonly logger: Logger;
  /** See `OpenReplicatedStoreOptions` for these two. */
  readonly idFilterBytes: number | undefined;
  readonly bundleMemoryBytes: number;
  /** There is a way to reach other members. */
  readonly hasTransport: boolean;
  /** See `OpenReplicatedStoreOptions`. */
  readonly fatalError: StoreError | null;
}

const SEGMENT_BYTES = 64 * 1024;
export const PEERS_FILE = 'peers.json';
const NO_SPACE: QuarantineReason = { kind: 'disk-full', finding: 'it waits for free disk space before it starts' };

/**
 * Opens the data, or the substitute for damaged data. Rejects with the error of the damage when
 * there are no other members to copy the data from.
 */
export async function openMemberData(places: DataLocations, options: OpenDataOptions): Promise<MemberData> {
  const { damage, withoutSpace } = places;
  if (withoutSpace) return openSubstitute(places, withoutSpace, options, NO_SPACE);
  const known = damage === null ? null : decodeReason(damage);
  try {
    if (options.fatalError !== null) throw options.fatalError;
    return { ...(await openAt(places, options)), quarantine: known };
  } catch (error) {
    if (!isDamage(error)) throw error;
    const configuration = options.hasTransport ? await sharedConfiguration(places) : null;
    if (configuration === null) throw beyondRepair(places, error, options.hasTransport);
    return openSubstitute(places, configuration, options, { kind: 'unreadable', finding: findingOf(error) });
  }
}

/** Returns the copy of the configuration if it has other voters, and otherwise null. */
export async function sharedConfiguration(places: CopyLocations): Promise<Configuration | null> {
  const configuration = await copyOf(places).read(places.memberId);
  return configuration?.confState.voters.some((id) => id !== places.memberId) === true ? configuration : null;
}

async function openAt(
  places: DataLocations,
  { self, clock, logger, idFilterBytes, bundleMemoryBytes, hasTransport }: OpenDataOptions,
): Promise<OpenedData> {
  const keyValue = await places.openState();
  try {
    const failures = new FailureLog('use bundles', { clock, logger });
    const bundles = {
      fileSystem: places.fileSystem,
      path: `${places.path}/${BUNDLE_DIRECTORY}`,
      memoryBytes: bundleMemoryBytes,
      failed: (error: unknown) => failures.failed(error),
    };
    const state = await EventState.open(keyValue, places.statePath, undefined, { clock, idFilterBytes, bundles });
    const log = await recoverLog(places, state, self);
    try {
      const records = await PeerRecords.open(textFile(places.fileSystem, places.path, PEERS_FILE), logger);
      const copy = copyOf(places);
      if (hasTransport) await copy.read(places.memberId);
      await state.bundles?.open();
      return { state, log, records, copy };
    } catch (error) {
      await log.close().catch(() => undefined);
      throw error;
    }
  } catch (error) {
    // Closing flushes, which a damaged database may refuse.
    await keyValue.close().catch(() => undefined);
    throw error;
  }
}

type CopyLocations = Pick<DataLocations, 'fileSystem' | 'path' | 'memberId'>;
type OpenedData = Omit<MemberData, 'quarantine'>;

/**
 * Opens an empty log and a state that has only the configuration, both in memory. What the member
 * remembers of the others is kept, because they may need it.
 */
async function openSubstitute(
  places: DataLocations,
  configuration: Configuration,
  options: OpenDataOptions,
  quarantine: QuarantineReason,
): Promise<MemberData> {
  const fileSystem = new MemoryFileSystem();
  const [from, to] = [places.fileSystem, fileSystem].map((each) => textFile(each, places.path, PEERS_FILE));
  const peers = (await from?.read().catch(() => null)) ?? null;
  if (peers !== null) await to?.write(peers);
  const keyValue = new MemoryKeyValue();
  const empty = await EventState.open(keyValue, places.statePath, undefined, { clock: options.clock });
  await empty.configure(encodeConfiguration(configuration));
  const substitute = {
    ...places,
    fileSystem,
    createLog: true,
    segmentBytes: SEGMENT_BYTES,
    openState: () => Promise.resolve(keyValue),
  };
  return { ...(await openAt(substitute, options)), quarantine };
}

function copyOf({ fileSystem, path }: CopyLocations): ConfigurationCopy {
  return new ConfigurationCopy(textFile(fileSystem, path, CONFIGURATION_FILE));
}

/** The error when this member cannot get its data from others. */
function beyondRepair(
  { path }: DataLocations,
  damage: StoreError<'STORAGE_CORRUPT'>,
  hasTransport: boolean,
): StoreError {
  const rejoin = hasTransport
    ? '; if the cluster has other members, start this one with an empty data directory, --join and --join-token-file instead'
    : '';
  const advice =
    `run "graveyar check ${path}" to see the damage, and use another copy of the directory, or run "graveyar backup restore" into a new one${rejoin}. ` +
    'Do not delete or truncate files in it: acknowledged events would be lost';
  // The first attempt of this process may have failed with this very error.
  if (damage.details.advice === advice) return damage;
  const message = `the data in ${path} is damaged, and no other member is known that has it: ${findingOf(damage)}; ${advice}`;
  return new StoreError('STORAGE_CORRUPT', message, { path, advice }, { cause: damage });
}
