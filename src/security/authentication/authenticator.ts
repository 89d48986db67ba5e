/**
 * Authenticates calls by password (`Basic`), token or JWT (`Bearer`), or client certificate.
 *
 * Invariants: no secret is kept or logged; an unknown user takes as long, and gets the same answer,
 * as a wrong password.
 */
import { hash } from 'node:crypto';
import { unauthenticated } from '../../domain/errors.ts';
import { latestMicros } from '../../lib/checked-clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { isOrphan } from '../accounts/sign-in.ts';
import type { Caller, CallerCredentials } from '../caller.ts';
import type { AccessDirectory } from '../directory.ts';
import type { JwtIdentity, JwtVerifier } from './jwt/jwt-verifier.ts';
import type { PasswordHasher } from './password-hasher.ts';
import { PasswordLogins } from './password-logins.ts';
import type { Login } from './password-logins.ts';

/** The reason of UNAUTHENTICATED for a call with neither an authorization nor a certificate. */
export const NO_CREDENTIALS = 'the call has no credentials: a user and password, or a token';

/** Lets people and secret scanners recognise a token. */
export const TOKEN_PREFIX = 'graveyar-token-';
/** The longest header that is examined. JWTs with many claims are long. */
const HEADER_MAX = 16 * 1024;

export class Authenticator {
  readonly #directory: AccessDirectory;
  readonly #clock: Clock;
  readonly #jwts: JwtVerifier | null;
  readonly #passwords: PasswordLogins;

  /** `jwts` null: none are accepted. */
  constructor(directory: AccessDirectory, hasher: PasswordHasher, clock: Clock, jwts: JwtVerifier | null = null) {
    this.#jwts = jwts;
    this.#directory = directory;
    this.#clock = clock;
    this.#passwords = new PasswordLogins(directory, hasher, clock);
  }

  /**
   * The caller, at once unless a password or a JWT must be verified. Throws or rejects with
   * UNAUTHENTICATED, with OVERLOADED when too many wait, or with NOT_SERVING when the JWT issuer's
   * keys are not known.
   */
  authenticate(credentials: CallerCredentials): Caller | Promise<Caller> {
    const { authorization, address } = credentials;
    if (authorization === null) return this.#byCertificate(credentials);
    if (authorization.length > HEADER_MAX) throw unauthenticated('the authorization is too long');
    const { scheme, value } = partsOf(authorization);
    if (scheme === 'bearer') return this.#byBearer(value, address);
    const login = scheme === 'basic' ? readLogin(value) : null;
    if (login === null) throw unauthenticated('the authorization is neither "Basic" nor "Bearer"');
    // A connection string of KurrentDB can carry a token only in place of the password.
    const isToken =
      login.password.startsWith(TOKEN_PREFIX) &&
      this.#directory.tokenByHash(hashOfToken(login.password))?.user === login.user;
    if (isToken) return this.#byToken(login.password, address);
    const callerOf = (proof: string): Caller => ({
      user: login.user,
      by: 'password',
      proof,
      expiresAt: Infinity,
      address,
    });
    const proof = this.#passwords.verify(login, credentials);
    return proof instanceof Promise ? proof.then(callerOf) : callerOf(proof);
  }

  /**
   * The existing user whose password the header claims to have; null: none. Other names must not be
   * logged, because people type passwords in their place.
   */
  claimedUser(authorization: string | null): string | null {
    const login = loginOf(authorization);
    return login === null ? null : (this.#directory.user(login.user)?.name ?? null);
  }

  /** Whether the caller's credentials are still valid. */
  isValid({ user, by, proof, jwt }: Caller): boolean {
    if (jwt !== undefined) return this.#jwts?.isValid(jwt) === true;
    const known = this.#directory.enabledUser(user);
    if (known === null) return false;
    if (by === 'password') return known.password?.salt === proof;
    return by === 'certificate' || this.#isValidToken(proof);
  }

  #byCertificate({ certificateNames, certificateEnd, ignoredNames, address }: CallerCredentials): Caller {
    const names = certificateNames();
    const user = names.find((name) => this.#directory.user(name) !== null);
    if (user !== undefined) {
      this.#refuseDisabled(user);
      // TLS has only the system clock, which may be behind.
      if ((certificateEnd?.() ?? Infinity) < latestMicros(this.#clock))
        throw unauthenticated('the client certificate has expired');
      return { user, by: 'certificate', proof: '', expiresAt: Infinity, address };
    }
    if (names.length === 0) throw unauthenticated(NO_CREDENTIALS);
    const reasons = [
      'no name in the client certificate is a user, and the call has no other credentials',
      ...(ignoredNames?.() ?? []),
      'the server looks for a user name in the DNS names and e-mail addresses among the subject alternative names, and in the common name if there is only one',
    ];
    throw unauthenticated(reasons.join('; '));
  }

  /** Our own tokens have no dots; JWTs always do. */
  #byBearer(token: string, address: string): Caller | Promise<Caller> {
    if (this.#jwts === null || !token.includes('.')) return this.#byToken(token, address);
    const callerOf = (jwt: JwtIdentity): Caller => {
      return { user: jwt.name, by: 'jwt', proof: '', jwt, expiresAt: jwt.expiresAt, address };
    };
    const identity = this.#jwts.verify(token);
    return identity instanceof Promise ? identity.then(callerOf) : callerOf(identity);
  }

  #byToken(secret: string, address: string): Caller {
    const token = this.#directory.tokenByHash(hashOfToken(secret));
    const isKnown = token !== null && this.#isValidToken(token.id) && this.#directory.user(token.user) !== null;
    if (!isKnown) throw unauthenticated('the token is unknown, revoked or expired');
    this.#refuseDisabled(token.user);
    return { user: token.user, by: 'token', proof: token.id, expiresAt: token.expiresAt, address };
  }

  /**
   * Refuses a disabled user. A login by password gets the error for a wrong password instead, so
   * that the answer confirms no guess.
   */
  #refuseDisabled(user: string): void {
    if (this.#directory.enabledUser(user) === null) throw unauthenticated(`user "${user}" is disabled`);
  }

  #isValidToken(id: string): boolean {
    const token = this.#directory.token(id);
    return token !== null && token.expiresAt > latestMicros(this.#clock) && !isOrphan(token, this.#directory);
  }
}

/** The hash under which a token is kept. Its secret is random, so that it needs no salt. */
export function hashOfToken(secret: string): string {
  return hash('sha256', secret, 'base64url');
}

/** Returns the user and the password in the header, or null if it has none. */
export function loginOf(authorization: string | null): Login | null {
  const { scheme, value } = partsOf(authorization ?? '');
  return scheme === 'basic' ? readLogin(value) : null;
}

function partsOf(authorization: string): { readonly scheme: string; readonly value: string } {
  const [, scheme = '', value = ''] = /^(\w+) +(\S+)$/.exec(authorization) ?? [];
  return { scheme: scheme.toLowerCase(), value };
}

/** Null: it is not base64 of `user:password`. */
function readLogin(value: string): Login | null {
  const text = Buffer.from(value, 'base64').toString('utf8');
  const colon = text.indexOf(':');
  return colon < 1 ? null : { user: text.slice(0, colon), password: text.slice(colon + 1) };
}
