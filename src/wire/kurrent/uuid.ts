/**
 * Converts event ids and correlation ids. Clients send a UUID as text or as two signed 64-bit
 * numbers, and expect answers in the form that they choose.
 */
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { UUID } from '../gen/bigint/kurrent/v1/shared.ts';

const DIGITS = 32;

/** The UUID as text, not validated. Throws INVALID_ARGUMENT when it is missing. */
export function readUuid(uuid: UUID | undefined, field: string): string {
  switch (uuid?.value?.$case) {
    case 'string':
      // Some libraries leave the hyphens out.
      return uuid.value.string.length === DIGITS ? hyphenated(uuid.value.string) : uuid.value.string;
    case 'structured': {
      const { mostSignificantBits, leastSignificantBits } = uuid.value.structured;
      return hyphenated(digits(mostSignificantBits) + digits(leastSignificantBits));
    }
    case undefined:
      throw invalidArgument(field, 'must be set');
  }
}

/** Returns the UUID in its structured form, as two numbers. The hyphens of `id` are optional. */
export function writeUuid(id: string): UUID {
  const hex = id.replaceAll('-', '');
  const bits = (from: number): bigint => BigInt.asIntN(64, BigInt(`0x${hex.slice(from, from + 16)}`));
  return {
    value: { $case: 'structured', structured: { mostSignificantBits: bits(0), leastSignificantBits: bits(16) } },
  };
}

function digits(bits: bigint): string {
  return BigInt.asUintN(64, bits).toString(16).padStart(16, '0');
}

function hyphenated(hex: string): string {
  return [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20)].join('-');
}
