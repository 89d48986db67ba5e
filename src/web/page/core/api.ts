/**
 * Calls the HTTP API of the member that served the page.
 */
import { POLLING, STORE_NAME } from '../../../lib/page-headers.ts';
import { sleep } from '../time.ts';
import { currentCredentials, setCredentials } from './credentials.ts';
import { withLabels } from './format.ts';

type Value = string | number | boolean | null | undefined;
/** Parameters of a URL. A list repeats its name; empty values and `false` are left out. */
export type QueryParameters = Readonly<Record<string, Value | readonly string[]>>;

/** The server's own deadline is 30 seconds. */
const ANSWER_MILLIS = 35_000;
const ATTEMPTS_MAX = 10;
/** The pause before a call is repeated. */
export const RETRY_MILLIS = 1_000;
/** The error if an answer lacks what an exact change needs. */
export const OLD_LEADER =
  'the leader runs a release before 0.9.0: upgrade it, or use the graveyar command instead of this page';
const ADDRESS = location.host + location.pathname.replace(/\/[^/]*$/, '');

/** The name of the store that has answered last, or the page's address if the store has none. */
export let storeName = ADDRESS;
/** Why the store has refused the credentials that the page had. A new sign-in clears it. */
export const lastSignIn: { endedBy: string | null } = { endedBy: null };
let renewal: Promise<unknown> = Promise.resolve();

interface Refusal {
  readonly code: string;
  readonly message: string;
  readonly details?: { readonly line?: number; readonly field?: string; readonly actualRevision?: number };
}

/** A call has failed. `status` is that of HTTP, or 0 if the member did not answer. */
export class HttpApiError extends Error {
  readonly status: number;
  readonly code: string;
  readonly details: NonNullable<Refusal['details']>;

  constructor(status: number, code: string, message: string, details: Refusal['details'] = {}) {
    super(withLabels(message));
    this.status = status;
    this.code = code;
    this.details = details;
  }
}

/** Returns whether a read may succeed if it is repeated. */
export function isTransient(error: unknown): boolean {
  return error instanceof HttpApiError && [0, 429, 502, 503, 504].includes(error.status);
}

/** Returns a handler for `catch` that turns errors with these codes into null. */
export function unless(...codes: string[]): (error: unknown) => null {
  return (error) => {
    if (error instanceof HttpApiError && codes.includes(error.code)) return null;
    throw error;
  };
}

/** Runs `renew`, which replaces the credentials. A read that is refused meanwhile is repeated. */
export function whileRenewing(renew: () => Promise<void>): Promise<void> {
  const renewed = renew();
  renewal = Promise.allSettled([renewed]);
  return renewed;
}

/** Sends a POST request without a body, with other credentials than the current ones. */
export function sendAs<T>(authorization: string, path: string, query: QueryParameters): Promise<T> {
  // A sign-out must arrive even if the user closes the tab right away.
  return call(path + queryText(query), { method: 'POST', keepalive: true }, authorization);
}

/** Returns the query of a URL with its question mark, or nothing. */
export function queryText(query: QueryParameters): string {
  const pairs = Object.entries(query).flatMap(([name, values]) =>
    [values ?? ''].flat().flatMap((value) => (value === '' || value === false ? [] : [[name, String(value)]])),
  );
  return pairs.length === 0 ? '' : `?${new URLSearchParams(pairs).toString()}`;
}

/** Sends a GET request. Rejects with an {@link HttpApiError}. */
export function get<T>(path: string, query: QueryParameters, signal?: AbortSignal, authorization?: string): Promise<T> {
  return call(path + queryText(query), { signal: signal ?? null }, authorization);
}

/**
 * Sends a request that changes something. Names go into the query, because a path cannot hold "."
 * and "..". A change that is safe to repeat outlasts an election, so a change of a stream must have
 * a {@link randomId}. `onDoubt` is called before a repetition if the attempt may have taken effect.
 */
export async function send<T>(
  method: string,
  path: string,
  query: QueryParameters,
  body?: object,
  onDoubt?: () => void,
): Promise<T> {
  const isRepeatable = method !== 'POST' || path.startsWith('streams/') || path === 'erasures';
  for (let attempt = 1; ; attempt++) {
    try {
      return await call(path + queryText(query), { method, body: body === undefined ? null : JSON.stringify(body) });
    } catch (error) {
      const isElection = error instanceof HttpApiError && error.status === 503;
      if (!isElection || !isRepeatable || attempt === ATTEMPTS_MAX) throw error;
      if (error.code !== 'NOT_LEADER' && error.code !== 'NOT_SERVING') onDoubt?.();
      await sleep(RETRY_MILLIS, new AbortController().signal);
    }
  }
}

async function call<T>(url: string, init: RequestInit, authorization?: string): Promise<T> {
  const signal = AbortSignal.any([AbortSignal.timeout(ANSWER_MILLIS), ...(init.signal ? [init.signal] : [])]);
  const response = await request(url, { ...init, signal }, authorization);
  if (response.headers.get('content-type')?.startsWith('text/html')) {
    throw new HttpApiError(response.status, '', 'a proxy has answered with a page of its own: reload to sign in again');
  }
  return (await response.json().catch(noAnswer)) as T;
}

async function request(url: string, init: RequestInit, given?: string): Promise<Response> {
  const authorization = given ?? currentCredentials()?.header;
  const headers = { 'content-type': 'application/json', [POLLING]: 'true', ...(authorization && { authorization }) };
  const response = await fetch(`api/v1/${url}`, { ...init, headers }).catch(noAnswer);
  if (response.ok || response.status === 401)
    storeName = decodeURIComponent(response.headers.get(STORE_NAME) ?? '') || ADDRESS;
  if (response.ok) return response;
  const { error } = (await response.json().catch(() => ({}))) as { error?: Refusal };
  // Only reads count, because a change of the password gets this status for a typing error too.
  if (response.status === 401 && given === undefined && init.method === undefined) {
    await renewal;
    if (authorization !== currentCredentials()?.header) return request(url, init);
    // Credentials that were refused are not sent again: the server delays those who guess.
    if (authorization !== undefined) endSignIn(error);
  }
  if (error !== undefined) throw new HttpApiError(response.status, error.code, error.message, error.details);
  // The answer is that of a proxy.
  if (response.status === 502 || response.status === 504) noAnswer();
  const advice = response.status === 401 ? ': reload the page to sign in again' : '';
  throw new HttpApiError(response.status, '', `the answer was HTTP ${response.status}${advice}`);
}

function endSignIn(refusal: Refusal | undefined): void {
  lastSignIn.endedBy = refusal?.message ?? 'it is no longer valid';
  setCredentials(null);
}

function noAnswer(): never {
  throw new HttpApiError(0, '', 'the member does not answer');
}

/** Returns a UUID of version 4. Browsers have `randomUUID` only with TLS or on loopback. */
export function randomId(): string {
  const digit = (): number => (crypto.getRandomValues(new Uint8Array(1))[0] ?? 0) % 16;
  return 'xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx'.replace(/[xy]/g, (kind) =>
    (kind === 'x' ? digit() : 8 + (digit() % 4)).toString(16),
  );
}
