/**
 * Converts the records and expected states of version 2.
 */
import { randomUUID } from 'node:crypto';
import type { ExpectedVersion } from '../../domain/append.ts';
import type { ProposedEvent } from '../../domain/event.ts';
import { invalidArgument } from '../../domain/validate-text.ts';
import { SchemaFormat } from '../../wire/gen/bigint/kurrent/v2/streams.ts';
import type { AppendRecord } from '../../wire/gen/bigint/kurrent/v2/streams.ts';

/** The formats of data, as the metadata of an event names them. */
const FORMATS: Readonly<Record<number, string>> = {
  [SchemaFormat.SCHEMA_FORMAT_JSON]: 'Json',
  [SchemaFormat.SCHEMA_FORMAT_PROTOBUF]: 'Protobuf',
  [SchemaFormat.SCHEMA_FORMAT_AVRO]: 'Avro',
  [SchemaFormat.SCHEMA_FORMAT_BYTES]: 'Bytes',
};

/** The numbers that stand for a state, and revisions. */
export function toExpectedVersion(expected: bigint | undefined): ExpectedVersion {
  switch (expected) {
    case undefined:
    case -2n:
      return { kind: 'any' };
    case -1n:
      return { kind: 'no-stream' };
    case -4n:
      return { kind: 'stream-exists' };
    default:
      return { kind: 'revision', revision: Number(expected) };
  }
}

/** Clients read the properties and the schema as the metadata of the event. */
export function toEvent({ recordId, properties, schema, data }: AppendRecord): ProposedEvent {
  const format = FORMATS[schema?.format ?? 0];
  if (schema === undefined || format === undefined) {
    throw invalidArgument('records.schema.format', 'must be set', Object.values(FORMATS).join(', '));
  }
  const metadata = { ...properties, '$schema.name': schema.name, '$schema.format': format };
  return {
    id: recordId ?? randomUUID(),
    type: schema.name,
    contentType: format === 'Json' ? 'application/json' : 'application/octet-stream',
    data,
    metadata: Buffer.from(JSON.stringify(metadata)),
    tags: [],
  };
}
