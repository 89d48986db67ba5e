// Finding proto files by name and by symbol.
import { describe, expect, it } from 'vitest';
import * as index from '../../../src/grpc/reflection/descriptor-index.ts';

/** Field 1 of a file is its name. Here, its length fits in one byte. */
const names = (files: readonly Uint8Array[] | null): string[] | undefined =>
  files?.map((bytes) => Buffer.from(bytes.subarray(2, 2 + (bytes[1] ?? 0))).toString());

describe('the descriptor index', () => {
  it.each([
    ['a service', 'graveyar.v1.EventStore'],
    ['a method', 'graveyar.v1.EventStore.AppendSession'],
    ['a message', 'graveyar.v1.AppendEventRequest'],
    ['a field', 'graveyar.v1.AppendEventRequest.stream_id'],
    ['a nested message', 'graveyar.v1.ExpectedVersion'],
  ])('finds the file of %s, with its imports behind it', (_, symbol) => {
    const found = names(index.fileBySymbol(symbol));
    expect(found?.[0]).toBe('graveyar/v1/event_store.proto');
    expect(found).toContain('google/protobuf/timestamp.proto');
    expect(new Set(found).size).toBe(found?.length);
  });

  it('finds enum values in the scope of the enum', () => {
    const health = ['grpc/health/v1/health.proto'];
    expect(names(index.fileBySymbol('grpc.health.v1.HealthCheckResponse.ServingStatus'))).toEqual(health);
    expect(names(index.fileBySymbol('grpc.health.v1.HealthCheckResponse.SERVING'))).toEqual(health);
  });

  it('finds files by name, and nothing for unknown names', () => {
    expect(names(index.fileByName('google/rpc/status.proto'))).toEqual([
      'google/rpc/status.proto',
      'google/protobuf/any.proto',
    ]);
    expect([index.fileByName('no.proto'), index.fileBySymbol('toString')]).toEqual([null, null]);
  });
});
