// The values of the compatible protocol: ids, positions, times, stream names and versions.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { describeVersion } from '../../../../src/domain/expected-version.ts';
import { readExpectedVersion, versionNumber } from '../../../../src/grpc/kurrent/values/expected-version.ts';
import { Numbering } from '../../../../src/grpc/kurrent/values/numbering.ts';
import { Positions, readPosition, twice, wirePosition } from '../../../../src/grpc/kurrent/values/position.ts';
import { readStreamName, writeStreamName } from '../../../../src/wire/kurrent/stream-name.ts';
import { ticks } from '../../../../src/grpc/kurrent/values/ticks.ts';
import { readUuid, writeUuid } from '../../../../src/wire/kurrent/uuid.ts';
import { anyText } from '../../../support/texts.ts';

describe('values of the compatible protocol', () => {
  it('accept ids without hyphens', () => {
    const id = '01234567-89ab-cdef-0123-456789abcdef';
    expect(readUuid({ value: { $case: 'string', string: id.replaceAll('-', '') } }, 'id')).toBe(id);
  });

  it('keep ids in both forms', async () => {
    await fc.assert(
      fc.property(fc.uuid(), (id) => {
        expect(readUuid(writeUuid(id), 'id')).toBe(id);
        expect(readUuid({ value: { $case: 'string', string: id } }, 'id')).toBe(id);
      }),
    );
    const least = { mostSignificantBits: -1n, leastSignificantBits: 0n };
    expect(writeUuid('ffffffff-ffff-ffff-0000-000000000000')).toEqual({
      value: { $case: 'structured', structured: least },
    });
    expect(() => readUuid(undefined, 'id')).toThrow('id: must be set');
  });

  it('number positions from 1, so that 0 is before the first event', async () => {
    const positions = new Positions([]);
    expect(wirePosition(twice(positions.write(0)))).toEqual({ commitPosition: 1n, preparePosition: 1n });
    expect(await positions.first(readPosition({ commitPosition: 0n, preparePosition: 0n }), 'after')).toBe(0);
    const back = (own: number) => positions.first(readPosition(wirePosition(twice(positions.write(own)))), 'at');
    await fc.assert(fc.property(fc.maxSafeNat(), async (own) => (await back(own)) === own));
  });

  it('never give a position of a parent or a sibling to another event', () => {
    const fork = (position: number, at: number) => ({ parent: { clusterId: 'c', lineage: `${at}` }, position, at });
    const parent = new Numbering([fork(10, 1000)]);
    const child = new Numbering([fork(10, 1000), fork(20, 5000)]);
    expect([9, 10, 19, 20].map((position) => child.write(position))).toEqual([10, 1001, 1010, 5001]);
    for (let position = 0; position < 30; position += 1) expect(child.seen(child.write(position) - 1)).toBe(position);
    expect(child.seen(parent.write(19) - 1)).toBe(19);
    for (const lost of [10, parent.write(20) - 1, new Numbering([fork(10, 3000)]).write(10) - 1, 4999])
      expect(() => child.seen(lost)).toThrow('restored or forked');
    expect([child.first(10), child.first(1000), child.atOrBefore(999)]).toEqual([10, 10, 9]);
    expect(() => child.first(11)).toThrow('after position 10, and position 12 is not valid');
    // A clock that went back must not make positions go back.
    expect(new Numbering([fork(10, 1000), fork(20, 5)]).write(20)).toBe(1012);
  });

  it('count time in ticks of 100 ns', () => {
    expect([ticks(0), ticks(1), ticks(1_700_000_000_123_456)]).toEqual(['0', '10', '17000000001234560']);
  });

  it('keep stream names, which are UTF-8', async () => {
    await fc.assert(fc.property(anyText, (name) => readStreamName(writeStreamName(name)) === name));
    expect(() => readStreamName({ streamName: Buffer.from([0xff]) })).toThrow('UTF-8');
    expect(() => readStreamName(undefined)).toThrow('must be set');
  });

  it('have a number for each expected version', () => {
    const numbers = (['noStream', 'any', 'streamExists'] as const).map(($case) =>
      versionNumber(describeVersion(readExpectedVersion({ $case }))),
    );
    expect(numbers).toEqual([-1n, -2n, -4n]);
    const revision = readExpectedVersion({ $case: 'revision', revision: 7n });
    expect(versionNumber(describeVersion(revision))).toBe(7n);
    expect(() => readExpectedVersion(undefined)).toThrow('no field set');
  });
});
