/**
 * Files with secrets that a server needs only until its data directory has a member.
 */
import { existsSync, readFileSync } from 'node:fs';
import { REJOIN_FILE } from '../../cluster/self-repair.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { secretText } from '../../lib/text/secret-text.ts';

/**
 * Reads the file that `flag` names. Returns null if the flag is not set, or if the file is missing
 * and no longer needed. Throws a CommandFailure when the file cannot be read, or is not text.
 */
export function readSecretFile(flag: string, path: string | null, dataDirectory: string): string | null {
  if (path === null || (!existsSync(path) && hasMember(dataDirectory))) return null;
  try {
    return secretText(readFileSync(path));
  } catch (error) {
    throw new CommandFailure(`${flag}: ${(error as Error).message}`, EXIT.usage, { cause: error });
  }
}

/**
 * Whether a member has used the directory. One that has discarded its data to join again is a
 * member too, although it has no identity until it starts.
 */
function hasMember(dataDirectory: string): boolean {
  return ['identity.json', REJOIN_FILE].some((name) => existsSync(`${dataDirectory}/${name}`));
}
