/**
 * Writes the Secrets that the operator makes for a cluster. What is necessary is decided again from
 * the current Secrets, so that an outdated observation replaces neither an authority nor a
 * password.
 */
import { randomBytes } from 'node:crypto';
import type { V1Secret } from '@kubernetes/client-node';
import { createAuthority, issueCertificate, renewAuthority } from '../../src/runtime/certificates/issue-certificate.ts';
import type { Period, Subject } from '../../src/runtime/certificates/issue-certificate.ts';
import { KIND } from '../api/graveyar-cluster.ts';
import { refOf } from '../kubernetes/object.ts';
import { certificatesIn, madeSecrets, observeSecrets, readSecrets } from '../observe/cluster-secrets.ts';
import type { SecretObjects } from '../observe/cluster-secrets.ts';
import { secretKind } from '../observe/kinds.ts';
import type { Secret } from '../observe/kinds.ts';
import { textIn } from '../observe/read-secret.ts';
import { AUTHORITY_MILLIS, CERTIFICATE_MILLIS, secretTasks, trustedAuthorityIds } from '../plan/secrets.ts';
import type { SecretTask } from '../plan/secrets.ts';
import type { Built } from '../resources/built-object.ts';
import {
  adminSecret,
  authoritySecret,
  certificateSecret,
  operatorSecret,
  secretMetadata,
} from '../resources/secrets.ts';
import type { KeyPair } from '../resources/secrets.ts';
import { certificateHosts, issuesCertificates } from '../resources/security.ts';
import type { KubernetesTarget } from './kubernetes-actions.ts';
import { writeObject } from './write-object.ts';

/** Certificates are backdated by an hour, because client clocks may be behind. */
const CLOCK_DIFFERENCE_MILLIS = 3_600_000;
const SECRET_BYTES = 32;

/** Creates and renews the cluster's Secrets. `now` is in milliseconds since the epoch. */
export async function writeSecrets(target: KubernetesTarget, now: number): Promise<void> {
  const { api, cluster, limits } = target;
  const current = await readSecrets(api, cluster, limits);
  const hosts = issuesCertificates(cluster) ? certificateHosts(cluster) : null;
  const tasks = new Set(secretTasks(observeSecrets(cluster, current), hosts, now));
  // A change of owners needs more rights, so neither of the two changes may depend on the other.
  try {
    await writeContents(target, tasks, current, now);
  } finally {
    if (tasks.has('set-owners') || tasks.has('set-metadata')) {
      const written = await readSecrets(api, cluster, limits);
      for (const secret of madeSecrets(cluster, written)) await setMetadata(target, secret);
    }
  }
}

/** A Secret that exists keeps its owners. */
async function writeContents(
  { api, cluster, limits }: KubernetesTarget,
  tasks: ReadonlySet<SecretTask>,
  current: SecretObjects,
  now: number,
): Promise<void> {
  const write = async (secret: Built<V1Secret>): Promise<void> => {
    const existing = Object.values(current).find((one) => one?.metadata?.name === secret.metadata.name);
    const { ownerReferences = [] } = existing?.metadata ?? secret.metadata;
    const metadata = { ...secret.metadata, ownerReferences };
    await writeObject<Secret>(api, secretKind, cluster, { ...secret, metadata }, limits);
  };
  if (tasks.has('create-password')) await write(adminSecret(cluster, randomText()));
  if (tasks.has('create-token')) await write(operatorSecret(cluster, randomText()));
  const name = `${cluster.metadata.namespace}/${cluster.metadata.name}`;
  const authority = authorityFor(tasks, current, name, now);
  if (authority.isNew) await write(authoritySecret(cluster, authority.pair));
  if (!tasks.has('issue-certificate') && !tasks.has('write-bundle')) return;
  const certificate = tasks.has('issue-certificate')
    ? issueWithChain(authority.pair, {
        name: cluster.metadata.name,
        hosts: certificateHosts(cluster),
        purposes: ['server', 'client'],
        ...periodOf(CERTIFICATE_MILLIS, now, authority.pair),
      })
    : pairIn(current.certificate);
  await write(certificateSecret(cluster, certificate, bundleOf(authority.pair, current, now)));
}

/**
 * Sets a Secret's labels, annotations and owners. It removes an earlier GraveyarCluster of the same
 * name from the owners, and keeps all other owners.
 */
async function setMetadata({ api, cluster, limits }: KubernetesTarget, secret: Secret): Promise<void> {
  const { name = '', uid, resourceVersion, ownerReferences = [] } = secret.metadata ?? {};
  const others = ownerReferences.filter((owner) => owner.kind !== KIND || owner.name !== cluster.metadata.name);
  const wanted = secretMetadata(cluster, name);
  // A merge patch replaces the whole list, so the Secret must not have changed.
  const metadata = { ...wanted, uid, resourceVersion, ownerReferences: [...others, ...wanted.ownerReferences] };
  await api.patch(secretKind, refOf(secret), { metadata }, { ...limits, type: 'merge' });
}

/** Intermediate authorities follow the certificate, for clients that trust only their root. */
function issueWithChain(authority: KeyPair, subject: Subject): KeyPair {
  const { certificate, key } = issueCertificate(authority, subject);
  const intermediates = certificatesIn(authority.certificate).filter((one) => one.subject !== one.issuer);
  return { certificate: certificate + intermediates.join(''), key };
}

function authorityFor(
  tasks: ReadonlySet<SecretTask>,
  { authority }: SecretObjects,
  name: string,
  now: number,
): { readonly pair: KeyPair; readonly isNew: boolean } {
  const period = periodOf(AUTHORITY_MILLIS, now, null);
  // A common name has at most 64 characters.
  if (tasks.has('create-authority')) {
    return { pair: createAuthority({ name: `graveyar_db ${name}`.slice(0, 64), ...period }), isNew: true };
  }
  const pair = pairIn(authority);
  return tasks.has('renew-authority') ? { pair: renewAuthority(pair, period), isNew: true } : { pair, isNew: false };
}

function pairIn(secret: SecretObjects['authority']): KeyPair {
  return { certificate: textIn(secret, 'tls.crt'), key: textIn(secret, 'tls.key') };
}

/** The authorities to trust, in PEM: the current one, and for a while those before it. */
function bundleOf({ certificate }: KeyPair, current: SecretObjects, now: number): string {
  const all = [...certificatesIn(certificate).slice(0, 1), ...certificatesIn(textIn(current.certificate, 'ca.crt'))];
  const observed = all.map(({ fingerprint256, validFrom, validTo }) => {
    return { id: fingerprint256, from: Date.parse(validFrom), until: Date.parse(validTo) };
  });
  const [own, ...others] = observed;
  if (own === undefined) throw new Error('the authority has no certificate');
  return trustedAuthorityIds(own, others, now)
    .map((id) => String(all.find(({ fingerprint256 }) => fingerprint256 === id)))
    .join('');
}

/** A certificate must not outlive its authority. */
function periodOf(millis: number, now: number, authority: KeyPair | null): Period {
  const [signer] = certificatesIn(authority?.certificate ?? '');
  const end = signer === undefined ? Infinity : Date.parse(signer.validTo);
  return { from: new Date(now - CLOCK_DIFFERENCE_MILLIS), until: new Date(Math.min(now + millis, end)) };
}

/** 256 random bits. */
function randomText(): string {
  return randomBytes(SECRET_BYTES).toString('base64url');
}
