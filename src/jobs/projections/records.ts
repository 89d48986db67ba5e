/**
 * The stored definition and checkpoint of a projection. The formats are in
 * src/jobs/projections/FORMAT.md.
 *
 * Invariant: neither has the content of an event, because no erasure reaches them.
 */
import type { ExpectedVersion, StreamAppend } from '../../domain/append.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf } from '../../domain/removal/stream-metadata.ts';
import { CHECKPOINT_TYPE, DEFINITIONS } from '../../domain/server-projection.ts';
import type { ServerProjectionFault } from '../../domain/server-projection.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import type { Owner } from '../../security/owner.ts';
import { jsonEvent, keepNewest } from '../job-events.ts';
import type { OutputPattern } from './erasing/output-patterns.ts';
import type { ScriptDefinition } from './sandbox/script.ts';
import { newestEvent, streamIdsWith } from './store-events.ts';

export interface Definition {
  readonly name: string;
  /**
   * A UUID of the server's choice. It tells this projection from earlier ones of the same name, and
   * its states from those that it has left to a sweep.
   */
  readonly id: string;
  /** The id of the request that created the projection. */
  readonly requestId: string;
  readonly version: number;
  readonly script: string;
  readonly emit: boolean;
  /** The last version that an application has deployed; see `editing/deployment.ts`. */
  readonly deployed?: { readonly version: number; readonly digest: string };
  /** Whether the script runs under KurrentDB's rules. */
  readonly kurrentRules?: boolean | undefined;
  /** Whether the projection would have got KurrentDB's rules, had all members known them. */
  readonly lacksKurrentRules?: boolean | undefined;
  /** Whether the projection lists the streams that it creates, for KurrentDB's clients. */
  readonly tracksStreams: boolean;
  readonly owner: Owner;
  /** Only a sweep has it: the name of the projection whose old states it erases. */
  readonly statesOf?: string;
  readonly covered?: Covered;
}

/** The positions in which earlier scripts have got the events of their sources. */
export interface Covered {
  /** The ranges count only while the checkpoint has the same value, which is until a reset. */
  readonly emptyAt: number;
  readonly ranges: readonly (Pick<ScriptDefinition, 'source'> & { readonly from: number; readonly end: number })[];
}

/** The positions in which the events of an added source wait; see `source-history.ts`. */
export interface Backlog {
  readonly from: number;
  readonly until: number;
  /** Replaces the checkpoint's `emitFrom`, because no import had output of the added source. */
  readonly emitFrom: number;
  /** The backlog counts only while the checkpoint has the same value, which is until a reset. */
  readonly emptyAt: number;
}

/** Whether the projection may hold erased content; see `erasing/exposure.ts`. */
export interface Exposure {
  /** The erasures below this revision are checked. Earlier releases follow them without a check. */
  readonly end: number;
  /** The revision of the first erasure whose content the projection may hold, or null. */
  readonly first: number | null;
  /** The version of the definition at the last reset, or 0 if that is unknown. */
  readonly version: number;
  /** The result counts only while the checkpoint has the same value, which is until a reset. */
  readonly emptyAt: number;
}

/** What is erased: the states, also the emitted events, or the results too. */
export type Extent = 'states' | 'emitted' | 'output';

/** A projection's name, and the end of the store before its output was first read. */
export type Upstream = readonly [name: string, readAt: number];

export interface Checkpoint {
  readonly isStarted: boolean;
  /** The effects of all events below this position are stored, except for the backlog. */
  readonly end: number;
  readonly backlog: Backlog | null;
  readonly handledEvents: number;
  /** The output of the events before this position was imported. A reset keeps it. */
  readonly emitFrom?: number;
  /** How far the take-over of its states from another store has got; see `imported-states.ts`. */
  readonly imported: 'incomplete' | 'complete' | 'started' | null;
  /** Deletions up to this time, in microseconds, were imported too. A reset keeps the time. */
  readonly importedAt?: number;
  /** The position of the fault that was skipped last. */
  readonly skipped: number | null;
  /** The positions of the last {@link SKIPPED_MAX} skipped events, which a rebuild leaves out. */
  readonly skippedEvents: readonly number[];
  /** The deletion that was skipped last. Its position may change, but its revision cannot. */
  readonly skippedDeletion: Pick<ServerProjectionFault, 'streamId' | 'revision'> | null;
  /** Earlier scripts have passed the deletions up to this time; see `passed-deletions.ts`. */
  readonly passedDeletions: { readonly until: number; readonly emptyAt: number } | null;
  /** The erasures below this revision of `$erasures` are followed. */
  readonly erasuresEnd: number;
  readonly exposure: Exposure;
  /** From this revision of `$erasures` on, a partition may be erased, but not rebuilt yet. */
  readonly deferredFrom: number | null;
  /** The end of the store when the projection last had no states and no output. */
  readonly emptyAt: number;
  /** The end of the store when the projection last erased the results of a partition. */
  readonly erasedAt: number;
  /** The projections whose output this one has handled since {@link emptyAt}. */
  readonly upstream: readonly Upstream[];
  readonly hasEmitted: boolean;
  /** The streams that have got output since {@link emptyAt}. Releases before 0.8.0 add none. */
  readonly outputPatterns: readonly OutputPattern[];
  /** The names of the warnings that events have caused since the last reset or new script. */
  readonly warnings: readonly string[];
  /**
   * Whether states may hold data of streams outside the source, or outside their own partitions.
   * That happens through links and earlier scripts.
   */
  readonly needsResetAfterErasure: boolean;
  /** Whether only a reset can go on: a salvage has renumbered the events, or states are erased. */
  readonly isLost: boolean;
  /** Events up to this position may have been removed before the projection got to them. */
  readonly missedAt: number | null;
  /** A removal before the position `until` may have hidden events below the position `below`. */
  readonly suspectRange: { readonly below: number; readonly until: number };
  /** The reset or deletion that is under way. */
  readonly clearing: { readonly extent: Extent; readonly deletes: boolean } | null;
}

