/**
 * Makes one object of the store match its resource. These rules hold for every kind.
 *
 * Invariants: an object of another namespace is never changed. An object that the resource has not
 * saved is changed only with `adopt`, and is never deleted. Each reset needs its own consent.
 */
import type { ObjectSpec } from '../../api/users/object-specs.ts';
import { readSecret } from '../../observe/read-secret.ts';
import { hashOf } from '../../resources/template-hash.ts';
import { rulesOf } from '../allowed-grants.ts';
import type { OpenStore } from '../open-store.ts';
import { namespaceOfUser } from '../store-users.ts';
import { policyOf } from '../sync-users.ts';
import type { SyncContext } from '../sync-users.ts';
import type { Account, UserResult } from '../user-status.ts';
import type { Adapter, Change, StoredObject, Target } from './adapter.ts';
import { ownershipRole } from './ownership.ts';
import type { Ownership, OwnershipRecords } from './ownership.ts';

/** A valid resource. */
export interface Declared {
  readonly adapter: Adapter;
  readonly spec: ObjectSpec;
  readonly key: Pick<Ownership, 'kind' | 'name' | 'namespace' | 'resource'>;
  /** Whether the last attempt was refused, so that it has certainly created nothing. */
  readonly wasRefused: boolean;
}

/** What all objects of a reconciliation share. */
export interface ObjectSyncContext extends SyncContext, OpenStore {
  readonly ownerships: OwnershipRecords;
  /** Returns whether the resource that has made the ownership record still asks for the object. */
  readonly isDeclared: (ownership: Ownership) => boolean;
}

/** `account` is undefined if the resource's GraveyarUser is missing, or has no access. */
export async function syncObject(
  sync: ObjectSyncContext,
  declared: Declared,
  account: Account | undefined,
): Promise<UserResult> {
  const { adapter, spec, key } = declared;
  const refusal = refusalOf(sync, declared);
  if (refusal !== null) return { reason: 'NotAllowed', message: refusal };
  if (account === undefined) {
    return {
      reason: 'UserNotReady',
      message: `this namespace has no ready GraveyarUser ${spec.user} for the same cluster`,
    };
  }
  const found = await adapter.find(targetOf(sync, key));
  if (found === null) return create(sync, declared, account);
  if (declared.wasRefused && ownRecord(sync, declared)?.saved === null) await sync.ownerships.remove(key);
  const conflict = conflictOf(sync, declared, found);
  if (conflict !== null) return { reason: 'NameTaken', message: `${titleOf(declared)} ${conflict}` };
  const loss = found.hasBasisOf(spec) ? null : adapter.lossOf(spec);
  const used = ownRecord(sync, declared)?.allowReset ?? 0;
  if (loss !== null && spec.allowReset <= used) {
    const message = `${titleOf(declared)} stays as it is, because ${loss}; to consent, set spec.allowReset to ${used + 1}`;
    return { reason: 'ResetRequired', message, statusFields: found.progress };
  }
  return save(sync, declared, account, found, loss === null ? 'update' : 'reset');
}

/**
 * Deletes the object if this resource has saved it. It acts as the administrator, because a chart
 * removes its GraveyarUser at the same time.
 */
export async function deleteObject(sync: ObjectSyncContext, declared: Declared): Promise<UserResult> {
  const { adapter, key } = declared;
  const released = (what: string): UserResult => ({ reason: 'Released', message: `${titleOf(declared)} ${what}` });
  const saved = ownRecord(sync, declared)?.saved ?? null;
  if (saved === null) return released('was left alone, because this resource has not saved it');
  const refusal = refusalOf(sync, declared);
  if (refusal !== null) return released(`was kept, because ${refusal}`);
  const found = await adapter.find(targetOf(sync, key));
  if (found !== null) {
    const isReplaced = saved.basis !== hashOf(found.basis) || runsForOthers(declared, found);
    if (isReplaced) return released('was kept, because somebody else has changed it');
    await adapter.remove(targetOf(sync, key));
  }
  await sync.ownerships.remove(key);
  return released('was deleted');
}

/** Returns the object as the administrator reaches it. */
export function targetOf({ admin, limits }: ObjectSyncContext, { name }: Pick<Ownership, 'name'>): Target {
  return { client: admin, name, call: limits };
}

/**
 * Creates the object. A recreated object is ready at once, so an Event reports its lost progress.
 */
