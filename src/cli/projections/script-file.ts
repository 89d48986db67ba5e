/**
 * Reads a projection's script from a file, or from standard input.
 */
import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { decodeText } from '../../lib/text/decode-text.ts';
import { chunksOf } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';

/** The flag that chooses the rules of a script, and its help. */
export const RULES_FLAG = ['--kurrent-rules', "run the script under KurrentDB's rules"] as const;

/** The path `-` stands for standard input. Throws a CommandFailure. */
export async function readScript(path: string, { stdin, interrupted }: Terminal): Promise<string> {
  const unreadable = (cause: unknown): never => {
    throw new CommandFailure(`cannot read the script: ${errorMessage(cause)}`, EXIT.usage, { cause });
  };
  const text = decodeText(
    await (path === '-' ? buffer(chunksOf(stdin, interrupted)) : readFile(path).catch(unreadable)),
  );
  return text ?? unreadable(`${path} is neither UTF-8 nor UTF-16 with a byte order mark`);
}
