/**
 * `spec.security` of a GraveyarCluster: whether its members require TLS and authentication, and the
 * rules for changing that. Members with and without TLS cannot connect to each other, so
 * `Preferred` is the intermediate step. The operator does not take both steps by itself, because
 * only users know when their clients have credentials.
 */
import * as z from 'zod';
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
    .default('Required')
    .describe(
      'Required: connections need TLS, and clients need a user. Preferred: members also accept connections without TLS, and clients without a user. A change between Disabled and Required must go through Preferred, unless the cluster hibernates. Disabled: clients need no user, and only connections for which tls names certificates are encrypted.',
    ),
  hosts: z
    .array(host)
    .max(16)
    .default([])
    .describe(
      'Additional DNS names and IP addresses at which clients reach the cluster, such as that of a load balancer. The certificates that the operator issues are valid for them.',
    ),
});

/** The Secrets of which members trust `ca.crt`. */
export const TRUSTED_PARTS = ['client', 'peers', 'clientAuthority'] as const;
export type TrustedPart = (typeof TRUSTED_PARTS)[number];

/** Three bundles must fit into the 256 KiB of a pod's annotations. */
export const BUNDLE_BYTES_MAX = 65_536;

const text = (max: number, description: string): z.ZodExactOptional<z.ZodString> =>
  z.string().max(max).describe(description).exactOptional();

const tlsSecrets = z.object({
  client: text(253, 'Secret with the certificate for clients.'),
  peers: text(253, 'Secret with the certificate for other members.'),
  clientAuthority: text(253, 'Secret with the authority of client certificates.'),
  operator: text(253, 'Secret with the client certificate of the operator.'),
});

const tlsMove = z.object({
  phase: z
    .enum(['Trusting', 'Switching'])
    .describe('Trusting: members restart to trust both authorities. Switching: they restart with the new Secrets.'),
  since: z.string().max(40).describe('When the authorities last changed.'),
  to: tlsSecrets.describe('The new Secrets.'),
  authorities: z
    .object({
      client: text(BUNDLE_BYTES_MAX, 'The authorities that clients must trust.'),
      peers: text(BUNDLE_BYTES_MAX, 'The authorities for connections between members.'),
      clientAuthority: text(BUNDLE_BYTES_MAX, 'The authorities of client certificates.'),
    })
    .describe('The old and the new authorities, in PEM.'),
});

/** `status.tls`. */
export const tlsStatus = z.object({
  secrets: tlsSecrets.describe(
    'The Secrets that the members use. During a move to other certificates, these are the old Secrets.',
  ),
  move: tlsMove.describe('Only set while members move to certificates of another authority.').exactOptional(),
});

export type TlsStatus = z.output<typeof tlsStatus>;
export type TlsSecrets = z.output<typeof tlsSecrets>;
export type TlsMove = z.output<typeof tlsMove>;

const CHANGES_TLS = (from: SecurityMode, to: SecurityMode): string =>
  `(oldSelf.security.mode == '${from}' && self.security.mode == '${to}')`;
const SAME_TLS =
  '(has(self.tls) && has(self.tls.client)) == (has(oldSelf.tls) && has(oldSelf.tls.client)) && (has(self.tls) && has(self.tls.peers)) == (has(oldSelf.tls) && has(oldSelf.tls.peers))';

const STAYS_SECURED = "(oldSelf.security.mode != 'Disabled' && self.security.mode != 'Disabled')";

/** Where the operator issues no certificates, adding or removing one turns TLS on or off. */
export const TLS_RULE: Rule = {
  rule: `${STAYS_SECURED} || ${CHANGES_TLS('Disabled', 'Preferred')} || ${CHANGES_TLS('Preferred', 'Disabled')} || (${SAME_TLS})`,
  message:
    'tls cannot be added or removed later while security.mode is Disabled, except together with a change to Preferred or back: members with and without TLS cannot connect to each other',
};

const HAS_TLS = (self: string): string =>
  `(has(${self}.spec.tls) && has(${self}.spec.tls.client) && has(${self}.spec.tls.peers))`;

/**
 * A rule for the whole object. All members must run with Preferred before any of them may require
 * or refuse TLS. If TLS is on anyway, only authentication changes. A hibernation stops all members.
 */
export const MODE_RULE: Rule = {
  rule: [
    'self.spec.security.mode == oldSelf.spec.security.mode',
    "self.spec.security.mode == 'Preferred'",
    "(has(self.status) && has(self.status.security) && self.status.security == 'Preferred')",
    '(has(self.spec.hibernate) && self.spec.hibernate)',
    `(${HAS_TLS('self')} && ${HAS_TLS('oldSelf')})`,
  ].join(' || '),
  messageExpression:
    "'spec.security.mode cannot change from ' + oldSelf.spec.security.mode + ' to ' + self.spec.security.mode + ' at once: set it to Preferred, wait until status.security is Preferred, and change the clients'",
};
