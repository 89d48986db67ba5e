/**
 * Reads the password of the first administrator.
 */
import type { Settings } from '../../runtime/config/settings.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { readSecretFile } from './secret-file.ts';

type PodSettings = Pick<Settings, 'adminPasswordFile' | 'operatorTokenFile' | 'kubernetesPod' | 'kubernetesPodIp'>;
type PasswordSettings = PodSettings & Pick<Settings, 'adminPassword' | 'dataDirectory' | 'minPasswordLength'>;

/**
 * Returns the file whose password must always work. In a pod of the operator, this is the file of
 * the Secret. The result is null if the password only creates the user. No flag asks for this,
 * because the operator also runs earlier images, which refuse flags and variables that they do not
 * know.
 */
export function keptPasswordFile(settings: PodSettings): string | null {
  const { adminPasswordFile, operatorTokenFile, kubernetesPod, kubernetesPodIp } = settings;
  return operatorTokenFile !== null && (kubernetesPod ?? kubernetesPodIp) !== null ? adminPasswordFile : null;
}

/**
 * Returns the password of the first administrator, or null if none is set. Throws a CommandFailure
 * if it is too short or cannot be read. To be called before the member is opened: a server that has
 * data no longer needs the file.
 */
export function readAdminPassword(settings: PasswordSettings): string | null {
  try {
    return readValidPassword(settings);
  } catch (error) {
    // A mistake in the Secret must not stop members. The leader logs the mistake, and takes the
    // password once it is valid.
    if (error instanceof CommandFailure && keptPasswordFile(settings) !== null) return null;
    throw error;
  }
}

function readValidPassword(settings: PasswordSettings): string | null {
  const { adminPassword, adminPasswordFile, dataDirectory, minPasswordLength } = settings;
  const password = adminPassword ?? readSecretFile('--admin-password-file', adminPasswordFile, dataDirectory);
  if (password === null || Buffer.byteLength(password) >= minPasswordLength) return password;
  const message = `the password of "admin" must have at least ${minPasswordLength} bytes (--min-password-length)`;
  throw new CommandFailure(message, EXIT.usage);
}
