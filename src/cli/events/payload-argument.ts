/**
 * Reads the data and metadata of an event from a flag: the value itself, a file (`@path`) or
 * standard input (`-`).
 */
import { isUtf8 } from 'node:buffer';
import { readFile } from 'node:fs/promises';
import { buffer as readAll } from 'node:stream/consumers';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { withoutByteOrderMark } from '../../lib/text/decode-text.ts';
import { chunksOf } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';

/** The bytes, with the media type detected from them. */
export interface Payload {
  readonly bytes: Buffer;
  readonly contentType: string;
}

/**
 * Returns the payload that the value of `flag` stands for. Throws a CommandFailure when the file
 * cannot be read.
 */
export async function readPayload(argument: string, flag: string, { stdin, interrupted }: Terminal): Promise<Payload> {
  if (argument === '-') return typed(await readAll(chunksOf(stdin, interrupted)));
  if (!argument.startsWith('@')) return typed(Buffer.from(argument));
  try {
    return typed(await readFile(argument.slice(1)));
  } catch (error) {
    throw new CommandFailure(`${flag}: cannot read the file: ${(error as Error).message}`, EXIT.usage, {
      cause: error,
    });
  }
}

/**
 * Throws a CommandFailure when a typed value looks like JSON but is invalid. Usually the shell has
 * removed a quote, and the event would store the broken text forever.
 */
export function refuseBrokenJson(argument: string, flag: string): void {
  if (!/^\s*[{["]/.test(argument)) return;
  try {
    JSON.parse(argument);
  } catch (error) {
    const advice = 'quote it for the shell, or store it as text with --content-type text/plain';
    throw new CommandFailure(
      `${flag}: looks like JSON but is invalid: ${(error as Error).message}; ${advice}`,
      EXIT.usage,
    );
  }
}

/** JSON without its byte order mark, which parsers reject. Any other payload is unchanged. */
export function unmarkedJson(payload: Payload): Payload {
  if (payload.contentType === 'application/json') return payload;
  const unmarked = typed(withoutByteOrderMark(payload.bytes));
  return unmarked.contentType === 'application/json' ? unmarked : payload;
}

function typed(bytes: Buffer): Payload {
  if (!isUtf8(bytes)) return { bytes, contentType: 'application/octet-stream' };
  try {
    JSON.parse(bytes.toString());
    return { bytes, contentType: 'application/json' };
  } catch {
    return { bytes, contentType: 'text/plain' };
  }
}