/** The JSON of a checkpoint. Two of its members have other names than in the code. */
interface StoredCheckpoint extends Omit<Checkpoint, 'needsResetAfterErasure' | 'suspectRange' | 'exposure'> {
  readonly exposure?: Exposure;
  readonly isMixed?: boolean;
  readonly unsure?: Checkpoint['suspectRange'];
  readonly isReplaying?: boolean;
}

/** A projection as the store has it. `revision` is that of the checkpoint. */
export interface StoredProjection {
  readonly definition: Definition;
  readonly checkpoint: Checkpoint;
  readonly revision: number;
}

/** Every transaction stores the checkpoint, so it must stay small. */
const SKIPPED_MAX = 100;
/** A list of this many upstream projections may lack some, so every erasure names its reader. */
export const UPSTREAM_MAX = 101;

export const ANY: ExpectedVersion = { kind: 'any' };

const DEFINITION_TYPE = '$projection-defined';

/** Returns whether a conflict in this stream shows that another leader has written. */
export function isFence(name: string, streamId: string): boolean {
  return streamId === checkpointStream(name) || streamId === DEFINITIONS + name;
}

function checkpointStream(name: string): string {
  return `$graveyar-projection-checkpoint:${name}`;
}

/** Returns the checkpoint of a projection that has handled nothing. */
export function firstCheckpoint(
  known: Pick<Checkpoint, 'isStarted' | 'emptyAt' | 'erasuresEnd'>,
  version = 0,
): Checkpoint {
  return {
    ...known,
    exposure: { end: known.erasuresEnd, first: null, version, emptyAt: known.emptyAt },
    end: 0,
    backlog: null,
    imported: null,
    handledEvents: 0,
    skipped: null,
    skippedEvents: [],
    skippedDeletion: null,
    passedDeletions: null,
    deferredFrom: null,
    erasedAt: 0,
    upstream: [],
    hasEmitted: false,
    outputPatterns: [],
    warnings: [],
    needsResetAfterErasure: false,
    isLost: false,
    missedAt: null,
    suspectRange: { below: 0, until: 0 },
    clearing: null,
  };
}

/** Returns the position below which no event waits. */
export function completeEnd({ end, backlog }: Checkpoint): number {
  return backlog?.from ?? end;
}

/** Returns the change that moves {@link completeEnd} forwards. */
export function movedTo({ backlog }: Checkpoint, end: number): Partial<Checkpoint> {
  if (backlog === null) return { end };
  return { backlog: end < backlog.until ? { ...backlog, from: end } : null };
}

/** Returns the change that skips a fault. A skipped deletion still removes its partition. */
export function skipping(
  checkpoint: Checkpoint,
  { position, streamId, revision, isDeletion }: ServerProjectionFault & { readonly isDeletion: boolean },
): Partial<Checkpoint> {
  if (isDeletion) return { skipped: position, skippedDeletion: { streamId, revision } };
  const skippedEvents = [...checkpoint.skippedEvents, position].slice(-SKIPPED_MAX);
  return { ...movedTo(checkpoint, position + 1), skipped: position, skippedEvents };
}

/** Returns the list with the names that it lacks, as far as they fit. */
export function withUpstream(known: readonly Upstream[], names: Iterable<string>, readAt: number): Upstream[] {
  const added = [...names].filter((name) => !known.some(([other]) => other === name));
  return [...known, ...added.map((name): Upstream => [name, readAt])].slice(0, UPSTREAM_MAX);
}

