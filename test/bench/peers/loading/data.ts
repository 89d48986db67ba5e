/**
 * The data of the comparison of loads: streams of five events that lie far apart, each tagged with
 * its stream. Filling takes minutes, so the filled directories are kept in the temporary one.
 */
import { execFile } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

export const EVENTS_EACH = 5;
export const HOT_STREAMS = 1_000;
/** `npm run bench -- peers --streams N` sets it before any system starts. */
export const size = { streams: 1_000_000 };

export const streamOf = (number: number): string => `order-${number}`;
/** One of the first `among` streams. */
export const anyStream = (among = size.streams): string => streamOf(Math.floor(Math.random() * among));

/**
 * Calls `write` with all events in order, as lists of their streams, `inFlight` lists at a time.
 */
export async function writeAll(
  listLength: number,
  inFlight: number,
  write: (streams: string[]) => Promise<unknown>,
): Promise<void> {
  for (let round = 1; round <= EVENTS_EACH; round++) {
    console.error(`filling: event ${round} of ${EVENTS_EACH} of each stream`);
    let next = 0;
    const writer = async (): Promise<void> => {
      while (next < size.streams) {
        const first = next;
        next = Math.min(size.streams, next + listLength);
        await write(Array.from({ length: next - first }, (_, at) => streamOf(first + at)));
      }
    };
    await Promise.all(Array.from({ length: inFlight }, writer));
  }
}

/**
 * Copies the filled data of a system into `directory`. `fill` makes it once, and stops its server.
 */
export async function copyFilled(
  system: string,
  directory: string,
  fill: (directory: string) => Promise<void>,
): Promise<void> {
  // PostgreSQL's user cannot reach a cache in the home directory.
  const kept = join(tmpdir(), `graveyar-filled-${system}-${size.streams}`);
  if (!existsSync(kept)) {
    rmSync(`${kept}.partial`, { recursive: true, force: true });
    mkdirSync(`${kept}.partial`);
    chmodSync(`${kept}.partial`, 0o755);
    await fill(`${kept}.partial`);
    renameSync(`${kept}.partial`, kept);
  }
  await promisify(execFile)('cp', ['-a', `${kept}/.`, directory]);
  await promisify(execFile)('sync', ['-f', directory]);
}

/** The last of the events of a load. Throws if some are missing. */
export function checked<T>(events: readonly T[]): T {
  const last = events.at(-1);
  if (last === undefined || events.length < EVENTS_EACH) throw new Error(`a load found ${events.length} events`);
  return last;
}
