/**
 * Finds the last complete line of a file by reading only its end, so that an export can continue
 * after it. Does not change the file: the caller must first check that it is an export.
 */
import { open } from 'node:fs/promises';
import { LINE_BYTES_MAX } from '../input/line-source.ts';

const NEWLINE = 0x0a;

export interface LastLine {
  /** The line without its newline; null when the file has no complete line. */
  readonly line: string | null;
  /** The incomplete rest after the line. Empty unless writing was interrupted. */
  readonly torn: string;
  /** The offset of the next line, in bytes. */
  readonly offset: number;
}

/**
 * Returns the end of the file, or null when it is empty or missing. Reads at most twice the maximum
 * length of a line. Passes over the last lines for which `isSkipped` holds.
 */
export async function lastCompleteLine(path: string, isSkipped: (line: string) => boolean): Promise<LastLine | null> {
  const file = await open(path, 'r').catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  });
  if (file === null) return null;
  try {
    const { size } = await file.stat();
    if (size === 0) return null;
    const start = Math.max(0, size - 2 * LINE_BYTES_MAX);
    const tail = Buffer.alloc(size - start);
    await file.read(tail, 0, tail.length, start);
    let end = tail.lastIndexOf(NEWLINE);
    const torn = tail.toString('utf8', end + 1);
    while (end >= 0) {
      const before = tail.subarray(0, end).lastIndexOf(NEWLINE);
      const line = tail.toString('utf8', before + 1, end);
      if (!isSkipped(line)) return { line, torn, offset: start + end + 1 };
      end = before;
    }
    return { line: null, torn, offset: 0 };
  } finally {
    await file.close();
  }
}
