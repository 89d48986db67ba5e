/**
 * Imports text through standard input, in the process of the test.
 */
import { runInProcess } from '../processes/in-process.ts';

/** The input arrives in chunks that end anywhere, also within a character. */
export function importInto(
  { address }: { readonly address: string },
  input: string | Buffer,
  ...flags: string[]
): ReturnType<typeof runInProcess> {
  const bytes = Buffer.from(input);
  const size = bytes.length < 10_000 ? 7 : 4099;
  const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, n) =>
    bytes.subarray(size * n, size * (n + 1)),
  );
  return runInProcess(['import', '-', '--address', address, ...flags], chunks);
}
