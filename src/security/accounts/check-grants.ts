/**
 * Checks the grants of a role, so that none allows more or less than it seems to. Pure. Throws
 * INVALID_ARGUMENT.
 */
import { limits } from '../../domain/limits.ts';
import { isSystemStream } from '../../domain/removal/stream-metadata.ts';
import { invalidArgument, validateCount, validateText } from '../../domain/validate/validate-text.ts';
import { isAction } from '../access-events.ts';
import { ACTIONS, ALL_STREAMS, isClusterAction } from '../../domain/access/role.ts';
import type { AccessAction, StoredGrant, StoredRole } from '../../domain/access/role.ts';

/** A grant as requested, with actions that may not exist. */
export interface GrantRequest {
  readonly actions: readonly string[];
  readonly streams: string;
}

/** Returns the grants as they are stored. */
export function readGrants(grants: readonly GrantRequest[]): readonly StoredGrant[] {
  validateCount(grants.length, 0, limits.grantsPerRole, 'grants', () => 'grants');
  return grants.map(({ actions, streams }, i) => {
    checkPattern(streams, `grants[${i}].streams`);
    return { actions: [...new Set(actions.map((action) => checkAction(action, `grants[${i}].actions`)))], streams };
  });
}

/**
 * Refuses a pattern that seems to limit an action on the cluster. A role that is `known` with such
 * a grant may keep it, so that its other grants can still be changed and revoked.
 */
export function refuseLimitedClusterActions({ grants }: StoredRole, known: StoredRole | null): void {
  for (const [i, { actions, streams }] of grants.entries()) {
    const had = known?.grants.filter((grant) => grant.streams === streams).flatMap((grant) => grant.actions) ?? [];
    const action = actions.find((one) => isClusterAction(one) && !had.includes(one));
    if (action === undefined || streams === ALL_STREAMS) continue;
    throw invalidArgument(
      `grants[${i}].streams`,
      `is "${streams}", which cannot limit ${action}, because that action applies to the whole cluster`,
      `a grant of its own, "${action} on *"`,
    );
  }
}

/** A grant for system streams would have no effect, and its owner would rely on it. */
function checkPattern(pattern: string, field: string): void {
  validateText(pattern, 1, limits.streamIdBytes, () => field);
  if (isSystemStream(pattern))
    throw invalidArgument(field, 'names system streams', 'any streams except system streams');
  if (pattern.slice(0, -1).includes('*')) {
    throw invalidArgument(field, 'has a "*" before its end', 'a stream id, or a prefix followed by "*"');
  }
}

function checkAction(action: string, field: string): AccessAction {
  if (isAction(action)) return action;
  throw invalidArgument(field, `has an unknown action "${action}"`, ACTIONS.join(', '));
}
