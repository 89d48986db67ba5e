/**
 * The fields that connect a primary and its standby, and the rules for changing them.
 *
 * Invariant: only `standby.promote` ends a standby, and a cluster never becomes one. So a reverted
 * or repeated spec neither begins a promotion nor undoes it.
 */
import * as z from 'zod';
import { HAS_BEGUN, inStatus } from './bootstrap.ts';

const LABEL = '[a-z0-9]([-a-z0-9]*[a-z0-9])?';
const DOMAIN = `${LABEL}(\\.${LABEL})+`;

/** The limit leaves room for the name of a pod. */
const domain = z
  .string()
  .max(200)
  .regex(new RegExp(`^${DOMAIN}$`));

export const peerDomain = domain.describe(
  'DNS domain in which members reach each other. You must make <pod>.<peerDomain>:4002 lead to each pod, even one that is not ready, from this site and the other site. Your own certificates must cover *.<peerDomain>, and the previous domain during a change. A change restarts members one at a time. Default: <name>-peers.<namespace>.svc.',
);

export const standbyHost = z
  .string()
  .max(253)
  .regex(new RegExp(`^${LABEL}-0-0\\.${DOMAIN}$`))
  .describe(
    'Host of the standby of this cluster: <its name>-0-0.<its peerDomain>. The operator adds the standby as a learner, and drops it when this field is removed. Your own certificates need a name in the domain of the standby.',
  );

export const standby = z
  .object({
    primaryDomain: domain.describe('The peerDomain of the primary. Your own certificates need a name in that domain.'),
    promote: z
      .enum(['PrimaryIsStoppedOrCutOff'])
      .describe(
        'Makes the standby a new cluster, which cannot be undone. The value is your statement that no application can reach the primary, now or later. Events that the standby has not received are lost.',
      )
      .exactOptional(),
  })
  .describe(
    'Makes a new GraveyarCluster the standby of another one: a single learner, which the primary names in standbyHost. Not allowed with bootstrap or storage.cql. You can remove this field after the promotion.',
  );

export const standbyStatus = z
  .object({
    lagSeconds: z
      .int()
      .nonnegative()
      .describe('How far the standby is behind the primary. Not set while that is unknown.')
      .exactOptional(),
    completeUntil: z
      .string()
      .max(40)
      .describe('The standby has all events that were acknowledged before this time. Not set until it has caught up.')
      .exactOptional(),
    claimUid: z.string().max(64).describe('The uid of the volume claim with these events.').exactOptional(),
    promotedAt: z.string().max(40).describe('When the promotion began.').exactOptional(),
  })
  .describe('Set if the cluster is or was a standby.');

export type StandbySpec = z.output<typeof standby>;
export type StandbyStatus = z.output<typeof standbyStatus>;

/** Rules for `spec`. */
export const STANDBY_SPEC_RULES = [
  { rule: '!has(self.standby) || !has(self.bootstrap)', message: 'standby cannot be combined with bootstrap' },
  {
    rule: '!has(self.storage.cql) || !(has(self.standby) || has(self.standbyHost) || has(self.peerDomain))',
    message: 'standby, standbyHost and peerDomain cannot be combined with storage.cql: let the database replicate',
  },
];

/** Rules for the whole object. A promoted cluster accepts the spec of its promotion again. */
export const STANDBY_RULES = [
  {
    rule: `has(self.spec.standby) || !has(oldSelf.spec.standby) || ${inStatus('clusterId')}`,
    message:
      'standby cannot be removed before the promotion has ended: set standby.promote and wait for status.clusterId, or delete the GraveyarCluster',
  },
  {
    rule: `!has(self.spec.standby) || has(oldSelf.spec.standby) && (has(self.spec.standby.promote) || !${HAS_BEGUN}) || has(self.spec.standby.promote) && ${inStatus('clusterId')}`,
    message:
      'a promotion cannot be undone, and a cluster cannot become a standby: keep standby.promote, or create the standby as a new GraveyarCluster without volumes',
  },
];
