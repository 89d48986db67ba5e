/**
 * Verifies JSON Web Tokens of one issuer, and says which user and roles they stand for. A verified
 * token is remembered until it expires or the issuer's keys change.
 *
 * A JWT never maps to a user of the store, and its groups are roles only through `--jwt-roles`.
 * Otherwise anybody who may choose a name or a group at the issuer could become `admin`.
 *
 * Invariants: only public keys of the issuer and asymmetric algorithms are accepted. A token
 * without an expiry is rejected. No token is kept, only its hash.
 */
import { hash } from 'node:crypto';
import { errors, jwtVerify } from 'jose';
import type { JWTVerifyOptions, JWTVerifyResult, LocalJWKSet } from 'jose';
import { unauthenticated } from '../../../domain/errors.ts';
import type { StoreError } from '../../../domain/errors.ts';
import { latestMicros } from '../../../lib/checked-clock.ts';
import type { Clock } from '../../../lib/clock.ts';
import { dropOldest } from '../../../lib/collections/drop-oldest.ts';
import { claimAt, textsAt } from './claims.ts';
import type { IssuerKeys } from './issuer-keys.ts';

/** Which tokens are accepted, and what they grant. */
export interface JwtRules {
  readonly issuer: string;
  readonly audience: string;
  /** The claim with the name of the user, or the path to it. */
  readonly userClaim: string;
  /** The claim with a string or a list of strings, or the path to it: `realm_access.roles`. */
  readonly rolesClaim: string;
  /** The role for each value of that claim. Other values are ignored. */
  readonly roles: ReadonlyMap<string, string>;
}

/** The identity that a token asserts. */
export interface JwtIdentity {
  readonly name: string;
  readonly roles: readonly string[];
  /** The values of the roles claim that gave these roles. */
  readonly groups: readonly string[];
  /** Why the user has no roles, or null if the user has some. */
  readonly whyNoRole: string | null;
  /** Microseconds since the epoch. */
  readonly expiresAt: number;
}

/** Users of the store cannot have such a name, so no token stands for one of them. */
const USER_PREFIX = 'jwt:';
const NAME_BYTES_MAX = 256;
/** How much the clocks of the issuer and of this machine may differ. */
export const SKEW_SECONDS = 30;
const REMEMBERED_MAX = 10_000;
const ALGORITHMS = [
  ...['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512'],
  ...['ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519'],
];
/** Types of access tokens and ID tokens. Others, like logout tokens, are not credentials. */
const TYPES = /^(application\/)?(at\+)?jwt$/i;

interface Verified {
  readonly identity: JwtIdentity;
  readonly keys: LocalJWKSet;
}

export class JwtVerifier {
  readonly #rules: JwtRules;
  readonly #keys: IssuerKeys;
  readonly #clock: Clock;
  /** By the hash of the token, the latest one last. */
  readonly #verified = new Map<string, Verified>();

  constructor(rules: JwtRules, keys: IssuerKeys, clock: Clock) {
    this.#rules = rules;
    this.#keys = keys;
    this.#clock = clock;
  }

  /** Whether the identity has not expired. */
  isValid({ expiresAt }: JwtIdentity): boolean {
    return latestMicros(this.#clock) < expiresAt;
  }

  /**
   * The token's identity, at once if it was verified before. Rejects with UNAUTHENTICATED, and
   * like {@link IssuerKeys.renewed}.
   */
  verify(token: string): JwtIdentity | Promise<JwtIdentity> {
    const key = hash('sha256', token, 'base64');
    const known = this.#verified.get(key);
    if (known !== undefined && known.keys === this.#keys.current && this.isValid(known.identity)) return known.identity;
    return this.#verify(token, key);
  }

  async #verify(token: string, key: string): Promise<JwtIdentity> {
    if (this.#keys.current === null) await this.#keys.renewed();
    let identity: JwtIdentity;
    try {
      identity = await this.#identityOf(token);
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw refusal(error);
      // The issuer may have a new key.
      await this.#keys.renewed();
      identity = await this.#identityOf(token).catch((again: unknown) => {
        throw refusal(again);
      });
    }
    const { current } = this.#keys;
    if (current !== null) {
      this.#verified.delete(key);
      this.#verified.set(key, { identity, keys: current });
      dropOldest(this.#verified, REMEMBERED_MAX);
    }
    return identity;
  }

  async #identityOf(token: string): Promise<JwtIdentity> {
    const { issuer, audience, userClaim, rolesClaim, roles } = this.#rules;
    const keys = this.#keys.current;
    if (keys === null) throw new errors.JWKSNoMatchingKey();
    const { payload, protectedHeader } = await verifyWithAny(token, keys, {
      issuer,
      audience,
      algorithms: ALGORITHMS,
      requiredClaims: ['exp'],
      clockTolerance: SKEW_SECONDS,
      currentDate: new Date(latestMicros(this.#clock) / 1000),
    });
    const { typ = 'JWT' } = protectedHeader;
    if (!TYPES.test(typ)) throw unauthenticated(`the JWT is not an access token: its type is ${JSON.stringify(typ)}`);
    if (payload['cnf'] !== undefined) {
      throw unauthenticated(
        'the JWT is bound to a key (claim "cnf"), which the store cannot check; use a bearer token',
      );
    }
    const name = claimAt(payload, userClaim);
    if (typeof name !== 'string' || name === '' || Buffer.byteLength(name) > NAME_BYTES_MAX) {
      throw unauthenticated(`the claim "${userClaim}" of the JWT is not a name of at most ${NAME_BYTES_MAX} bytes`);
    }
    const texts = textsAt(payload, rolesClaim);
    const granted = texts.flatMap((text) => roles.get(text) ?? []);
    const expiresAt = ((payload.exp ?? 0) + SKEW_SECONDS) * 1e6;
    const cause =
      texts.length === 0
        ? `it has no text in the claim "${rolesClaim}" (--jwt-roles-claim)`
        : `--jwt-roles lists no value of its claim "${rolesClaim}"`;
    const whyNoRole = granted.length === 0 ? cause : null;
    const groups = [...new Set(texts)].filter((text) => roles.has(text));
    return { name: USER_PREFIX + name, roles: [...new Set(granted)], groups, whyNoRole, expiresAt };
  }
}

/** Verifies with each key that matches: a set may list a key twice, or several without ids. */
async function verifyWithAny(token: string, keys: LocalJWKSet, options: JWTVerifyOptions): Promise<JWTVerifyResult> {
  try {
    return await jwtVerify(token, keys, options);
  } catch (error) {
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
    for await (const key of error) {
      try {
        return await jwtVerify(token, key, options);
      } catch (failure) {
        if (!(failure instanceof errors.JWSSignatureVerificationFailed)) throw failure;
      }
    }
    throw new errors.JWSSignatureVerificationFailed();
  }
}

/** The error for a token that was not accepted. Says why, without its content. */
function refusal(error: unknown): StoreError | Error {
  if (error instanceof errors.JWTExpired) return unauthenticated('the JWT has expired');
  if (error instanceof errors.JWTClaimValidationFailed) {
    return unauthenticated(`the claim "${error.claim}" of the JWT is missing or not accepted`);
  }
  if (error instanceof errors.JWKSNoMatchingKey) return unauthenticated('the issuer has no key that matches the JWT');
  if (error instanceof errors.JWSSignatureVerificationFailed) {
    return unauthenticated('the signature of the JWT is wrong');
  }
  if (error instanceof errors.JOSEError || error instanceof TypeError) {
    return unauthenticated('the JWT is malformed, or its algorithm is not accepted');
  }
  return error instanceof Error ? error : new Error(String(error));
}
