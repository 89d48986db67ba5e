/**
 * Arbitrary well-formed text. The `binary` unit of fast-check takes more than a second to build its
 * tables.
 */
import * as fc from 'fast-check';

const SURROGATES = { first: 0xd800, count: 0x800 };

const character = fc
  .oneof(
    fc.integer({ min: 0, max: 0x7f }),
    fc.integer({ min: 0x80, max: 0xffff - SURROGATES.count }),
    fc.integer({ min: 0x1_0000 - SURROGATES.count, max: 0x10_ffff - SURROGATES.count }),
  )
  .map((number) => String.fromCodePoint(number < SURROGATES.first ? number : number + SURROGATES.count));

/** Text of arbitrary code points, except lone surrogates. */
export const anyText = fc.string({ unit: character });
