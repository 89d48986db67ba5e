/**
 * The header of an event has all its fields except the data. QuickJS fetches a field when a script
 * first needs it, as a column with the values for a whole batch of events. Pure.
 */
import { KiB } from '../../../lib/sizes.ts';
import { formatEventTime } from '../../../lib/text/event-time.ts';
import { isJsonText } from '../../../lib/text/json-scanner.ts';
import type { DataKind, SentEvent } from './messages.ts';

/** A batch ends at about this many characters, because it takes a part of the script's memory. */
const BATCH_LENGTH = 24 * KiB;
/** Each copy of a text into QuickJS has a high fixed cost, which texts up to this length avoid. */
export const SHORT_LENGTH = 4 * KiB;
/** Longer data is parsed only if the script uses it, because parsed JSON takes much memory. */
const EAGER_LENGTH = 64 * KiB;

type Header = Omit<SentEvent, 'data'> & { readonly created: string };

/** The columns of a batch. */
export type Headers = { readonly [Field in keyof Header]: readonly Header[Field][] };

/** Returns the event at `first`, and as many later events as fit a batch. */
export function batchFrom(all: readonly SentEvent[], first: number): SentEvent[] {
  const events: SentEvent[] = [];
  let length = 0;
  for (let next = all[first]; next !== undefined && length < BATCH_LENGTH; next = all[first + events.length]) {
    const { streamId, type, partition, metadata, linkMetadata, tags } = next;
    length += 100 + streamId.length + type.length + partition.length + metadata.length + linkMetadata.length;
    length += shortData(next).length;
    for (const tag of tags) length += 20 + tag.length;
    events.push(next);
  }
  return events;
}

/** Returns the data that goes into QuickJS together with that of its batch, or else "". */
export function shortData({ data }: SentEvent): string {
  return data !== null && data.length <= SHORT_LENGTH ? data : '';
}

/** Returns one field of all events. */
export function columnOf(batch: readonly SentEvent[], field: keyof Header): unknown[] {
  if (field === 'created') return batch.map(({ createdAt }) => formatEventTime(createdAt));
  return batch.map(field === 'kind' ? kindOf : (event) => event[field]);
}

function kindOf({ kind, data }: SentEvent): DataKind {
  if (kind !== 'json' || data === null || data.length <= EAGER_LENGTH) return kind;
  return isJsonText(data) ? 'large json' : 'other';
}