async function create(sync: ObjectSyncContext, declared: Declared, account: Account): Promise<UserResult> {
  const saved = ownRecord(sync, declared)?.saved ?? null;
  const result = await save(sync, declared, account, null, 'create');
  if (saved === null) return result;
  const message = `${titleOf(declared)} was deleted in the store, and has been created again without its progress`;
  return { ...result, warning: { reason: 'Recreated', message } };
}

/** Changes nothing in the store if the object is current. */
async function save(
  sync: ObjectSyncContext,
  declared: Declared,
  account: Account,
  found: StoredObject | null,
  change: Change,
): Promise<UserResult> {
  const { adapter, spec, key } = declared;
  const name = adapter.secretName?.(spec);
  const secret =
    name === undefined ? null : await readSecret(sync.api, { namespace: key.namespace, name }, sync.limits());
  const inputsOf = ({ version }: StoredObject): string => hashOf([spec, secret?.data, account.version, version]);
  const ownership = ownRecord(sync, declared);
  if (found !== null && ownership?.saved?.inputs === inputsOf(found) && isCurrent(found, spec, account))
    return resultOf(declared, found);
  // With this ownership record, the next operator recognizes the object if this one ends right
  // after the save.
  if (found === null) await sync.ownerships.set({ ...key, allowReset: spec.allowReset, saved: null });
  const target = targetOf(sync, key);
  const client = sync.connect(account.token);
  try {
    await adapter.save(adapter.needsAdministrator ? target : { ...target, client }, spec, change, secret);
  } finally {
    client.close();
  }
  const after = await adapter.find(target);
  if (after?.hasBasisOf(spec) !== true)
    return { reason: 'InProgress', message: 'the store does not show the change yet' };
  const allowReset = Math.max(spec.allowReset, ownership?.allowReset ?? 0);
  await sync.ownerships.set({ ...key, allowReset, saved: { basis: hashOf(after.basis), inputs: inputsOf(after) } });
  // A script or a receiver that fails shows only after a moment.
  const isNew = found === null || ownership?.saved?.inputs !== inputsOf(found);
  return { ...resultOf(declared, after), ...(isNew && { dueAt: sync.now + 1000 }) };
}

function isCurrent(found: StoredObject, spec: ObjectSpec, { name }: Account): boolean {
  return found.hasBasisOf(spec) && found.hasSettingsOf(spec) && (found.owner ?? name) === name;
}

function refusalOf({ cluster }: ObjectSyncContext, { adapter, spec, key }: Declared): string | null {
  const missing = adapter.missingRight(spec, key.name, rulesOf(cluster.spec.access ?? [], key.namespace));
  return missing === null ? null : `${policyOf(cluster)} lacks ${missing} for the namespace ${key.namespace}`;
}

/** Says why the resource may not have an existing object, or returns null if it may. */
function conflictOf(sync: ObjectSyncContext, declared: Declared, found: StoredObject): string | null {
  const { spec, key } = declared;
  if (runsForOthers(declared, found)) return 'runs as a user of another namespace; choose another name';
  const own = ownRecord(sync, declared);
  if (own !== null && (found.hasBasisOf(spec) || own.saved?.basis === hashOf(found.basis))) return null;
  const other = own === null ? sync.ownerships.of(key) : null;
  if (other !== null && other.namespace !== key.namespace) {
    return `belongs to another namespace; choose another name, or have the role ${ownershipRole(key)} removed`;
  }
  if (other !== null && sync.isDeclared(other)) return `belongs to ${key.kind} ${other.resource}`;
  const origin = other === null ? 'made or changed by somebody else' : `left by ${key.kind} ${other.resource}`;
  return spec.adopt ? null : `was ${origin}; set spec.adopt to take it over`;
}

function runsForOthers({ key }: Declared, { owner }: StoredObject): boolean {
  return (namespaceOfUser(owner ?? '') ?? key.namespace) !== key.namespace;
}

function ownRecord({ ownerships }: ObjectSyncContext, { key }: Declared): Ownership | null {
  const ownership = ownerships.of(key);
  return ownership?.namespace === key.namespace && ownership.resource === key.resource ? ownership : null;
}

function resultOf(declared: Declared, { problem, progress, warnings = [] }: StoredObject): UserResult {
  if (problem !== null) return { ...problem, statusFields: progress };
  const message = [`${titleOf(declared)} is as declared`, ...warnings].join('. Warning: ');
  const warning = { reason: 'StoreWarns', message };
  return { reason: 'Saved', message, statusFields: progress, ...(warnings.length > 0 && { warning }) };
}

function titleOf({ adapter, key }: Declared): string {
  return `${adapter.noun} "${key.name}"`;
}
