/**
 * Makes one object of the store match its resource. These rules hold for every kind.
 *
 * Invariants: an object of another namespace is changed only if the cluster's owner hands it over.
 * An object that the resource has not saved is otherwise changed only with `adopt`, and is never
 * deleted. Each reset of an object needs its own consent, whichever resource gives it.
 */
import type { ObjectSpec } from '../../api/users/object-specs.ts';
import { readSecret } from '../../observe/read-secret.ts';
import { hashOf } from '../../resources/template-hash.ts';
import { rulesOf } from '../allowed-grants.ts';
import type { OpenStore } from '../open-store.ts';
import { namespaceOfUser } from '../store-users.ts';
import { policyOf } from '../sync-users.ts';
import type { SyncContext } from '../sync-users.ts';
import type { Account, SyncResult } from '../user-status.ts';
import type { Adapter, Change, StoredObject, Target } from './adapter.ts';
import { formerResources, hasOwned } from './ownership.ts';
import type { Ownership, OwnershipRecords } from './ownership.ts';
import { beginProbation, problemOf } from './probation.ts';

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
  /** Returns the name of a resource in the same namespace that waits to adopt the object. */
  readonly successorOf: (key: Declared['key']) => string | undefined;
}

/** `account` is undefined if the resource's GraveyarUser is missing, or has no access. */
export async function syncObject(
  sync: ObjectSyncContext,
  declared: Declared,
  account: Account | undefined,
): Promise<SyncResult> {
  const { adapter, spec, key } = declared;
  const refusal = missingAccess(sync, declared);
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
  if (conflict !== null) return conflict;
  const loss = found.hasBasisOf(spec) ? null : adapter.lossOf(spec);
  const used = sync.ownerships.of(key)?.allowReset ?? 0;
  if (loss !== null && spec.allowReset <= used) {
    const message = `${titleOf(declared)} was not changed, because ${loss}; to accept that loss, set spec.allowReset to ${used + 1}`;
    return { reason: 'ResetRequired', message, statusFields: found.progress };
  }
  return save(sync, declared, account, found, loss === null ? 'update' : 'reset');
}

/**
 * Deletes the object if this resource has saved it. It acts as the administrator, because a chart
 * removes its GraveyarUser at the same time.
 */
