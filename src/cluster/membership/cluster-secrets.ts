/**
 * The secrets of a cluster: the key by which its members recognise each other, and the invitations
 * to join. They are part of the configuration, so that every member has them and no leader change
 * loses them. Must never be logged or shown.
 *
 * Pure: decides about invitations.
 */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import * as z from 'zod';

/** Lets one process join, once. */
export interface Invitation {
  /** SHA-256 of its token, in hexadecimal: the configuration does not reveal the token. */
  readonly tokenHash: string;
  /** Microseconds since the epoch. */
  readonly expiresAt: number;
  /**
   * The member that used it. That member may ask again, in case it missed the answer. Null: unused.
   */
  readonly usedBy: number | null;
  /** The quarantined member that the new one replaces. Absent: the new one replaces none. */
  readonly replaces?: number | undefined;
}

export interface ClusterSecrets {
  /**
   * 32 random bytes in base64url, made with the cluster. Null: the cluster was created before keys
   * existed, and its key is derived from its ids; see {@link credentialsOf}.
   */
  readonly key: string | null;
  /** Accepted besides `key`, while the key is rotated; see key-rotation.ts. */
  readonly otherKey?: string | undefined;
  /** Number of steps of all rotations so far; three make one rotation. Absent: 0. */
  readonly keyStep?: number | undefined;
  readonly invitations: readonly Invitation[];
}

/** The part of the secrets that a rotation changes. */
export type ClusterKeys = Pick<ClusterSecrets, 'key' | 'otherKey' | 'keyStep'>;

/** For a process without a cluster, and for a cluster that was created before keys existed. */
export const NO_SECRETS: ClusterSecrets = { key: null, invitations: [] };

/** Schemas of the invitations and secrets in the configuration. */
export const INVITATIONS_SCHEMA = z
  .array(
    z.strictObject({
      tokenHash: z.string().length(64),
      expiresAt: z.int().nonnegative(),
      usedBy: z.int().positive().nullable(),
      replaces: z.int().positive().optional(),
    }),
  )
  .max(1000);
const KEYS = {
  key: z.string().length(43).nullable(),
  otherKey: z.string().length(43).optional(),
  keyStep: z.int().positive().optional(),
};
export const KEYS_SCHEMA = z.strictObject(KEYS);
export const SECRETS_SCHEMA = z.strictObject({ ...KEYS, invitations: INVITATIONS_SCHEMA });

/** What a member proves to know when it connects to others. */
export interface ClusterCredentials {
  readonly clusterId: string;
  /** 32 bytes. */
  readonly key: Uint8Array;
  /** Also accepted as a proof, while the key is rotated. */
  readonly otherKey?: Uint8Array | undefined;
}

const KEY_BYTES = 32;
/** Lets people and secret scanners recognise a token. */
const TOKEN_PREFIX = 'graveyar-join-';
/** Limit on invitations that have not expired, including used ones. */
export const INVITATIONS_MAX = 100;

export function newClusterKey(): string {
  return randomBytes(KEY_BYTES).toString('base64url');
}

/** Null for a process without a cluster. */
export function credentialsOf(configuration: {
  readonly clusterId: string | null;
  readonly lineage: string | null;
  readonly secrets: ClusterSecrets;
}): ClusterCredentials | null {
  const { clusterId, lineage, secrets } = configuration;
  if (clusterId === null) return null;
  const other = secrets.otherKey === undefined ? {} : { otherKey: Buffer.from(secrets.otherKey, 'base64url') };
  if (secrets.key !== null) return { clusterId, key: Buffer.from(secrets.key, 'base64url'), ...other };
  // The key is derived from random ids. Clients may see them, so it is weaker than a random key,
  // but all members have it without a configuration change.
  const name = JSON.stringify(['graveyar cluster key', clusterId, lineage]);
  return { clusterId, key: createHash('sha256').update(name).digest(), ...other };
}

/** Number of steps of a rotation. */
const ROTATION_STEPS = 3;

/** Whether a rotation has begun and is not complete. */
export function isRotating({ keyStep = 0 }: ClusterKeys): boolean {
  return keyStep % ROTATION_STEPS !== 0;
}

/**
 * The keys after the next step of a rotation, of which `secrets` and `credentials` are before it.
 * The first step takes `newKey`.
 */
export function rotatedKeys(secrets: ClusterKeys, credentials: ClusterCredentials, newKey: string): ClusterKeys {
  const keyStep = (secrets.keyStep ?? 0) + 1;
  const { key, otherKey } = secrets;
  if (otherKey === undefined) return { key, otherKey: newKey, keyStep };
  if (keyStep % ROTATION_STEPS === 0) return { key, keyStep };
  return { key: otherKey, otherKey: Buffer.from(credentials.key).toString('base64url'), keyStep };
}

/** A new invitation, and the list of all invitations with it. The token is stored nowhere else. */
export interface NewInvitation {
  readonly token: string;
  readonly expiresAt: number;
  readonly invitations: readonly Invitation[];
}

/** Times are in microseconds. `replaces`: see {@link Invitation}. Null: there are too many. */
export function invite(
  secrets: ClusterSecrets,
  validMicros: number,
  now: number,
  replaces?: number,
): NewInvitation | null {
  const invitations = secrets.invitations.filter(({ expiresAt }) => expiresAt > now);
  if (invitations.length >= INVITATIONS_MAX) return null;
  const token = `${TOKEN_PREFIX}${randomBytes(KEY_BYTES).toString('base64url')}`;
  const invitation = {
    tokenHash: hashOf(token).toString('hex'),
    expiresAt: now + validMicros,
    usedBy: null,
    ...(replaces === undefined ? {} : { replaces }),
  };
  return { token, expiresAt: invitation.expiresAt, invitations: [...invitations, invitation] };
}

/** The invitations after this member has used the token; or why it may not. */
export function useInvitation(
  secrets: ClusterSecrets,
  token: string,
  memberId: number,
  now: number,
): { readonly invitations: readonly Invitation[] } | { readonly refused: string } {
  const hash = hashOf(token);
  // Compare all of them, each in constant time, so that the duration reveals nothing.
  const [invitation] = secrets.invitations.filter(({ tokenHash }) =>
    timingSafeEqual(Buffer.from(tokenHash, 'hex'), hash),
  );
  if (invitation === undefined) return { refused: 'the invitation is unknown: it may have expired' };
  if (invitation.usedBy !== null && invitation.usedBy !== memberId) {
    return { refused: `the invitation was used by member ${invitation.usedBy}` };
  }
  if (invitation.expiresAt <= now) return { refused: 'the invitation has expired' };
  const used = { ...invitation, usedBy: memberId };
  return { invitations: secrets.invitations.map((one) => (one === invitation ? used : one)) };
}

function hashOf(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}

/** The keys that prove membership, the preferred one first. */
export function keysOf({ key, otherKey }: ClusterCredentials): readonly Uint8Array[] {
  return otherKey === undefined ? [key] : [key, otherKey];
}

/** Whether both are of one cluster, by its id and a key that both accept. */
export function isSameCluster(one: ClusterCredentials, other: ClusterCredentials): boolean {
  if (one.clusterId !== other.clusterId) return false;
  return keysOf(one).some((key) => keysOf(other).some((theirs) => Buffer.compare(key, theirs) === 0));
}
