/**
 * Parses the addresses of a client and normalizes them to `host:port`.
 */
import { parseHostPort, printHostPort } from '../../runtime/net/host-port.ts';
import { InvalidArgumentError } from '../errors.ts';

/** The default port of a server for clients. */
export const DEFAULT_PORT = 4000;

/** Matches the scheme that precedes `host:port` in the name of a gRPC target. */
const GRPC_SCHEME = /^(?:dns:(?:\/\/\/)?|ipv[46]:)(?=.+:\d+$)/u;

/** Returns each address as `host:port`. Throws InvalidArgumentError. */
export function readAddresses(addresses: string | readonly string[]): readonly string[] {
  const list: readonly unknown[] = typeof addresses === 'string' ? [addresses] : [...addresses];
  if (list.length === 0)
    throw new InvalidArgumentError('a client needs at least one address', 'addresses', 'at least one');
  return list.map((address, at) => {
    const place =
      typeof address === 'string' ? parseHostPort(address.trim().replace(GRPC_SCHEME, ''), DEFAULT_PORT) : null;
    if (place !== null) return printHostPort(place);
    const field = typeof addresses === 'string' ? 'addresses' : `addresses[${at}]`;
    const rule = 'host:port, with an IPv6 address in brackets: [::1]:4000';
    // What precedes an @ may be a password, and what follows a ? may be a token.
    const shown = typeof address === 'string' ? address.replace(/^.*@/su, '…@').replace(/\?.*/su, '?…') : address;
    throw new InvalidArgumentError(
      `${field}: ${JSON.stringify(shown)} is not an address; allowed: ${rule}`,
      field,
      rule,
    );
  });
}
