/**
 * The Secret of a GraveyarUser. Mounted, it is the connection directory that the SDK reads
 * (`src/client/connection/connection-directory.ts`).
 */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { API_GROUP_VERSION } from '../api/graveyar-cluster.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { USER_KIND } from '../api/users/graveyar-user.ts';
import type { GraveyarUser } from '../api/users/graveyar-user.ts';
import { isApiError } from '../kubernetes/api-error.ts';
import type { CallLimits, KubernetesApi } from '../kubernetes/kubernetes-api.ts';
import type { ObjectRef } from '../kubernetes/object.ts';
import { secretKind } from '../observe/kinds.ts';
import type { Secret } from '../observe/kinds.ts';
import { textIn } from '../observe/read-secret.ts';
import { inherit } from '../resources/additions/inherited-metadata.ts';
import type { Metadata } from '../resources/additions/inherited-metadata.ts';
import { PORTS, readServiceName, readWriteServiceName, recommendedLabels } from '../resources/names.ts';

const USER_LABEL = 'graveyar.dev/user';
const TOKEN_IDS = 'graveyar.dev/token-ids';
/** Reveals a token that was edited. */
const TOKEN_HASH = 'graveyar.dev/token-hash';
/** Reveals a password that was edited, or that an earlier resource of this name got. */
const PASSWORD_HASH = 'graveyar.dev/password-hash';

/** The token in a Secret. `ids` has its own id, and then the ids of its predecessors. */
export interface HeldToken {
  readonly secret: string;
  readonly ids: readonly string[];
}

/** What an application needs. Null means that the cluster has no TLS, or no users. */
export interface SecretContents {
  readonly authority: string | null;
  readonly token: HeldToken | null;
  readonly login: Readonly<Record<'username' | 'password', string>> | null;
}

/** Returns where the user's Secret is. */
export function secretRef({ metadata, spec }: GraveyarUser): ObjectRef {
  return { namespace: metadata.namespace, name: spec.secretName ?? metadata.name };
}

/**
 * Returns whether the operator made the Secret for a GraveyarUser of this name, and nobody else has
 * it.
 */
export function isSecretOf({ metadata: { name } }: GraveyarUser, { metadata }: Secret): boolean {
  const owners = metadata?.ownerReferences ?? [];
  if (owners.length === 0) return metadata?.labels?.[USER_LABEL] === name;
  return owners.every((owner) => owner.kind === USER_KIND && owner.name === name);
}

/** Returns null if the Secret has no token as the operator wrote it. */
export function tokenIn(found: Secret | null): HeldToken | null {
  const { [TOKEN_IDS]: ids, [TOKEN_HASH]: expected } = found?.metadata?.annotations ?? {};
  const secret = textIn(found, 'token');
  return ids !== undefined && hash('sha256', secret) === expected ? { secret, ids: ids.split(',') } : null;
}

/**
 * Returns null if the Secret has no password as the operator wrote it for this resource. A restore
 * drops the Secret's owner and gives the resource a new uid, so then only the form can be checked.
 */
export function passwordIn(user: GraveyarUser, found: Secret | null): string | null {
  const password = textIn(found, 'password');
  const { annotations = {}, ownerReferences = [] } = found?.metadata ?? {};
  const isRestored = ownerReferences.length === 0 && PASSWORD_HASH in annotations && /^[\da-f]{64}$/.test(password);
  return isRestored || annotations[PASSWORD_HASH] === passwordHash(user, password) ? password : null;
}

/**
 * Creates the Secret, or changes `found` unless it is current. Keys of others stay. Rejects if
 * somebody has written it since it was read.
 */
