/**
 * The names under which the SDK's command handlers store snapshots. The server knows them, because
 * it erases the snapshots of a stream with its events. Pure.
 */
import { decodeObject } from '../../lib/text/raw-members.ts';
import type { RecordedEvent } from '../event.ts';

export const SNAPSHOT_PREFIX = 'snapshot:';
export const SNAPSHOT_TYPE = '$snapshot';
/** An event without data that stands for "no snapshot". It makes pending snapshots conflict. */
export const NO_SNAPSHOT_TYPE = '$snapshot-forgotten';

/** The stream for the snapshots of a handler, whose name has no colon. */
export function snapshotStreamOf(name: string, streamId: string): string {
  return `${SNAPSHOT_PREFIX}${name}:${streamId}`;
}

/** The name of the handler in the id of a snapshot stream. Returns null for any other id. */
export function handlerNameIn(streamId: string): string | null {
  return /^snapshot:([^:]+):/u.exec(streamId)?.[1] ?? null;
}

/** Whether a handler has written the event. Applications may use the same names and types. */
export function isOfHandler({ type, data, erased }: RecordedEvent): boolean {
  if (type !== SNAPSHOT_TYPE) return type === NO_SNAPSHOT_TYPE && data.length === 0;
  if (erased === true) return true;
  const { version, first, last } = decodeObject(data) ?? {};
  return typeof version === 'number' && isReference(first) && isReference(last);
}

function isReference(value: unknown): boolean {
  return value instanceof Object && 'id' in value && 'revision' in value && 'position' in value;
}
