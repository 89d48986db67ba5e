/**
 * Settings that hold member addresses, alone or in lists.
 */
import * as z from 'zod';
import { parseDestination, parseSubnet } from '../net/destinations.ts';
import { parseHostPort } from '../net/host-port.ts';
import { joinLists } from './setting.ts';
import type { Setting } from './setting.ts';

/** One entry of a static member list. */
export interface NamedAddress {
  readonly name: string;
  /** `host:port`. */
  readonly address: string;
}

/** Maximum length of a member name, in bytes. */
export const LONGEST_NAME = 63;

/** The most members that a cluster may have; see `src/cluster/membership/member.ts`. */
const MEMBERS_MAX = 64;

/** An optional `host:port`. */
export function optionalAddressSetting(description: string): Setting<string | null> {
  const rule = 'must be an address like "10.0.0.1:4000"';
  const schema = z
    .string({ error: rule })
    .refine((text) => parseHostPort(text) !== null, rule)
    .nullable();
  return { description, placeholder: '<host:port>', fallback: null, schema, print: (value) => value ?? '' };
}

/** An optional comma-separated list of `host:port`. `port`: the usual one, for errors. */
export function addressListSetting(description: string, port: number): Setting<readonly string[] | null> {
  const rule = `must be addresses with ports, like "10.0.0.1:${port},10.0.0.2:${port}"`;
  const schema = z
    .string({ error: rule })
    .transform((text, context) => {
      const addresses = text.split(',').map((part) => part.trim());
      if (addresses.every((address) => parseHostPort(address) !== null)) return addresses;
      context.addIssue(rule);
      return z.NEVER;
    })
    .nullable();
  return { description, placeholder: '<list>', fallback: null, schema, print: printList, addUp: joinLists };
}

/** An optional comma-separated list of host names. */
export function hostListSetting(description: string): Setting<readonly string[] | null> {
  const rule = 'must be host names without scheme and port, like "store.example.com,store"';
  return listSetting(description, rule, (name) => /^[\w.-]+$/.test(name));
}

/** An optional comma-separated list of what {@link parseDestination} accepts. */
export function destinationListSetting(description: string): Setting<readonly string[] | null> {
  const rule =
    'must be hosts or subnets without scheme and path, like "hooks.example.com:443,*.example.org,10.1.0.0/16"';
  return listSetting(description, rule, (entry) => parseDestination(entry) !== null);
}

/** An optional comma-separated list of IP addresses and subnets. */
export function subnetListSetting(description: string): Setting<readonly string[] | null> {
  const rule = 'must be IP addresses or subnets without ports, like "127.0.0.1,10.1.0.0/16,fd00::/64"';
  return listSetting(description, rule, (entry) => parseSubnet(entry) !== null);
}

function listSetting(
  description: string,
  rule: string,
  isValid: (entry: string) => boolean,
): Setting<readonly string[] | null> {
  const schema = z
    .string({ error: rule })
    .transform((text) => text.split(',').map((part) => part.trim()))
    .refine((entries) => entries.every(isValid), rule)
    .nullable();
  return { description, placeholder: '<list>', fallback: null, schema, print: printList, addUp: joinLists };
}

/** An optional comma-separated list of `name=host:port`, with unique names and addresses. */
export function memberListSetting(description: string): Setting<readonly NamedAddress[] | null> {
  const rule = `must be members like "a=10.0.0.1:4002,b=10.0.0.2:4002", at most ${MEMBERS_MAX}, with unique names and addresses`;
  const schema = z
    .string({ error: rule })
    .transform((text, context) => {
      const members = text.split(',').map(parseMember);
      const found = members.filter((member) => member !== null);
      const names = new Set(found.map(({ name }) => name));
      const addresses = new Set(found.map(({ address }) => address));
      const areUnique = names.size === members.length && addresses.size === members.length;
      if (areUnique && members.length <= MEMBERS_MAX) return found;
      context.addIssue(rule);
      return z.NEVER;
    })
    .nullable();
  const print = (value: readonly NamedAddress[] | null): string =>
    value?.map(({ name, address }) => `${name}=${address}`).join(',') ?? '';
  return { description, placeholder: '<list>', fallback: null, schema, print, addUp: joinLists };
}

function printList(value: readonly string[] | null): string {
  return value?.join(',') ?? '';
}

function parseMember(text: string): NamedAddress | null {
  const equals = text.indexOf('=');
  const name = text.slice(0, Math.max(0, equals)).trim();
  const address = text.slice(equals + 1).trim();
  if (name === '' || Buffer.byteLength(name) > LONGEST_NAME || parseHostPort(address) === null) return null;
  return { name, address };
}