/** Returns the part that replaces the definition. */
export function definitionPart(definition: Definition, expectedVersion = ANY): StreamAppend {
  const events = [jsonEvent(DEFINITION_TYPE, definition)];
  return { streamId: DEFINITIONS + definition.name, events, expectedVersion };
}

/** Returns whether the projection has events to handle whose output was imported. */
export function isBeforeOutput({ end, clearing, emitFrom = 0 }: Checkpoint): boolean {
  return (clearing === null ? end : 0) < emitFrom;
}

/** Returns the part that replaces the checkpoint. */
export function checkpointPart(name: string, checkpoint: Checkpoint, expectedVersion: ExpectedVersion): StreamAppend {
  const { needsResetAfterErasure: isMixed, suspectRange: unsure, ...others } = checkpoint;
  const members: StoredCheckpoint = { ...others, isMixed, unsure };
  // The format has `isReplaying` in place of `isStarted` while events below `emitFrom` wait.
  const isHidden = checkpoint.isStarted && isBeforeOutput(checkpoint);
  const stored = isHidden ? { ...members, isStarted: false, isReplaying: true } : members;
  return { streamId: checkpointStream(name), events: [jsonEvent(CHECKPOINT_TYPE, stored)], expectedVersion };
}

/** Returns the parts that create a projection, beginning with the checkpoint. */
export function creationParts(definition: Definition, checkpoint: Checkpoint): StreamAppend[] {
  // A salvage may have left a checkpoint without its definition.
  const parts = [checkpointPart(definition.name, checkpoint, ANY), definitionPart(definition, { kind: 'no-stream' })];
  return [...parts, ...parts.map(({ streamId }) => keepNewest(streamId))];
}

/** Returns the parts that delete the checkpoint and the definition. */
export function removalParts(name: string, fence: ExpectedVersion): StreamAppend[] {
  return [deletionPart(checkpointStream(name), fence), deletionPart(DEFINITIONS + name, ANY)];
}

/** Returns the part that deletes a stream until its next append. */
export function deletionPart(streamId: string, expectedVersion: ExpectedVersion): StreamAppend {
  const events = [jsonEvent(METADATA_EVENT_TYPE, {})];
  return { streamId: metadataStreamOf(streamId), events, expectedVersion, change: 'delete' };
}

/** Reads all projections from what this member has applied. */
export async function readProjections(store: StoreReads): Promise<StoredProjection[]> {
  const found: StoredProjection[] = [];
  for await (const name of namesAfter(store, DEFINITIONS)) {
    // The checkpoint is read first, so that the fence also catches a change between the two reads.
    const checkpoint = await newestEvent(store, checkpointStream(name));
    const definition = await newestEvent(store, DEFINITIONS + name);
    // Other events are inherited from a release without system streams.
    if (checkpoint?.type !== CHECKPOINT_TYPE || definition?.type !== DEFINITION_TYPE) continue;
    found.push({
      definition: jsonOf(definition) as Definition,
      checkpoint: checkpointOf(jsonOf(checkpoint) as StoredCheckpoint),
      revision: checkpoint.revision,
    });
  }
  return found;
}

function checkpointOf({ isReplaying = false, isMixed = false, unsure, ...stored }: StoredCheckpoint): Checkpoint {
  const defaults = firstCheckpoint({ ...stored, erasuresEnd: 0 });
  return {
    ...defaults,
    ...stored,
    // A reset by an earlier release keeps the members that it does not know.
    passedDeletions: stored.passedDeletions?.emptyAt === stored.emptyAt ? stored.passedDeletions : null,
    backlog: stored.backlog?.emptyAt === stored.emptyAt && !stored.isLost ? stored.backlog : null,
    exposure: stored.exposure?.emptyAt === stored.emptyAt && !stored.isLost ? stored.exposure : defaults.exposure,
    isStarted: stored.isStarted || isReplaying,
    needsResetAfterErasure: isMixed,
    suspectRange: unsure ?? defaults.suspectRange,
  };
}

/** Yields the name of every projection that ever existed. Metadata outlasts a deleted stream. */
export function namesEverUsed(store: StoreReads): AsyncGenerator<string> {
  return namesAfter(store, metadataStreamOf(DEFINITIONS));
}

/** Yields what follows the prefix in the id of each stream that has it. */
async function* namesAfter(store: StoreReads, prefix: string): AsyncGenerator<string> {
  for await (const streamId of streamIdsWith(store, prefix)) yield streamId.slice(prefix.length);
}

/** Decodes the data of an event that the job has written. */
export function jsonOf({ data }: RecordedEvent): unknown {
  return JSON.parse(new TextDecoder().decode(data));
}
