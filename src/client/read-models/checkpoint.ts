/**
 * What the texts of a checkpoint mean. Existing tables and applications' adapters keep only its
 * three fields, so the version and the fingerprint are within those.
 *
 * - `claim` is `v2:UUID` while an instance of version 2 is active, and `v2:` while none is. Without
 *   a version, it is `UUID` or null.
 * - `store` is the store's identity as JSON, with the fingerprint, the skips and the failure as
 *   further members.
 */
import { randomUUID } from 'node:crypto';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { GraveyarError } from '../errors.ts';
import type { Checkpoint } from './database.ts';
import type { ReadModelDefinition, DefinitionFingerprint } from './definition.ts';

/** The events that a read model has skipped since it was built, and since its last good event. */
export interface Skips {
  readonly total: number;
  readonly inARow: number;
}

type StoreText = StoreIdentity & {
  readonly by?: DefinitionFingerprint;
  readonly skips?: Skips;
  readonly failure?: string | undefined;
};

/** A handler's error may be of any length, and every poll reads the checkpoint. */
const FAILURE_LENGTH_MAX = 1000;

/** Returns the checkpoint of an empty read model, with no active instance. */
export function beginning(version: number): Checkpoint {
  return { position: null, store: null, claim: freeClaim(version) };
}

/** Returns the claim that says that no instance is active. */
export function freeClaim(version: number): string | null {
  return version === 0 ? null : `v${version}:`;
}

/** Returns a claim that no transaction has saved before. */
export function newClaim(version: number): string {
  return (freeClaim(version) ?? '') + randomUUID();
}

/** Returns the version of the read model; -1 if there is no read model yet. */
export function versionOf(saved: Checkpoint | null): number {
  return saved === null ? -1 : Number(/^v(\d+):/u.exec(saved.claim ?? '')?.[1] ?? 0);
}

/** Returns the field `store` for positions that this instance has reached in this store. */
export function storeText(
  store: StoreIdentity | null,
  { fingerprint }: ReadModelDefinition,
  skips: Skips,
): string | null {
  return store && JSON.stringify({ ...store, by: fingerprint, ...(skips.total > 0 && { skips }) } satisfies StoreText);
}

/** Returns the skips that a checkpoint has counted. */
export function skipsOf({ store }: Checkpoint): Skips {
  return (JSON.parse(store ?? '{}') as Partial<StoreText>).skips ?? { total: 0, inARow: 0 };
}

/** Returns the field `store` of an instance that has ended, with its failure if it had one. */
export function withFailure(store: string | null, failure: string | undefined): string | null {
  const text = failure?.slice(0, FAILURE_LENGTH_MAX);
  return store && JSON.stringify({ ...(JSON.parse(store) as StoreText), failure: text } satisfies StoreText);
}

/** Says why an instance has ended with this error. */
export function describeFailure(error: unknown, { title }: ReadModelDefinition): string {
  const isAtEvent = error instanceof GraveyarError && error.code === 'PROJECTION_FAILED';
  return isAtEvent ? error.message : `${title} has stopped: ${errorMessage(error)}`;
}

/** Returns why the last instance has stopped, unless another one is active. */
export function failureOf(saved: Checkpoint): string | undefined {
  const isFree = saved.claim === freeClaim(versionOf(saved));
  return isFree ? (JSON.parse(saved.store ?? '{}') as Partial<StoreText>).failure : undefined;
}

/** Returns the store that the position belongs to; null if that is unknown. */
export function storeOf({ store }: Checkpoint): StoreIdentity | null {
  if (store === null) return null;
  const { clusterId, lineage } = JSON.parse(store) as StoreText;
  return { clusterId, lineage };
}

/**
 * Compares the definition with the one that has written the same version of the read model. Throws
 * PROJECTION_CONFLICT for another filter. Returns a warning for other code, which may be only
 * another build, and for definitions without a version.
 */
export function checkFingerprint(
  saved: Checkpoint | null,
  { title, version, fingerprint }: ReadModelDefinition,
): string | null {
  const store = saved?.store ?? null;
  if (store === null || versionOf(saved) !== version) return null;
  const { by = fingerprint } = JSON.parse(store) as StoreText;
  const hasOtherFilter = by.filter !== fingerprint.filter;
  if (!hasOtherFilter && by.code === fingerprint.code) return null;
  const message =
    `${title} was written with the same version, but with ${hasOtherFilter ? 'another filter' : 'other code'}: ` +
    'give each read model its own name, and raise the version when its results change';
  if (hasOtherFilter && version > 0) throw conflict(message);
  return message;
}

/**
 * Returns a message if the read model has a higher version than the definition, and null otherwise.
 */
export function outdated(saved: Checkpoint | null, { title, version }: ReadModelDefinition): string | null {
  if (versionOf(saved) <= version) return null;
  return `${title} has ${version === 0 ? 'no version' : `version ${version}`}, but its database has version ${versionOf(saved)}`;
}

/** The error for a read model that belongs to another definition or version. */
export function conflict(message: string): GraveyarError {
  return new GraveyarError('PROJECTION_CONFLICT', message, false);
}
