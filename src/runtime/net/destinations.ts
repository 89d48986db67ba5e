/**
 * A list of the hosts and addresses to which a server may connect on behalf of its users. Pure.
 *
 * Invariant: a name allows only public addresses, because whoever controls its DNS records could
 * point it at the server's own network. Other addresses must be listed themselves. The name of a
 * Kubernetes Service also allows the addresses of a cluster, because the cluster's DNS answers it.
 */
import { BlockList, isIP } from 'node:net';
import type { HostPort } from './host-port.ts';

export interface AllowedDestination {
  /** A name, `*.domain`, `*`, or a set of addresses. */
  readonly hosts: string | BlockList;
  /** Null allows every port. */
  readonly port: number | null;
}

const LOOPBACK = subnets('127.0.0.0/8 ::1/128');
/** A BlockList also applies these ranges to the IPv6 form of an IPv4 address. */
const NOT_PUBLIC = subnets(
  '0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 192.168.0.0/16 ' +
    '198.18.0.0/15 224.0.0.0/3 ::/96 64:ff9b::/32 2001::/32 2002::/16 fc00::/6',
);
const SERVICE = /\.svc(?:\.cluster\.local)?\.?$/;
/** The ranges from which clusters take the addresses of Services and pods. */
const IN_CLUSTER = subnets('10.0.0.0/8 100.64.0.0/10 172.16.0.0/12 192.168.0.0/16 198.18.0.0/15 240.0.0.0/4 fc00::/7');
/** Some clouds have their metadata service within those ranges. */
const METADATA = subnets('100.100.100.200/32 fd00:ec2::/32 fd20:ce::254/128');

/** Returns whether the host, or the entry of a list, names Services of Kubernetes. */
export function isService(host: string): boolean {
  return SERVICE.test(host);
}

/** Parses a name, `*.domain`, `*`, an address or a subnet, with an optional port. Null: invalid. */
export function parseDestination(text: string): AllowedDestination | null {
  const [, bracketed, plain, digits] = /^(?:\[(.+)\]|([^:]+))(?::(\d+))?$/.exec(text) ?? [];
  const host = (bracketed ?? plain ?? text).toLowerCase();
  const port = digits === undefined ? null : Number(digits);
  if (port !== null && (port < 1 || port > 65_535)) return null;
  if (host === 'localhost') return { hosts: LOOPBACK, port };
  if (/^(?:\*|(?:\*\.)?(?:[\w-]+\.)*[a-z][\w-]*)$/.test(host)) return { hosts: host, port };
  const hosts = parseSubnet(host);
  return hosts === null ? null : { hosts, port };
}

/** Parses an address, or a subnet such as `10.0.0.0/8`. Returns null if the text is neither. */
export function parseSubnet(text: string): BlockList | null {
  const [, address = '', prefix] = /^([\da-f.:]+)(?:\/(\d+))?$/i.exec(text) ?? [];
  const bits = isIP(address) === 4 ? 32 : 128;
  if (isIP(address) === 0 || Number(prefix ?? bits) > bits) return null;
  return subnets(`${address}/${prefix ?? bits}`);
}

/**
 * Returns whether the list allows a connection to the host at this address. Without an address, it
 * returns whether any address of the host could be allowed. A Service that is an alias of
 * another name (ExternalName) counts as an ordinary name.
 */
export function allows(
  list: readonly AllowedDestination[],
  place: HostPort,
  address: string | null,
  isAlias = false,
): boolean {
  const name = place.host.replace(/\.$/, '');
  const known = isIP(name) === 0 ? address : name;
  // An entry that ends in .svc also names the same Services by their full names.
  const names = [name, name.replace(/\.svc\.cluster\.local$/, '.svc')];
  return list.some(({ hosts, port }) => {
    if (port !== null && port !== place.port) return false;
    if (typeof hosts !== 'string') return known === null || hosts.check(known, familyOf(known));
    const isNamed = names.some((one) => (hosts.startsWith('*') ? one.endsWith(hosts.slice(1)) : one === hosts));
    if (!isNamed || known === null) return isNamed;
    const isIn = (ranges: BlockList): boolean => ranges.check(known, familyOf(known));
    return !isIn(NOT_PUBLIC) || (isService(hosts) && !isAlias && isIn(IN_CLUSTER) && !isIn(METADATA));
  });
}

/** Returns whether the list has the host's full name, without a wildcard. */
export function namesExactly(list: readonly AllowedDestination[], place: HostPort): boolean {
  if (place.host.startsWith('*')) return false;
  return list.some(({ hosts, port }) => hosts === place.host && (port ?? place.port) === place.port);
}

function subnets(text: string): BlockList {
  const list = new BlockList();
  for (const subnet of text.split(' ')) {
    const [address = '', prefix] = subnet.split('/');
    list.addSubnet(address, Number(prefix), familyOf(address));
  }
  return list;
}

/** Returns the family of an address, as a BlockList names it. */
export function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 4 ? 'ipv4' : 'ipv6';
}
