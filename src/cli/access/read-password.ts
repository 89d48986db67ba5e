/**
 * Reads a password from a file or from standard input.
 */
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { secretText } from '../../lib/text/secret-text.ts';
import { readPayload } from '../events/payload-argument.ts';
import type { Terminal } from '../terminal.ts';

/**
 * Returns the password that `--password-file` names. Throws a CommandFailure when there is none.
 */
export async function readPassword(path: string, terminal: Terminal): Promise<string> {
  const { bytes } = await readPayload(path === '-' ? path : `@${path}`, '--password-file', terminal);
  try {
    const text = secretText(bytes);
    if (text !== '') return text;
  } catch (cause) {
    throw new CommandFailure(`--password-file: ${(cause as Error).message}`, EXIT.usage, { cause });
  }
  throw new CommandFailure('--password-file: contains no password', EXIT.usage);
}
