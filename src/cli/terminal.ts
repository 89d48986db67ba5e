/**
 * The environment of a command: its streams, environment variables and clock. They are passed in,
 * so commands use no globals. {@link write} respects back-pressure.
 */
import { once } from 'node:events';
import { addAbortSignal } from 'node:stream';
import type { Readable, Writable } from 'node:stream';
import { stopIfInterrupted } from '../runtime/exit/failure.ts';
import type { Clock } from '../lib/clock.ts';
import { printable } from '../lib/text/printable.ts';

export interface Terminal {
  readonly stdin: Readable & { readonly isTTY?: boolean };
  readonly stdout: Writable & { readonly isTTY?: boolean; readonly columns?: number };
  readonly stderr: Writable & { readonly isTTY?: boolean; readonly columns?: number };
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  /**
   * Aborted by SIGINT, SIGTERM and SIGHUP, with the signal's name as the reason. Long-running
   * commands must then end.
   */
  readonly interrupted: AbortSignal;
  /**
   * Until the returned function is called, SIGHUP calls `listener` instead of interrupting the
   * command, unless the terminal that the command runs in was closed.
   */
  readonly onReload?: (listener: () => void) => () => void;
}

/**
 * Writes to the stream and waits until it accepts more. Rejects with the stream's error, even if an
 * earlier write caused it.
 */
export async function write(stream: Writable, text: string): Promise<void> {
  if (stream.errored !== null) throw stream.errored;
  if (!stream.write(text)) await once(stream, 'drain');
}

/** Yields the chunks of an input. Throws when the command is interrupted, even if none arrives. */
export async function* chunksOf(input: Readable, interrupted: AbortSignal): AsyncIterable<Uint8Array> {
  try {
    yield* addAbortSignal(interrupted, input) as AsyncIterable<Uint8Array>;
  } catch (error) {
    stopIfInterrupted(interrupted);
    throw error;
  }
}

/** Writes a value as one line of JSON, with all control characters escaped. */
export function writeJson(stream: Writable, value: unknown): Promise<void> {
  return write(stream, `${printable(JSON.stringify(value))}\n`);
}

/** Returns a function that prints a warning on standard error. */
export function warningsTo({ stderr }: Terminal): (message: string) => void {
  return (message) => {
    stderr.write(`graveyar: ${message}\n`);
  };
}
