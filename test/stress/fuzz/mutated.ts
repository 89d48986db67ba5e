/**
 * Damages valid messages.
 */
import type { SeededRandom } from '../../support/seeded-random.ts';

/** The sample with one to four random changes. */
export function mutated(sample: Uint8Array, random: SeededRandom): Buffer {
  let bytes = Buffer.from(sample);
  for (let changes = 1 + random.below(4); changes > 0; changes--) {
    const at = random.below(bytes.length + 1);
    const kind = random.below(5);
    if (kind === 0) bytes[at % Math.max(1, bytes.length)] = random.below(256);
    else if (kind === 1) bytes = bytes.subarray(0, at);
    else if (kind === 2)
      bytes = Buffer.concat([bytes.subarray(0, at), Buffer.of(random.below(256)), bytes.subarray(at)]);
    else if (kind === 3) bytes = Buffer.concat([bytes, bytes.subarray(at)]);
    else bytes = Buffer.concat([bytes.subarray(0, at), bytes.subarray(at + 1 + random.below(3))]);
    bytes = Buffer.from(bytes);
  }
  return bytes;
}
