/**
 * Finds the client's address behind proxies, for the audit and for the delay after failed logins.
 *
 * Invariant: an entry of `X-Forwarded-For` counts only if a trusted proxy has written it. Each
 * proxy appends the address of its own client, so the header is read from its end. No other header
 * counts, because a proxy passes on unchanged the headers that it does not set.
 */
import { isIP } from 'node:net';
import type { BlockList } from 'node:net';
import { defined } from '../../lib/assert.ts';
import { familyOf, parseSubnet } from '../../runtime/net/destinations.ts';
import type { RepeatedWarnings } from '../../runtime/telemetry/repeated-warnings.ts';

/** Some load balancers add the client's port. */
const ENTRY = /^(?:([\d.]+):\d+|\[([\da-f.:]+)\](?::\d+)?|([\da-f.:]+))$/i;

export class TrustedProxies {
  readonly #subnets: readonly BlockList[];
  readonly #warnings: Pick<RepeatedWarnings, 'warn'>;

  /** `subnets` must be valid for {@link parseSubnet}. */
  constructor(subnets: readonly string[], warnings: Pick<RepeatedWarnings, 'warn'>) {
    this.#subnets = subnets.map((text) => defined(parseSubnet(text) ?? undefined, `the subnet ${text}`));
    this.#warnings = warnings;
  }

  /**
   * Returns the client of a call that came from `peer` with this header. If a proxy has written
   * something other than an address, that proxy counts as the client.
   */
  clientOf(peer: string, forwardedFor: string | null): string {
    if (forwardedFor === null || !this.#trusts(peer)) return peer;
    let client = peer;
    for (const entry of forwardedFor.split(',').reverse()) {
      const [, withPort, bracketed, plain] = ENTRY.exec(entry.trim()) ?? [];
      const address = withPort ?? bracketed ?? plain ?? '';
      if (isIP(address) === 0) break;
      client = address;
      if (!this.#trusts(client)) break;
    }
    return client;
  }

  /** Warns if a failed login may delay all clients of a proxy that is not listed. */
  noteFailure(peer: string, forwardedFor: string | null): void {
    if (forwardedFor === null || this.#trusts(peer)) return;
    this.#warnings.warn('proxy', 'ignoring the header X-Forwarded-For of a failed login', {
      address: peer,
      advice: 'if this is your proxy, add it to --trusted-proxies; otherwise wrong passwords delay all its clients',
    });
  }

  #trusts(address: string): boolean {
    return this.#subnets.some((subnet) => subnet.check(address, familyOf(address)));
  }
}
