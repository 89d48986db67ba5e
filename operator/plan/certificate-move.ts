/**
 * Moves members to the certificates that the spec names, by deciding `status.tls`, from which the
 * pod template is built. Pure. Another authority takes three rolling updates: members trust both
 * authorities, present the new certificates, and stop trusting the old authority.
 *
 * Invariant: no member presents a certificate before all members trust its authority. The exception
 * is a Secret that the operator cannot read, or whose certificate has expired: members that depend
 * on it may be unable to restart.
 */
import { BUNDLE_BYTES_MAX, TRUSTED_PARTS } from '../api/security.ts';
import type { TlsMove, TlsSecrets, TlsStatus } from '../api/security.ts';
import { hasSamePorts } from '../resources/security.ts';
import { canonicalJson } from '../resources/template-hash.ts';

/** What a Secret offers. */
export type FoundAuthorities =
  /**
   * The authorities are in PEM. `until` is when the Secret's certificate expires, in milliseconds
   * since the epoch.
   */
  | { readonly authorities: readonly string[]; readonly until: number }
  | { readonly error: string; readonly isForbidden?: boolean };

export interface MoveFacts {
  /** Undefined means that no members depend on earlier certificates. */
  readonly recorded: TlsStatus | undefined;
  readonly wanted: TlsSecrets;
  /** What each Secret offers, by the name of the Secret. */
  readonly found: ReadonlyMap<string, FoundAuthorities>;
  /** Whether all pods have the template of `recorded`. */
  readonly isRolledOut: boolean;
  /** The current time, in RFC 3339. */
  readonly now: string;
}

/**
 * The next `status.tls`. `error` says why it does not follow the spec, and is null if there is no
 * problem.
 */
export interface NextTls {
  readonly tls: TlsStatus;
  readonly error: string | null;
}

/**
 * How long applications get to read a new authority. A kubelet alone may need 90 seconds to update
 * a mounted Secret.
 */
export const CLIENTS_MILLIS = 120_000;

/** Returns the next state of the move. */
export function nextTls(facts: MoveFacts): NextTls {
  const { recorded, wanted, found, now } = facts;
  const atOnce = { tls: { secrets: wanted }, error: null };
  if (recorded === undefined || !hasSamePorts(recorded.secrets, wanted)) return atOnce;
  const { secrets, move } = recorded;
  if (move === undefined && isEqual(secrets, wanted)) return atOnce;
  const isBroken = foundIn(facts, secrets).some((one) => 'error' in one || one.until <= Date.parse(now));
  const isForbidden = found.values().some((one) => 'error' in one && one.isForbidden === true);
  if (move === undefined && (isBroken || isForbidden)) return atOnce;
  const [error] = foundIn(facts, wanted).flatMap((one) => ('error' in one ? one.error : []));
  if (error !== undefined) return { tls: recorded, error };
  if (move === undefined && TRUSTED_PARTS.every((part) => staysTrusted(facts, secrets[part], wanted[part]))) {
    return atOnce;
  }
  return advanceMove(facts, recorded, isBroken) ?? atOnce;
}

/** Returns the next phase of a move, or null if the move is complete. */
function advanceMove(facts: MoveFacts, recorded: NextTls['tls'], isBroken: boolean): NextTls | null {
  const { wanted, now } = facts;
  const { secrets, move } = recorded;
  const authorities = bundles(facts, recorded);
  if (Object.values(authorities).some(({ length }) => length > BUNDLE_BYTES_MAX)) {
    return { tls: recorded, error: `the old and the new ca.crt together have more than ${BUNDLE_BYTES_MAX} bytes` };
  }
  const isKnown = move !== undefined && isEqual(move.authorities, authorities);
  const begun: TlsMove = isKnown ? move : { phase: 'Trusting', since: now, to: wanted, authorities };
  const isDone = isKnown && facts.isRolledOut;
  if (isDone && move.phase === 'Switching' && isEqual(move.to, wanted)) return null;
  const awaitsClients =
    !staysTrusted(facts, secrets.client, wanted.client) && Date.parse(now) - Date.parse(begun.since) < CLIENTS_MILLIS;
  const phase = isBroken || (isDone && !awaitsClients) ? 'Switching' : begun.phase;
  const since = begun.since > now ? now : begun.since;
  return { tls: { secrets, move: { ...begun, since, phase, to: wanted } }, error: null };
}

/** Returns what is left to do for the certificates of the spec, or null if nothing is left. */
export function describeMove(recorded: TlsStatus | undefined, { tls, error }: NextTls): string | null {
  if (error !== null) return 'waiting for the Secrets that spec.tls names';
  if (tls.move?.phase === 'Trusting')
    return 'distributing the new certificate authority to members and clients (see status.tls.move)';
  const isSame = recorded === undefined || isEqual(recorded, tls);
  return isSame && tls.move === undefined ? null : 'members are switching to the new certificates';
}

function foundIn({ found }: MoveFacts, secrets: TlsSecrets): FoundAuthorities[] {
  return TRUSTED_PARTS.flatMap((part) => found.get(secrets[part] ?? '') ?? []);
}

function authoritiesOf({ found }: MoveFacts, name: string | undefined): readonly string[] {
  const one = found.get(name ?? '');
  return one === undefined || 'error' in one ? [] : one.authorities;
}

/** Returns whether members that use one Secret can talk to those that use the other. */
function staysTrusted(facts: MoveFacts, from: string | undefined, to: string | undefined): boolean {
  return from === undefined || isEqual(authoritiesOf(facts, from).toSorted(), authoritiesOf(facts, to).toSorted());
}

/**
 * A bundle only grows during a move, because a member may still present any earlier certificate.
 */
function bundles(facts: MoveFacts, { secrets, move }: TlsStatus): TlsMove['authorities'] {
  const entries = TRUSTED_PARTS.map((part) => {
    const all = [secrets[part], facts.wanted[part]].flatMap((name) => authoritiesOf(facts, name));
    const bundle = all.reduce((text, one) => (text.includes(one) ? text : text + one), move?.authorities[part] ?? '');
    return [part, bundle] as const;
  });
  return Object.fromEntries(entries.filter(([, bundle]) => bundle !== ''));
}

function isEqual(a: object, b: object): boolean {
  return canonicalJson(a) === canonicalJson(b);
}
