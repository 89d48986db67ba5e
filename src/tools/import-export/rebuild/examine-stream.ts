/**
 * Compares a stream of the running store with the file, and plans its rebuild. Writes nothing.
 *
 * Invariants: a plan deletes no event that the file lacks. It follows from the stream alone, so a
 * killed import needs no record of its progress.
 */
import { StreamNotFoundError } from '../../../client/index.ts';
import type { GraveyarClient } from '../../../client/index.ts';
import { hasContent } from '../../../domain/event.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import { IDS_PER_PROBE, probe } from '../probes.ts';
import { digestOf } from './rebuild-file.ts';
import type { FileStream, RebuildFile } from './rebuild-file.ts';

type Range = [from: number, to: number];

/** A stream that has neither a plan nor a problem is whole. */
export interface Finding extends Pick<FileStream, 'plan' | 'offset' | 'problem' | 'hasReadable'> {
  /** The revisions of the copies that were made after the erasure of their originals. */
  readonly unerased: Range[];
}

/** The readable events of a stream. */
interface Readable {
  /** The first of them that the file has. */
  first: { readonly index: number; readonly revision: number } | null;
  lastRevision: number | null;
  /** How many of them the file has, and how many it lacks. */
  known: number;
  newer: number;
  /** Whether they begin with the known ones, which follow each other as in the file. */
  isInOrder: boolean;
  exists: boolean;
  /** Names an event with content that the file lacks, although the file has its id. */
  problem: string | null;
  readonly unerased: Range[];
}

export const CHANGED = 'has changed since the extract; pause its writers, and repeat the extract and the import';

/** Rejects as a read of the stream does. */
export async function examineStream(client: GraveyarClient, file: RebuildFile, stream: FileStream): Promise<Finding> {
  const readable = await read(client, file, stream.stream);
  const { first, known, newer, problem, unerased } = readable;
  const found = { unerased, hasReadable: readable.lastRevision !== null };
  if (problem !== null) return { ...found, problem };
  const after = readable.lastRevision ?? Math.max(stream.lastRevision, stream.removedTo ?? 0);
  const from = firstKept(stream, 0);
  if (first !== null && beginsRightly(stream, first, readable)) {
    const next = first.index + known;
    const offset = first.revision - first.index;
    if (next === stream.events) return { ...found, offset };
    if (newer === 0 && !(await knowsAny(client, stream.stream, file.idsFrom(stream.stream, next)))) {
      return { ...found, offset, plan: { from: next, after, deletes: false } };
    }
  }
  if (newer > 0 || after !== stream.lastRevision) return { ...found, problem: CHANGED };
  return from === stream.events
    ? found
    : { ...found, offset: after + 1 - from, plan: { from, after, deletes: readable.exists } };
}

/** Returns the index of the first event that the old limits keep after so many newer events. */
function firstKept({ events, expired, maxCount }: FileStream, newer: number): number {
  return Math.max(expired, events + newer - maxCount);
}

function beginsRightly(stream: FileStream, first: NonNullable<Readable['first']>, readable: Readable): boolean {
  // A revision between the file's end and the first copy would be that of a newer, removed event.
  const firstCopy = first.revision - Math.max(0, first.index - firstKept(stream, 0));
  return readable.isInOrder && first.index <= firstKept(stream, readable.newer) && firstCopy <= stream.lastRevision + 1;
}

async function read(client: GraveyarClient, file: RebuildFile, stream: string): Promise<Readable> {
  const start = { known: 0, newer: 0, exists: true };
  const found: Readable = { ...start, first: null, lastRevision: null, isInOrder: true, problem: null, unerased: [] };
  const take = (event: RecordedEvent): void => {
    const { revision } = event;
    found.lastRevision = revision;
    const line = file.find(stream, event.id);
    if (line === undefined) {
      found.newer += 1;
      return;
    }
    found.first ??= { index: line.index, revision };
    found.isInOrder &&= found.newer === 0 && line.index === found.first.index + found.known;
    found.known += 1;
    if (event.erased === true) return;
    // Another lineage may have erased the very event that is readable here.
    const isOriginal = line.erasedAt === 0 && line.revision === revision;
    if (line.erasedAt !== null && (isOriginal || !hasContent(event))) extend(found.unerased, revision);
    else if (line.digest !== digestOf(event)) {
      found.problem ??= `has a different event with a lost event's id, at revision ${revision}; extract the stream under a new name with --as`;
    } else if (line.erasedAt !== null && line.erasedAt < event.position) extend(found.unerased, revision);
    else if (line.erasedAt !== null) {
      // An erasure by tag covers all removed events, so it may not have meant this one.
      found.problem ??= `keeps a copy at revision ${revision} whose original was erased later; erase the copies that should be erased too, and repeat the extract and the import`;
    }
  };
  try {
    for await (const event of client.readStream(stream)) take(event);
  } catch (error) {
    if (!(error instanceof StreamNotFoundError)) throw error;
    found.exists = false;
  }
  return found;
}

/** A stream would skip the events whose ids it remembers from before a truncation. */
async function knowsAny(client: GraveyarClient, stream: string, ids: Iterable<string>): Promise<boolean> {
  const some: string[] = [];
  for (const id of ids) {
    if (some.push(id) === IDS_PER_PROBE && (await probe(client, stream, some.splice(0))).exists) return true;
  }
  return some.length > 0 && (await probe(client, stream, some)).exists;
}

/** Adds a revision that lies above the ranges. */
function extend(ranges: Range[], revision: number): void {
  const last = ranges.at(-1);
  if (last?.[1] === revision - 1) last[1] = revision;
  else ranges.push([revision, revision]);
}
