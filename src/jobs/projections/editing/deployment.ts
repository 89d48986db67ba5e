/**
 * The versions with which applications deploy a projection. Pure.
 *
 * Invariant: only a higher version, or an edit with an etag, changes the script of a projection
 * that has a version. So old and new instances of an application may start in any order.
 */
import { hash } from 'node:crypto';
import { projectionError } from '../../../domain/server-projection.ts';
import type { Definition } from '../records.ts';

type Deployed = NonNullable<Definition['deployed']>;
type Content = Pick<Definition, 'script' | 'emit' | 'kurrentRules'>;

/** A version of a projection, as an application deploys it. */
export interface Deployment extends Content {
  readonly name: string;
  readonly version: number;
  readonly reset: boolean;
  readonly stopped: boolean;
}

/**
 * Returns what the definition keeps. The digest outlasts an edit, which a restart must not undo.
 */
export function deployedOf(deployment: Deployment): Deployed {
  return { version: deployment.version, digest: digestOf(deployment) };
}

/** Returns whether the version is higher. Throws PROJECTION_CHANGED if it names two scripts. */
export function isUpgrade({ name, deployed }: Definition, { version, digest }: Deployed): boolean {
  if (deployed?.version !== version || deployed.digest === digest) return version > (deployed?.version ?? 0);
  const predicate = `already has version ${version} with another script or other options; nothing was saved: raise the version`;
  throw projectionError('PROJECTION_CHANGED', name, predicate);
}

/** Throws PROJECTION_CHANGED if an update without a version would replace a deployed script. */
export function checkUnversioned(current: Definition, revised: Definition): void {
  if (current.deployed === undefined || digestOf(current) === digestOf(revised)) return;
  const predicate = `was deployed with version ${current.deployed.version}, and this update has none; nothing was saved: deploy a higher version, or edit the script on the web page`;
  throw projectionError('PROJECTION_CHANGED', current.name, predicate);
}

/** A checkout on Windows has other line ends, and is the same version. */
function digestOf({ script, emit, kurrentRules = false }: Content): string {
  return hash('sha256', JSON.stringify([script.replaceAll('\r\n', '\n'), emit, kurrentRules])).slice(0, 16);
}
