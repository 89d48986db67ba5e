/**
 * The columns of a Parquet export, and the conversion between events and rows. Pure.
 *
 * Invariants: a row has every byte of its event. The columns `data` and `metadata` have only JSON
 * that SQL engines can parse.
 */
import { isUtf8 } from 'node:buffer';
import type { ColumnSource, SchemaElement } from 'hyparquet-writer';
import type { RecordedEvent } from '../../../domain/event.ts';
import { skipSpace, valueEnd } from '../../../lib/text/json-scanner.ts';
import { asBuffer } from '../../../storage/record/utf8.ts';

const NUMBER = { type: 'INT64', repetition_type: 'REQUIRED' } as const;
const TEXT = { type: 'BYTE_ARRAY', converted_type: 'UTF8', repetition_type: 'REQUIRED' } as const;
const JSON_TEXT = { type: 'BYTE_ARRAY', converted_type: 'JSON', logical_type: { type: 'JSON' } } as const;

export const SCHEMA: SchemaElement[] = [
  { name: 'event', num_children: 13 },
  { name: 'position', ...NUMBER },
  { name: 'stream', ...TEXT },
  { name: 'revision', ...NUMBER },
  { name: 'id', ...TEXT },
  { name: 'type', ...TEXT },
  { name: 'created_at', ...NUMBER, logical_type: { type: 'TIMESTAMP', isAdjustedToUTC: true, unit: 'MICROS' } },
  { name: 'tags', converted_type: 'LIST', repetition_type: 'REQUIRED', num_children: 1 },
  { name: 'list', repetition_type: 'REPEATED', num_children: 1 },
  { name: 'element', ...TEXT },
  { name: 'content_type', ...TEXT },
  { name: 'erased', type: 'BOOLEAN', repetition_type: 'REQUIRED' },
  { name: 'data', ...JSON_TEXT, repetition_type: 'OPTIONAL' },
  { name: 'data_bytes', type: 'BYTE_ARRAY', repetition_type: 'OPTIONAL' },
  { name: 'metadata', ...JSON_TEXT, repetition_type: 'OPTIONAL' },
  { name: 'metadata_bytes', type: 'BYTE_ARRAY', repetition_type: 'OPTIONAL' },
];

/** A row, as it is read from a file. */
export interface ParquetRow extends Pick<RecordedEvent, 'id' | 'type' | 'tags'> {
  readonly position: bigint;
  readonly stream: string;
  readonly revision: bigint;
  readonly created_at: bigint;
  readonly content_type: string;
  readonly erased: boolean;
  readonly data: string | null;
  readonly data_bytes: Uint8Array | null;
  readonly metadata: string | null;
  readonly metadata_bytes: Uint8Array | null;
}

/** Matches an escaped surrogate pair, a lone surrogate (the group), or any other escape. */
const ESCAPES = /\\(?:ud[89ab]..\\ud[c-f]|(ud[89a-f])|.)/gi;

/** Returns the values of the events, in the order of {@link SCHEMA}. */
export function columnsOf(events: readonly RecordedEvent[]): ColumnSource[] {
  const ascending = { encoding: 'DELTA_BINARY_PACKED', statistics: true } as const;
  return [
    { name: 'position', data: events.map(({ position }) => BigInt(position)), ...ascending },
    { name: 'stream', data: events.map(({ streamId }) => Buffer.from(streamId)), encoding: 'PLAIN' },
    { name: 'revision', data: events.map(({ revision }) => BigInt(revision)), encoding: 'PLAIN' },
    { name: 'id', data: events.map(({ id }) => Buffer.from(id)), encoding: 'PLAIN' },
    { name: 'type', data: events.map(({ type }) => type) },
    { name: 'created_at', data: events.map(({ createdAt }) => BigInt(createdAt)), ...ascending },
    { name: 'tags', data: events.map(({ tags }) => tags.map((tag) => Buffer.from(tag))), encoding: 'PLAIN' },
    { name: 'content_type', data: events.map(({ contentType }) => contentType) },
    { name: 'erased', data: events.map(({ erased }) => erased === true) },
    ...payloadColumns('data', events),
    ...payloadColumns('metadata', events),
  ];
}

/** Returns the event from which the row was made. */
export function eventOf(row: ParquetRow): RecordedEvent {
  return {
    position: Number(row.position),
    streamId: row.stream,
    revision: Number(row.revision),
    id: row.id,
    type: row.type,
    createdAt: Number(row.created_at),
    tags: row.tags,
    contentType: row.content_type,
    erased: row.erased,
    data: row.data_bytes ?? Buffer.from(row.data ?? ''),
    metadata: row.metadata_bytes ?? Buffer.from(row.metadata ?? ''),
  };
}

function payloadColumns(name: 'data' | 'metadata', events: readonly RecordedEvent[]): ColumnSource[] {
  const payloads = events.map((event) => (event[name].length === 0 ? null : event[name]));
  const json = payloads.map((bytes) => (bytes !== null && isJson(bytes) ? bytes : null));
  return [
    { name, data: json, encoding: 'PLAIN' },
    { name: `${name}_bytes`, data: payloads.map((bytes, i) => (json[i] === null ? bytes : null)), encoding: 'PLAIN' },
  ];
}

function isJson(bytes: Uint8Array): boolean {
  if (!isUtf8(bytes)) return false;
  const text = asBuffer(bytes).toString('latin1');
  const end = valueEnd(text, skipSpace(text, 0));
  if (end < 0 || skipSpace(text, end) < text.length) return false;
  // The grammar allows an escaped lone surrogate, but DuckDB would fail the whole query.
  if (!text.includes('\\u')) return true;
  for (const [, lone] of text.matchAll(ESCAPES)) if (lone !== undefined) return false;
  return true;
}
