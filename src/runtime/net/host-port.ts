/**
 * The only parser and printer of `host:port`. Knows no sockets and no name resolution.
 */

/** A host and a port. An IPv6 address has no brackets here. */
export interface HostPort {
  readonly host: string;
  /** 1 to 65,535. */
  readonly port: number;
}

/** An IPv6 address needs brackets and may have a zone (`[fe80::1%eth0]:4000`). */
const HOST_PORT = /^(?:\[([0-9A-Fa-f:.]+(?:%[\w.-]+)?)\]|([^\s:/,=@[\]]+))(?::(\d{1,5}))?$/;
const PORT_MAX = 65_535;

/** Parses `host:port`, or `host` alone when there is a `defaultPort`. Null for any other text. */
export function parseHostPort(text: string, defaultPort?: number): HostPort | null {
  const [, address, name, digits] = HOST_PORT.exec(text) ?? [];
  const host = address ?? name;
  const port = digits === undefined ? defaultPort : Number(digits);
  if (host === undefined || port === undefined || port < 1 || port > PORT_MAX) return null;
  return { host, port };
}

/** Whether only this machine can reach a server that listens on the host. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(\.\d+){3}$/.test(host);
}

/** Formats the parts as `host:port` again. */
export function printHostPort({ host, port }: HostPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Whether a server that listens on this host listens on all addresses: `::` or `0.0.0.0`. */
export function isEverywhere(host: string): boolean {
  return /^[0:.]+$/.test(host);
}

/** Returns the host and port of an http or https URL. */
export function placeOf({ hostname, port, protocol }: URL): HostPort {
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port) || (protocol === 'https:' ? 443 : 80) };
}
