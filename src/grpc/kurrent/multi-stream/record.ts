/**
 * Converts the records and expected states of version 2.
 */
import { randomUUID } from 'node:crypto';
import type { ExpectedVersion } from '../../../domain/append.ts';
import type { ProposedEvent } from '../../../domain/event.ts';
import { limits } from '../../../domain/limits.ts';
import { countText, invalidArgument } from '../../../domain/validate/validate-text.ts';
import { SchemaFormat } from '../../../wire/gen/bigint/kurrent/v2/streams.ts';
import type { AppendRecord } from '../../../wire/gen/bigint/kurrent/v2/streams.ts';
import { STREAM_EXISTS } from '../values/expected-version.ts';
import { recordTooLarge, transactionTooLarge } from './multi-stream-errors.ts';

/** The formats of data, as the metadata of an event names them. */
const FORMATS: Readonly<Record<number, string>> = {
  [SchemaFormat.SCHEMA_FORMAT_JSON]: 'Json',
  [SchemaFormat.SCHEMA_FORMAT_PROTOBUF]: 'Protobuf',
  [SchemaFormat.SCHEMA_FORMAT_AVRO]: 'Avro',
  [SchemaFormat.SCHEMA_FORMAT_BYTES]: 'Bytes',
};

const PROPERTIES = 'records.properties';

/** The numbers that stand for a state, and revisions. */
export function toExpectedVersion(expected: bigint | undefined): ExpectedVersion {
  switch (expected) {
    case undefined:
    case -2n:
      return { kind: 'any' };
    case -1n:
      return { kind: 'no-stream' };
    case -4n:
      return STREAM_EXISTS;
    default:
      return { kind: 'revision', revision: Number(expected) };
  }
}

/**
 * Converts the records of one append. As JSON, properties may be six times as large as in the
 * request, so this throws as soon as a record or the append exceeds its limit.
 */
export function recordConverter(): (record: AppendRecord, stream: string) => ProposedEvent {
  let bytes = 0;
  return (record, stream) => {
    const event = toEvent(record);
    const size = event.data.length + event.metadata.length;
    if (size > limits.eventBytes) throw recordTooLarge(stream, event.id, size);
    bytes += size + Buffer.byteLength(event.type) + event.contentType.length;
    if (bytes > limits.appendBytes) throw transactionTooLarge(bytes);
    return event;
  };
}

/** The JSON of the value has at least this many bytes. The decoder limits its depth. */
function leastBytes(value: unknown): number {
  if (typeof value === 'string') return value.length + 2;
  if (typeof value !== 'object' || value === null) return 1;
  const items: unknown[] = Array.isArray(value) ? value : Object.entries(value).flat();
  return items.reduce((sum: number, item) => sum + leastBytes(item), 2);
}

/** Clients read the properties and the schema as the metadata of the event. */
function toEvent({ recordId, properties, schema, data }: AppendRecord): ProposedEvent {
  const format = FORMATS[schema?.format ?? 0];
  if (schema === undefined || format === undefined) {
    const problem = (schema?.format ?? 0) === 0 ? 'must be set' : 'is not a known format';
    throw invalidArgument('records.schema.format', problem, Object.values(FORMATS).join(', '));
  }
  const metadata = { ...properties, '$schema.name': schema.name, '$schema.format': format };
  if (leastBytes(metadata) > limits.metadataBytes) {
    throw invalidArgument(PROPERTIES, 'are too large', `${countText(limits.metadataBytes)} bytes as JSON`);
  }
  return {
    // A new UUID is a rope of 20 strings, and a call may keep thousands. toLowerCase flattens it.
    id: recordId ?? randomUUID().toLowerCase(),
    type: schema.name,
    contentType: format === 'Json' ? 'application/json' : 'application/octet-stream',
    data,
    metadata: Buffer.from(JSON.stringify(metadata)),
    tags: [],
  };
}