export async function deleteObject(sync: ObjectSyncContext, declared: Declared): Promise<SyncResult> {
  const { adapter, key } = declared;
  const released = (what: string): SyncResult => ({ reason: 'Released', message: `${titleOf(declared)} ${what}` });
  const saved = ownRecord(sync, declared)?.saved ?? null;
  if (saved === null) return released('was not deleted, because this resource has never saved it in the store');
  const successor = sync.successorOf(key);
  if (successor !== undefined) return released(`was kept for ${key.kind} ${successor}, which adopts it`);
  const refusal = missingAccess(sync, declared);
  if (refusal !== null) return released(`was kept, because ${refusal}`);
  const found = await adapter.find(targetOf(sync, key));
  if (found !== null) {
    const isReplaced = saved.basis !== hashOf(found.basis) || namespaceOf(declared, found) !== key.namespace;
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
 * Creates the object. A recreated object is soon ready, so an Event reports its lost progress.
 */
async function create(sync: ObjectSyncContext, declared: Declared, account: Account): Promise<SyncResult> {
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
): Promise<SyncResult> {
  const { adapter, spec, key } = declared;
  const name = adapter.secretName?.(spec);
  const secret =
    name === undefined ? null : await readSecret(sync.api, { namespace: key.namespace, name }, sync.limits());
  const inputsOf = ({ version }: StoredObject): string => hashOf([spec, secret?.data, account.version, version]);
  const ownership = ownRecord(sync, declared);
  const savedInputs = ownership?.saved?.inputs;
  if (found !== null && ownership !== null && savedInputs === inputsOf(found) && isCurrent(found, spec, account))
    return judge(sync, declared, found, ownership);
  const used = found === null ? ownership : sync.ownerships.of(key);
  const allowReset = Math.max(spec.allowReset, used?.allowReset ?? 0);
  const record = { ...key, allowReset, former: formerResources(used, key.resource) };
  // With this ownership record, the next operator recognizes the object if this one ends right
  // after the save.
  if (found === null) await sync.ownerships.set({ ...record, saved: null });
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
  const saved = { basis: hashOf(after.basis), inputs: inputsOf(after) };
  const probation = beginProbation(change, found, after, Math.floor(sync.now));
  const result = await judge(sync, declared, after, { ...record, saved, probation });
  // A webhook that cannot run is saved in every sync, which must not make the syncs more frequent.
  const isNew = found === null || savedInputs !== inputsOf(found);
  return { ...result, dueAt: isNew ? checkAgainAt(sync.now, sync.now) : undefined };
}

/** Returns the time of the next check. The longer a wait has lasted, the later that is. */
export function checkAgainAt(now: number, since: number): number {
  return now + 1000 + Math.abs(now - since) / 4;
}

/** Returns the result for an object that is as declared, and stores its ownership record. */
async function judge(
  { ownerships, now }: ObjectSyncContext,
  declared: Declared,
  found: StoredObject,
  ownership: Ownership,
): Promise<SyncResult> {
  const { probation, ...passed } = ownership;
  const problem = problemOf(found, probation, now);
  await ownerships.set(problem === null ? passed : ownership);
  if (problem === null) return savedResult(declared, found);
  return { ...problem, statusFields: found.progress, dueAt: probation && checkAgainAt(now, probation.since) };
}

function isCurrent(found: StoredObject, spec: ObjectSpec, { name }: Account): boolean {
  return found.hasBasisOf(spec) && found.hasSettingsOf(spec) && (found.owner ?? name) === name;
}

/** Says what `spec.access` of the cluster lacks for the resource, or returns null. */
export function missingAccess({ cluster }: SyncContext, { adapter, spec, key }: Declared): string | null {
  const missing = adapter.missingRight(spec, key.name, rulesOf(cluster.spec.access ?? [], key.namespace));
  return missing === null ? null : `${policyOf(cluster)} lacks ${missing} for the namespace ${key.namespace}`;
}

/** Says why the resource may not have an existing object, or returns null if it may. */
function conflictOf(sync: ObjectSyncContext, declared: Declared, found: StoredObject): SyncResult | null {
  const { spec, key } = declared;
  const taken = (why: string): SyncResult => ({ reason: 'NameTaken', message: `${titleOf(declared)} ${why}` });
  const record = sync.ownerships.of(key);
  const rules = rulesOf(sync.cluster.spec.access ?? [], key.namespace);
  const namespaces = [key.namespace, ...rules.flatMap(({ formerNamespaces = [] }) => formerNamespaces)];
  if (![namespaceOf(declared, found), (record ?? key).namespace].every((one) => namespaces.includes(one))) {
    return taken(
      `belongs to another namespace; to take it over with its progress, have that namespace added to formerNamespaces in ${policyOf(sync.cluster)}; for a separate object, choose another name`,
    );
  }
  const isUnchanged = found.hasBasisOf(spec) || record?.saved?.basis === hashOf(found.basis);
  const mayHave = spec.adopt || (hasOwned(record, key.resource) && isUnchanged);
  const other = ownRecord(sync, declared) === null ? record : null;
  if (other !== null && sync.isDeclared(other)) {
    const owner = `belongs to ${key.kind} ${other.resource} in ${other.namespace}`;
    return mayHave ? { ...taken(`${owner}, until that resource is deleted`), reason: 'InProgress' } : taken(owner);
  }
  const origin = other === null ? 'made or changed by somebody else' : `left behind by ${key.kind} ${other.resource}`;
  return mayHave ? null : taken(`was ${origin}; set spec.adopt to take it over`);
}

/** Returns the namespace of the GraveyarUser as whom the object runs, or else the resource's. */
function namespaceOf({ key }: Declared, { owner }: StoredObject): string {
  return namespaceOfUser(owner ?? '') ?? key.namespace;
}

function ownRecord({ ownerships }: ObjectSyncContext, { key }: Declared): Ownership | null {
  const ownership = ownerships.of(key);
  return ownership?.namespace === key.namespace && ownership.resource === key.resource ? ownership : null;
}

function savedResult(declared: Declared, { progress, warnings = [] }: StoredObject): SyncResult {
  const message = [`${titleOf(declared)} is as declared`, ...warnings].join('. Warning: ');
  const warning = { reason: 'StoreWarns', message };
  return { reason: 'Saved', message, statusFields: progress, ...(warnings.length > 0 && { warning }) };
}

function titleOf({ adapter, key }: Declared): string {
  return `${adapter.noun} "${key.name}"`;
}
