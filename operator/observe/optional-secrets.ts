/**
 * Checks the Secrets without which members start (`resources/additions/secret-uses.ts`), and
 * decides `status.optionalSecrets`. That status restarts the members when a Secret that they read
 * only at their start has become usable. The loss of a Secret restarts no member.
 */
import { isUtf8 } from 'node:buffer';
import type { Clock } from '../../src/lib/clock.ts';
import { dropOldest } from '../../src/lib/collections/drop-oldest.ts';
import type { ClusterStatus } from '../api/cluster-status.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { isApiError } from '../kubernetes/api-error.ts';
import type { CallLimits, KubernetesApi } from '../kubernetes/kubernetes-api.ts';
import type { UnusableSecret } from '../plan/observed.ts';
import { secretUses } from '../resources/additions/secret-uses.ts';
import type { SecretUse } from '../resources/additions/secret-uses.ts';
import { certificatesIn, CORRECTION_MILLIS, CACHED_CLUSTERS_MAX, REREAD_MILLIS } from './cluster-secrets.ts';
import type { Secret } from './kinds.ts';
import { findSecret, SecretUnreadable, textIn } from './read-secret.ts';

/**
 * Linux starts no process with a `NAME=value` above 128 KiB (MAX_ARG_STRLEN). This limit leaves
 * room for the name.
 */
export const VARIABLE_BYTES_MAX = 127 * 1024;

/** Why a Secret does not serve a use. `unknown` means that the API server has failed. */
interface Finding {
  readonly use: SecretUse;
  readonly kind: 'unusable' | 'stops-containers' | 'unknown';
  /** The end of a sentence about the Secret. */
  readonly text: string;
}

interface CacheEntry {
  /** The uses that were checked, as JSON. */
  readonly uses: string;
  readonly findings: readonly Finding[];
  readonly rereadAt: number;
}

/** What to report, and what to add to the status. */
export interface CheckedSecrets {
  readonly unusable: readonly UnusableSecret[];
  readonly status: Pick<ClusterStatus, 'optionalSecrets'>;
}

/** The optional Secrets of all clusters. */
export class OptionalSecrets {
  readonly #api: KubernetesApi;
  readonly #clock: Clock;
  /** What is known of each cluster's Secrets, by the uid of the cluster. */
  readonly #known = new Map<string, CacheEntry>();

  constructor(api: KubernetesApi, clock: Clock) {
    this.#api = api;
    this.#clock = clock;
  }

  /** Rejects only with the signal's reason. */
  async of(cluster: GraveyarCluster, limits: CallLimits): Promise<CheckedSecrets> {
    const uses = secretUses(cluster);
    const findings = await this.#findings(cluster, uses, limits);
    const unusable = findings.map(({ use: { name, field }, text }) => ({
      isOfBackup: field.startsWith('backup.'),
      message: `Secret ${name} (${field}) ${text}`,
    }));
    return { unusable, status: nextStatus(cluster.status ?? {}, uses, findings) };
  }

  async #findings(
    { metadata: { uid, namespace } }: GraveyarCluster,
    uses: readonly SecretUse[],
    limits: CallLimits,
  ): Promise<readonly Finding[]> {
    const known = this.#known.get(uid);
    if (known?.uses === JSON.stringify(uses) && this.#clock.monotonicMillis() < known.rereadAt) return known.findings;
    const findings: Finding[] = [];
    for (const [name, ofSecret] of Map.groupBy(uses, (use) => use.name)) {
      try {
        const secret = await findSecret(this.#api, { namespace, name }, limits);
        findings.push(...ofSecret.flatMap((use) => check(use, secret) ?? []));
      } catch (error) {
        limits.signal.throwIfAborted();
        if (!(error instanceof SecretUnreadable)) throw error;
        // The operator needs no right to these Secrets. The servers report what they lack.
        if (isApiError(error.cause, 'FORBIDDEN')) continue;
        const text = `is not checked: ${error.message}`;
        findings.push(...ofSecret.map((use): Finding => ({ use, kind: 'unknown', text })));
      }
    }
    const rereadAt = this.#clock.monotonicMillis() + (findings.length === 0 ? REREAD_MILLIS : CORRECTION_MILLIS);
    this.#known.delete(uid);
    this.#known.set(uid, { uses: JSON.stringify(uses), findings, rereadAt });
    dropOldest(this.#known, CACHED_CLUSTERS_MAX);
    return findings;
  }
}

function check(use: SecretUse, secret: Secret | null): Finding | null {
  if (secret === null) return { use, kind: 'unusable', text: 'does not exist' };
  const { data = {} } = secret;
  const keys = use.keys.length === 0 ? Object.keys(data) : use.keys;
  const broken = use.as === 'variables' ? keys.find((key) => !fitsVariable(data[key] ?? '')) : undefined;
  if (broken !== undefined) {
    const text = `must have UTF-8 text of at most ${VARIABLE_BYTES_MAX / 1024} KiB in ${broken}`;
    return { use, kind: 'stops-containers', text };
  }
  const missing = keys.filter((key) => data[key] === undefined);
  if (use.needsOneKey === true) {
    return missing.length < keys.length
      ? null
      : { use, kind: 'unusable', text: `needs one of the keys ${keys.join(', ')}` };
  }
  if (missing.length > 0) return { use, kind: 'unusable', text: `has no key "${missing.join('" and no key "')}"` };
  if (use.as !== 'authority' || certificatesIn(textIn(secret, 'ca.crt')).length > 0) return null;
  return { use, kind: 'unusable', text: 'has no certificate in ca.crt' };
}

/**
 * Returns whether the value can be an environment variable. A file that was saved as UTF-16 cannot.
 */
function fitsVariable(base64: string): boolean {
  const bytes = Buffer.from(base64, 'base64');
  return isUtf8(bytes) && !bytes.includes(0) && bytes.length <= VARIABLE_BYTES_MAX;
}

function nextStatus(
  { optionalSecrets: before = { awaited: [], withheld: [], repairs: 0 } }: ClusterStatus,
  uses: readonly SecretUse[],
  findings: readonly Finding[],
): CheckedSecrets['status'] {
  const names = (recorded: readonly string[], counts: (finding: Finding) => boolean): string[] => {
    const found = findings.filter((one) => (one.kind === 'unknown' ? recorded.includes(one.use.name) : counts(one)));
    return [...new Set(found.map(({ use }) => use.name))];
  };
  const awaited = names(before.awaited, ({ use }) => use.as !== 'files');
  const withheld = names(before.withheld, ({ kind }) => kind === 'stops-containers');
  const isRepaired = uses.some(({ name }) => before.awaited.includes(name) && !awaited.includes(name));
  const repairs = before.repairs + Number(isRepaired);
  const isUnused = repairs === 0 && awaited.length === 0 && before.awaited.length === 0;
  return isUnused ? {} : { optionalSecrets: { awaited, withheld, repairs } };
}
