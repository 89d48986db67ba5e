/**
 * Records in the store which resource an object belongs to. An ownership record outlasts its
 * resource, and is backed up and restored together with its object.
 *
 * Each ownership record is a role that allows nothing, with JSON in place of a stream id. Roles are
 * used because no GraveyarUser can change them. The records are a stored format, which
 * `../FORMAT.md` describes.
 */
import * as z from 'zod';
import type { AccessClient, Role } from '../../../src/client/access-client.ts';
import { invalid } from '../../../src/client/arguments.ts';
import type { CallOptions } from '../../../src/client/client-options.ts';
import { limits } from '../../../src/domain/limits.ts';
import { OWNERSHIP_PREFIX, ownershipRole } from '../../../src/security/ownership-records.ts';
import { canonicalJson, hashOf } from '../../resources/template-hash.ts';

/** Ownership records may use half of the store's roles. The other half is left for users. */
export const OWNERSHIP_RECORDS_MAX = limits.roles / 2;
/** A record must fit into a stream id, even with the longest names. */
const FORMER_RESOURCES_MAX = 5;

const ownership = z.object({
  kind: z.string(),
  /** The name of the object in the store. */
  name: z.string(),
  namespace: z.string(),
  resource: z.string(),
  /** Hashes of the names of the last resources that had the object before, oldest first. */
  former: z.array(z.string()).optional(),
  /** Tells the servers that the resource of a projection is gone. */
  retained: z.boolean().optional(),
  /** The highest `spec.allowReset` that is used up. */
  allowReset: z.number(),
  /** Hashes of the object's basis and of all that was saved. It is null until the first save. */
  saved: z.object({ basis: z.string(), inputs: z.string() }).nullable(),
  /** The time and the counts of the last save, until the object is seen to work. */
  probation: z.object({ since: z.number(), position: z.number(), handled: z.number(), parked: z.number() }).optional(),
});

export type Ownership = z.output<typeof ownership>;
type ObjectKey = Pick<Ownership, 'kind' | 'name'>;

/** Returns whether a resource of this name has the object, or had it before a recent rename. */
export function hasOwned(record: Ownership | null, resource: string): boolean {
  return record?.resource === resource || record?.former?.includes(hashOf(resource)) === true;
}

/** Returns `former` for the record with which `resource` replaces the given record. */
export function formerResources(record: Ownership | null, resource: string): Ownership['former'] {
  if (record === null || record.resource === resource) return record?.former;
  return [...(record.former ?? []), hashOf(record.resource)].slice(-FORMER_RESOURCES_MAX);
}

/** The ownership records of one store, during one reconciliation. */
export class OwnershipRecords {
  readonly #access: AccessClient;
  readonly #call: () => CallOptions;
  readonly #byRole = new Map<string, Ownership>();

  constructor(access: AccessClient, roles: readonly Role[], call: () => CallOptions) {
    this.#access = access;
    this.#call = call;
    for (const { name, grants } of roles.filter((role) => role.name.startsWith(OWNERSHIP_PREFIX))) {
      try {
        this.#byRole.set(name, ownership.parse(JSON.parse(grants[0]?.streams ?? '')));
      } catch (cause) {
        throw new Error(
          `the operator cannot parse the role ${name}, in which it records the owner of a declared object; remove that role from the store`,
          { cause },
        );
      }
    }
  }

  all(): readonly Ownership[] {
    return [...this.#byRole.values()];
  }

  of(key: ObjectKey): Ownership | null {
    return this.#byRole.get(ownershipRole(key)) ?? null;
  }

  /** Writes nothing if the store has this ownership record already. */
  async set(wanted: Ownership): Promise<void> {
    const before = this.of(wanted);
    if (canonicalJson(before) === canonicalJson(wanted)) return;
    if (before === null && this.#byRole.size >= OWNERSHIP_RECORDS_MAX) {
      throw invalid(
        'spec.cluster',
        'has too many declared objects',
        `at most ${OWNERSHIP_RECORDS_MAX}, including objects that were kept after their resource was deleted`,
      );
    }
    await this.#access.setRole(ownershipRole(wanted), [{ actions: [], streams: JSON.stringify(wanted) }], this.#call());
    this.#byRole.set(ownershipRole(wanted), wanted);
  }

  async remove(key: ObjectKey): Promise<void> {
    await this.#access.removeRole(ownershipRole(key), this.#call());
    this.#byRole.delete(ownershipRole(key));
  }
}
