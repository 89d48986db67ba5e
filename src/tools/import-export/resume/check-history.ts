/**
 * Checks that a store still has the history from which a file was exported.
 */
import { StoreChangedError } from '../../../client/index.ts';
import type { GraveyarClient, ReadLimits, RecordedEvent } from '../../../client/index.ts';
import { LINEAGE_STREAM } from '../../../domain/store-identity.ts';
import type { ForkPoint, StoreIdentity } from '../../../domain/store-identity.ts';
import { EXIT } from '../../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../../runtime/exit/failure.ts';

/** The last line of an export. */
export interface ExportedLine {
  readonly position: number;
  readonly id: string;
  /** Microseconds since the epoch. Null if the line has no valid time. */
  readonly createdAt: number | null;
  readonly isMetadata: boolean;
}

/** A line of metadata has its time in whole milliseconds. */
const ROUNDING_MICROS = 999;

/** Returns null if the user can read no event. */
export async function currentStore(client: GraveyarClient, limits: ReadLimits): Promise<StoreIdentity | null> {
  const read = client.readAll({ ...limits, direction: 'backwards', limit: 1, includeSystem: true });
  await read.toArray();
  return read.store;
}

/** Rejects unless the store has the line's history. Releases before 0.8.0 have saved no `store`. */
export async function checkHistory(
  client: GraveyarClient,
  line: ExportedLine,
  store: StoreIdentity | undefined,
  limits: ReadLimits,
): Promise<void> {
  const { position, id } = line;
  const options = { ...limits, limit: 1, includeSystem: true };
  try {
    // This read also fails if the store ends before the line.
    await client.readAll({ ...options, store, from: position + 1 }).toArray();
    const [event] = await client.readAll({ ...options, direction: 'backwards', from: position }).toArray();
    if (event === undefined || (event.position === position ? event.id === id : mayPrecede(event, line))) return;
  } catch (error) {
    if (!(error instanceof StoreChangedError)) throw error;
  }
  const problem = `the file was exported from another store, or a restore has lost its event at position ${position}`;
  throw new CommandFailure(`--resume: ${problem}; export into a new file`, EXIT.conflict);
}

/** The line's event may have been removed since, but no event before it can be younger. */
function mayPrecede(event: RecordedEvent, { createdAt, isMetadata }: ExportedLine): boolean {
  if (createdAt === null) return true;
  const isAsOld = Math.abs(event.createdAt - createdAt) <= ROUNDING_MICROS;
  // The events of a restore have the time of the event before them, and so do the ACLs that it
  // keeps. The time of the restore is in the data of its first event.
  const isFork = event.streamId === LINEAGE_STREAM && !(isMetadata && isAsOld);
  return (isFork ? (event.json() as ForkPoint).at : event.createdAt) <= createdAt + ROUNDING_MICROS;
}
