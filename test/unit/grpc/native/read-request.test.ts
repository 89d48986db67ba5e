// Read requests as clients in other languages send them.
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { expect, it } from 'vitest';
import { readAllRequest, readStreamRequest } from '../../../../src/grpc/native/read-request.ts';

const BACKWARDS = 2;

it('take numbers beyond every revision, position and count as "the end" and "no limit"', () => {
  for (const largest of [2n ** 53n, 2n ** 63n - 1n, 2n ** 64n - 1n]) {
    const ofStream = new BinaryWriter().uint32(10).string('s').uint32(16).int32(BACKWARDS);
    const stream = readStreamRequest(ofStream.uint32(24).uint64(largest).uint32(32).uint64(largest).finish());
    expect(stream).toMatchObject({ fromRevision: Number.MAX_SAFE_INTEGER, limit: Number.MAX_SAFE_INTEGER });
    const all = readAllRequest(new BinaryWriter().uint32(8).int32(BACKWARDS).uint32(16).uint64(largest).finish());
    expect(all.from).toEqual({ kind: 'position', position: Number.MAX_SAFE_INTEGER });
  }
});
