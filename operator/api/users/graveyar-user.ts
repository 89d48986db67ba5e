/**
 * The custom resource GraveyarUser: its names in the API, its schema and its TypeScript type.
 */
import * as z from 'zod';
import { clusterStatus } from '../cluster-status.ts';
import { secretName } from '../kubernetes-fields.ts';
import { rules } from '../member-settings.ts';
import { grants } from './grants.ts';

export const USER_KIND = 'GraveyarUser';
export const USER_PLURAL = 'graveyarusers';

const DAY_SECONDS = 24 * 3600;
/**
 * Half of a token's lifetime is left at a renewal, and a kubelet needs up to 90 s to update a
 * mounted Secret.
 */
const LIFETIME_SECONDS_MIN = 300;

const label = z
  .string()
  .max(63)
  .regex(/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/);

/** `spec.cluster`. */
export const clusterReference = z
  .object({
    name: label.describe('Name of the GraveyarCluster.'),
    namespace: label
      .describe('Namespace of the GraveyarCluster. Default: the namespace of the resource.')
      .exactOptional(),
  })
  .meta(rules({ rule: 'self == oldSelf', message: 'is immutable: create another resource' }))
  .describe('The cluster. Its spec.access must name the namespace of the resource. Immutable.');

/** `spec`. */
export const userSpec = z
  .object({
    cluster: clusterReference,
    grants: grants.describe('What the user may do.'),
    secretName: secretName
      .describe('Name of the Secret that the operator keeps. Default: the name of the GraveyarUser. Immutable.')
      .exactOptional(),
    password: z
      .boolean()
      .default(false)
      .describe(
        'Adds username, password and a connection-string for KurrentDB clients to the Secret. The password does not expire.',
      ),
    mountPath: z
      .string()
      .max(256)
      .regex(/^(\/[-\w.]+)+$/)
      .default('/var/run/graveyar')
      .describe('Where pods mount the Secret. The connection string expects ca.crt there.'),
    tokenLifetimeSeconds: z
      .int()
      .min(LIFETIME_SECONDS_MIN)
      .max(365 * DAY_SECONDS)
      .default(30 * DAY_SECONDS)
      .describe(
        'How long a token is valid, from 5 minutes to 365 days. The operator renews the token after half of its lifetime, and when this field changes.',
      ),
  })
  .meta(
    rules({
      rule: 'has(self.secretName) == has(oldSelf.secretName) && (!has(self.secretName) || self.secretName == oldSelf.secretName)',
      message: 'secretName is immutable: create another GraveyarUser',
    }),
  )
  .describe('Desired state of the user.');

const condition = clusterStatus.shape.conditions.unwrap().element;

/** `status`. */
export const userStatus = z
  .object({
    observedGeneration: clusterStatus.shape.observedGeneration,
    user: z.string().max(128).describe('Name of the user in the store, for ACLs and in the audit.').exactOptional(),
    secretName: secretName.describe('The Secret with address, ca.crt and token.').exactOptional(),
    tokenExpiresAt: z
      .string()
      .meta({ format: 'date-time' })
      .describe('When the token in the Secret expires.')
      .exactOptional(),
    conditions: z
      .array(
        condition.extend({
          type: condition.shape.type.describe('Ready or Stalled.'),
          observedGeneration: condition.shape.observedGeneration.describe('Generation that the condition describes.'),
        }),
      )
      .max(16)
      .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['type'] })
      .describe(
        'Ready: the Secret is current, and the user has all its grants. Stalled: somebody must correct a mistake.',
      )
      .exactOptional(),
  })
  .describe('Observed state of the user.');

/** `status`. All fields are missing until the operator has seen the object. */
export type UserStatus = z.output<typeof userStatus>;

/** Validates an object as the API server returns it. */
export const graveyarUser = z.object({
  metadata: z.object({ name: z.string(), namespace: z.string(), uid: z.string() }),
  spec: userSpec,
});

/** The fields of an object that decide about its user. */
export type GraveyarUser = z.output<typeof graveyarUser>;
