/**
 * The header `authorization` of a client's calls. Sends credentials only over TLS, or within this
 * machine, unless the application accepts the risk.
 */
import { defined } from '../../lib/assert.ts';
import { parseHostPort } from '../../runtime/net/host-port.ts';
import { isThisMachine } from '../../runtime/net/proxy.ts';
import { checkKeys, checkSecret, checkText, invalid } from '../arguments.ts';
import type { ClientOptions, Credentials } from '../client-options.ts';
import { InvalidArgumentError } from '../errors.ts';

export class Authorization {
  /** The header, or the function that returns the credentials for it. */
  readonly #source: string | (() => Credentials | Promise<Credentials>) | null;
  readonly #isEverywhere: boolean;

  /** Throws {@link InvalidArgumentError} for credentials that cannot be sent. */
  constructor({ credentials, tls, insecure = false }: Pick<ClientOptions, 'credentials' | 'tls' | 'insecure'>) {
    this.#source = typeof credentials === 'object' ? headerOf(credentials) : (credentials ?? null);
    this.#isEverywhere = insecure || tls !== undefined;
  }

  /** The header of a call to this address, `host:port`; null: none. */
  headerFor(address: string): string | null | Promise<string> {
    if (this.#source === null) return null;
    if (!this.#isEverywhere && !isThisMachine(hostOf(address))) {
      const message = `credentials: would be sent to ${address} unencrypted; use TLS, or accept it with the option insecure`;
      throw new InvalidArgumentError(message, 'credentials', 'connections with TLS, or within this machine');
    }
    const source = this.#source;
    return typeof source === 'string' ? source : Promise.resolve().then(source).then(headerOf);
  }
}

/**
 * Whether a header can carry the text. gRPC would reject any other text with an error that quotes
 * the secret.
 */
export function isToken(text: string): boolean {
  return /^[\x21-\x7e]+$/.test(text);
}

function hostOf(address: string): string {
  return defined(parseHostPort(address), 'an address that was checked').host;
}

function headerOf(credentials: Credentials): string {
  if ('token' in credentials) {
    checkKeys(credentials, ['token'], 'credentials');
    const token = checkSecret(credentials.token, 'credentials.token');
    if (isToken(token)) return `Bearer ${token}`;
    throw invalid('credentials.token', 'is not a token', 'ASCII without spaces');
  }
  checkKeys(credentials, ['username', 'password'], 'credentials');
  const username = checkText(credentials.username, 'credentials.username');
  const password = checkSecret(credentials.password, 'credentials.password');
  if (username.includes(':')) {
    throw invalid('credentials.username', 'has a colon', 'text without a colon');
  }
  return `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;
}
