/**
 * Reads the password of the first administrator.
 */
import type { Settings } from '../../config/settings.ts';
import { limits } from '../../domain/limits.ts';
import { EXIT } from '../../exit/exit-code.ts';
import { CommandFailure } from '../../exit/failure.ts';
import { readSecretFile } from './secret-file.ts';

type PasswordSettings = Pick<Settings, 'adminPassword' | 'adminPasswordFile' | 'dataDirectory'>;

/**
 * The password of the first administrator; null: none is set. Throws a CommandFailure if it is too
 * short or cannot be read. To be called before the member is opened: a server that has data no
 * longer needs the file.
 */
export function readAdminPassword(settings: PasswordSettings): string | null {
  const { adminPassword, adminPasswordFile, dataDirectory } = settings;
  const password = adminPassword ?? readSecretFile('--admin-password-file', adminPasswordFile, dataDirectory);
  if (password === null || Buffer.byteLength(password) >= limits.passwordBytesMin) return password;
  throw new CommandFailure(`the password of "admin" must have at least ${limits.passwordBytesMin} bytes`, EXIT.usage);
}