export async function writeUserSecret(
  api: KubernetesApi,
  { cluster, user }: { readonly cluster: GraveyarCluster; readonly user: GraveyarUser },
  found: Secret | null,
  contents: SecretContents,
  limits: CallLimits,
): Promise<void> {
  const { name, namespace, uid } = user.metadata;
  const ref = secretRef(user);
  const { authority, token, login } = contents;
  const data = {
    address: encode(`${readWriteServiceName(cluster.metadata.name)}.${cluster.metadata.namespace}.svc:${PORTS.grpc}`),
    'ca.crt': encode(authority),
    token: encode(token?.secret ?? null),
    ...loginKeys(cluster, user, found, contents),
  };
  const own: Metadata = { labels: { ...recommendedLabels(cluster.metadata.name), [USER_LABEL]: name } };
  const { labels = {}, annotations: inherited } = inherit(cluster, { metadata: own }).metadata;
  const ofToken = { [TOKEN_IDS]: token?.ids.join() ?? null, [TOKEN_HASH]: token && hash('sha256', token.secret) };
  const ofPassword = { [PASSWORD_HASH]: user.spec.password ? passwordHash(user, login?.password ?? null) : null };
  const annotations = { ...inherited, ...ofToken, ...ofPassword };
  const ownerReferences = [{ apiVersion: API_GROUP_VERSION, kind: USER_KIND, name, uid, controller: true }];
  if (found === null) {
    const metadata = { name: ref.name, namespace, labels, annotations: present(annotations), ownerReferences };
    const secret = { metadata, data: present(data) };
    await api.create(secretKind, secret, limits).catch((error: unknown) => {
      // A right that is limited to names allows creation only by apply.
      if (!isApiError(error, 'FORBIDDEN')) throw error;
      return api.apply(secretKind, secret, limits);
    });
    return;
  }
  const { metadata = {} } = found;
  const isCurrent = has(found.data, data) && has(metadata.annotations, annotations) && has(metadata.labels, labels);
  const patch = (before: Secret, changed: object, rest: object = {}): Promise<Secret> => {
    const change = { metadata: { resourceVersion: before.metadata?.resourceVersion, ...changed }, ...rest };
    return api.patch(secretKind, ref, change, { ...limits, type: 'merge' });
  };
  const written = isCurrent ? found : await patch(found, { labels, annotations }, { data });
  // A change of the owner needs more rights, so the token must not depend on it.
  if (!isDeepStrictEqual(metadata.ownerReferences, ownerReferences)) await patch(written, { ownerReferences });
}

/** Null means that the key must not exist, as in a merge patch. */
type Wanted = Readonly<Record<string, string | null>>;

/** Unless the resource has asked for a password, keys of these names belong to others. */
function loginKeys(
  { metadata }: GraveyarCluster,
  { spec }: GraveyarUser,
  found: Secret | null,
  { authority, login }: SecretContents,
): Wanted {
  if (!spec.password && found?.metadata?.annotations?.[PASSWORD_HASH] === undefined) return {};
  const credentials = login === null ? '' : `${login.username}:${login.password}@`;
  const host = `${readServiceName(metadata.name)}.${metadata.namespace}.svc:${PORTS.grpc}`;
  const tls = authority === null ? 'tls=false' : `tlsCaFile=${spec.mountPath}/ca.crt`;
  return {
    username: encode(login?.username ?? null),
    password: encode(login?.password ?? null),
    'connection-string': encode(spec.password ? `kurrentdb+discover://${credentials}${host}?${tls}` : null),
  };
}

function passwordHash({ metadata }: GraveyarUser, password: string | null): string {
  return hash('sha256', JSON.stringify([metadata.uid, password]));
}

function has(actual: Wanted | undefined, wanted: Wanted): boolean {
  return Object.entries(wanted).every(([key, value]) => (actual?.[key] ?? null) === value);
}

function present(wanted: Wanted): Record<string, string> {
  return Object.fromEntries(Object.entries(wanted).filter((entry): entry is [string, string] => entry[1] !== null));
}

function encode(text: string | null): string | null {
  return text === null ? null : Buffer.from(text).toString('base64');
}
