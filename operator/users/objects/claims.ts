/**
 * Records in the store which resource an object belongs to. A claim outlasts its resource, and is
 * backed up and restored together with its object.
 *
 * Each claim is a role that allows nothing, with JSON in place of a stream id. Roles are used
 * because no GraveyarUser can change them, and because servers of every release keep them.
 */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { AccessClient, Role } from '../../../src/client/access-client.ts';
import { invalid } from '../../../src/client/arguments.ts';
import type { CallOptions } from '../../../src/client/client-options.ts';
import { limits } from '../../../src/domain/limits.ts';

const PREFIX = 'k8s-claim.';
/** The other half of the roles is left for users. */
export const CLAIMS_MAX = limits.roles / 2;

const claim = z.object({
  kind: z.string(),
  /** The name of the object in the store. */
  name: z.string(),
  namespace: z.string(),
  resource: z.string(),
  /** The highest `spec.allowReset` that is used up. */
  allowReset: z.number(),
  /** Hashes of the object's basis and of all that was saved. It is null until the first save. */
  saved: z.object({ basis: z.string(), inputs: z.string() }).nullable(),
});

export type Claim = z.output<typeof claim>;
type ObjectKey = Pick<Claim, 'kind' | 'name'>;

/** Returns the name of the role with an object's claim. */
export function claimRole({ kind, name }: ObjectKey): string {
  return PREFIX + hash('sha256', `${kind} ${name}`).slice(0, 32);
}

/** The claims of one store, during one reconciliation. */
export class Claims {
  readonly #access: AccessClient;
  readonly #call: () => CallOptions;
  readonly #byRole = new Map<string, Claim>();

  constructor(access: AccessClient, roles: readonly Role[], call: () => CallOptions) {
    this.#access = access;
    this.#call = call;
    for (const { name, grants } of roles.filter((role) => role.name.startsWith(PREFIX))) {
      try {
        this.#byRole.set(name, claim.parse(JSON.parse(grants[0]?.streams ?? '')));
      } catch (cause) {
        throw new Error(`the operator cannot read its role ${name}; remove that role`, { cause });
      }
    }
  }

  all(): readonly Claim[] {
    return [...this.#byRole.values()];
  }

  of(key: ObjectKey): Claim | null {
    return this.#byRole.get(claimRole(key)) ?? null;
  }

  /** Writes nothing if the store has this claim already. */
  async set(wanted: Claim): Promise<void> {
    const before = this.of(wanted);
    if (isDeepStrictEqual(before, wanted)) return;
    if (before === null && this.#byRole.size >= CLAIMS_MAX) {
      throw invalid(
        'spec.cluster',
        'has too many declared objects',
        `at most ${CLAIMS_MAX}, with the retained objects`,
      );
    }
    await this.#access.setRole(claimRole(wanted), [{ actions: [], streams: JSON.stringify(wanted) }], this.#call());
    this.#byRole.set(claimRole(wanted), wanted);
  }

  async remove(key: ObjectKey): Promise<void> {
    await this.#access.removeRole(claimRole(key), this.#call());
    this.#byRole.delete(claimRole(key));
  }
}
