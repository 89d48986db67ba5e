/**
 * What has changed in a store since a part of it was exported. Lines that were written before may
 * hold events that are now removed or erased, and metadata that was replaced. A resumed export
 * corrects them before it continues, so that its file is that of an export in one run.
 */
import { createReadStream } from 'node:fs';
import { open, realpath, rename, rm, stat } from 'node:fs/promises';
import type { GraveyarClient, ReadLimits } from '../../client/index.ts';
import { decodeErasure, ERASURES_STREAM } from '../../domain/removal/erasure.ts';
import type { RevisionRange } from '../../domain/removal/erasure.ts';
import { decodeRetention } from '../../domain/removal/retention.ts';
import type { Retention } from '../../domain/removal/retention.ts';
import { isSystemStream, subjectOf, SYSTEM_PREFIX } from '../../domain/removal/stream-metadata.ts';
import { isSystemEvent } from '../../domain/system-events.ts';
import { CommandFailure } from '../../exit/failure.ts';
import { parseEventTime } from '../events/event-time.ts';
import { readLines } from './input/line-source.ts';

interface Change {
  /** Null: the metadata is unchanged. */
  retention: Retention | null;
  readonly erased: RevisionRange[];
}

/** By stream. */
export type Changes = ReadonlyMap<string, Change>;

/** The changes from the position `from` on. Only administrators see erasures. */
export async function changesSince(client: GraveyarClient, from: number, limits: ReadLimits): Promise<Changes> {
  const changes = new Map<string, Change>();
  const filter = { kind: 'stream-prefix', prefix: SYSTEM_PREFIX } as const;
  for await (const event of client.readAll({ from, filter, includeSystem: true, ...limits })) {
    if (!isSystemEvent(event)) continue;
    const erasure = event.streamId === ERASURES_STREAM ? decodeErasure(event.data) : null;
    const stream = erasure?.streamId ?? subjectOf(event.streamId);
    if (stream === null || isSystemStream(stream)) continue;
    const change = changes.get(stream) ?? { retention: null, erased: [] };
    changes.set(stream, change);
    if (erasure === null) change.retention = decodeRetention(event.metadata);
    else change.erased.push(...erasure.ranges);
  }
  return changes;
}

/**
 * Applies the changes to a file of complete lines. If a line is outdated, a corrected copy replaces
 * the file atomically.
 */
export async function correctFile(file: string, changes: Changes, interrupted: AbortSignal): Promise<void> {
  const batches = () => readLines(createReadStream(file, { signal: interrupted }));
  const isOutdated = async (): Promise<boolean> => {
    for await (const { lines } of batches()) if (lines.some((line) => corrected(line, changes) !== line)) return true;
    return false;
  };
  if (changes.size === 0 || !(await isOutdated())) return;
  const path = await realpath(file);
  const copy = `${path}.resuming`;
  const output = await open(copy, 'w', (await stat(path)).mode);
  try {
    for await (const { lines, problems } of batches()) {
      if (problems !== undefined) throw new CommandFailure(`${file} is not valid UTF-8, so it cannot be resumed`);
      const kept = lines.map((line) => corrected(line, changes)).filter((line) => line !== null);
      await output.appendFile(kept.map((line) => `${line}\n`).join(''));
    }
    await output.sync();
    await rename(copy, path);
  } finally {
    await output.close();
    await rm(copy, { force: true });
  }
}

/** The members of an exported line that a correction needs. */
interface Exported {
  readonly stream: string;
  readonly revision: number;
  readonly createdAt: string;
  readonly [other: string]: unknown;
}

/** The line as export would write it now; null if it would leave it out. */
function corrected(line: string, changes: Changes): string | null {
  const { stream, revision, position, createdAt, id, type, streamMetadata } = JSON.parse(line) as Exported;
  const change = changes.get(stream);
  if (change === undefined) return line;
  const { retention, erased } = change;
  if (streamMetadata !== undefined) return retention === null ? line : null;
  const time = parseEventTime(createdAt) ?? Infinity;
  if (retention !== null && (revision < retention.removedBelow || time < retention.removedBefore)) return null;
  if (!erased.some(([from, to]) => from <= revision && revision <= to)) return line;
  return JSON.stringify({ stream, revision, position, createdAt, id, type, contentType: '', erased: true });
}
