/**
 * `spec.security` of a GraveyarCluster: whether its members require TLS and authentication, and the
 * rules for changing that. Members with and without TLS cannot connect to each other, so
 * `Preferred` is the intermediate step. The operator does not take both steps by itself, because
 * only users know when their clients have credentials.
 */
import { z } from 'zod';
import type { Rule } from './member-settings.ts';

/** The modes, from the least secure to the most secure. */
export const SECURITY_MODES = ['Disabled', 'Preferred', 'Required'] as const;

/** `spec.security.mode`. */
export type SecurityMode = (typeof SECURITY_MODES)[number];

/** A DNS name, possibly with a wildcard, or an IP address. */
const host = z
  .string()
  .min(1)
  .max(253)
  .regex(/^(\*\.)?[A-Za-z0-9:]([-A-Za-z0-9.:]*[A-Za-z0-9:])?$/);

export const security = z.object({
  mode: z
    .enum(SECURITY_MODES)
    .default('Disabled')
    .describe(
      'Required: connections need TLS, and clients need a user. Preferred: members also accept connections without TLS, and clients without a user; it lies between the other two, as the mode cannot change from one to the other at once. Disabled: clients need no user, and only connections for which tls names certificates are encrypted.',
    ),
  hosts: z
    .array(host)
    .max(16)
    .default([])
    .describe(
      'Additional DNS names and IP addresses at which clients reach the cluster, such as that of a load balancer. The certificates that the operator issues are valid for them.',
    ),
});

const CHANGES_TLS = (from: SecurityMode, to: SecurityMode): string =>
  `(oldSelf.security.mode == '${from}' && self.security.mode == '${to}')`;
const SAME_TLS =
  '(has(self.tls) && has(self.tls.client)) == (has(oldSelf.tls) && has(oldSelf.tls.client)) && (has(self.tls) && has(self.tls.peers)) == (has(oldSelf.tls) && has(oldSelf.tls.peers))';

/** Certificates cannot be added or removed, except where TLS is turned on or off with them. */
export const TLS_RULE: Rule = {
  rule: `${CHANGES_TLS('Disabled', 'Preferred')} || ${CHANGES_TLS('Preferred', 'Disabled')} || (${SAME_TLS})`,
  message:
    'tls cannot be added or removed later, except together with a change of security.mode from Disabled to Preferred or back: members with and without TLS cannot connect to each other',
};

const HAS_TLS = (self: string): string =>
  `(has(${self}.spec.tls) && has(${self}.spec.tls.client) && has(${self}.spec.tls.peers))`;

/**
 * A rule for the whole object. All members must run with Preferred before any of them may require
 * or refuse TLS. If TLS is on anyway, only authentication changes.
 */
export const MODE_RULE: Rule = {
  rule: [
    'self.spec.security.mode == oldSelf.spec.security.mode',
    "self.spec.security.mode == 'Preferred'",
    "(has(self.status) && has(self.status.security) && self.status.security == 'Preferred')",
    `(${HAS_TLS('self')} && ${HAS_TLS('oldSelf')})`,
  ].join(' || '),
  messageExpression:
    "'spec.security.mode cannot change from ' + oldSelf.spec.security.mode + ' to ' + self.spec.security.mode + ' at once: set it to Preferred, wait until status.security is Preferred, and change the clients'",
};
