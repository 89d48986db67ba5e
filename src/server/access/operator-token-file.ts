/**
 * Reads the token of the Kubernetes operator from its file, again whenever somebody presents
 * another one: the file may have been replaced.
 */
import { readFileSync } from 'node:fs';
import type { Settings } from '../../runtime/config/settings.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import type { Clock } from '../../lib/clock.ts';
import { secretText } from '../../lib/text/secret-text.ts';
import { OperatorToken } from '../../security/authentication/operator-token.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';

const FLAG = '--operator-token-file';
const CHARACTERS_MIN = 32;

/**
 * Returns null if the settings name no token file. Throws a CommandFailure if the file has no
 * token, except in a pod: members serve without the operator, so a mistake in its Secret must not
 * stop them.
 */
export function openOperatorToken(
  settings: Pick<Settings, 'operatorTokenFile' | 'kubernetesPod' | 'kubernetesPodIp'>,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): OperatorToken | null {
  const { operatorTokenFile: path, kubernetesPod, kubernetesPodIp } = settings;
  if (path === null) return null;
  let isRequired = kubernetesPod === null && kubernetesPodIp === null;
  const read = (): string | null => {
    try {
      return readToken(path);
    } catch (error) {
      const { message } = error as Error;
      if (isRequired) throw new CommandFailure(`${FLAG}: ${message}`, EXIT.usage, { cause: error });
      logger.warn('cannot read the operator token; an earlier one stays valid', { reason: message });
      return null;
    }
  };
  const token = new OperatorToken(read, clock);
  isRequired = false;
  return token;
}

function readToken(path: string): string {
  const token = secretText(readFileSync(path)).trim();
  if (token.length >= CHARACTERS_MIN && /^\S+$/.test(token)) return token;
  throw new Error(`${path} must contain one token of at least ${CHARACTERS_MIN} characters`);
}
