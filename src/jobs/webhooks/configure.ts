/**
 * Validates a change of a webhook, and makes what is stored. Pure.
 *
 * Invariant: no error quotes a URL, a secret or the value of a header.
 */
import { DEFAULT_WEBHOOK, WEBHOOK_RANGES } from '../../domain/consumer-group.ts';
import { countText, invalidArgument, validateText } from '../../domain/validate/validate-text.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { allows } from '../../runtime/net/destinations.ts';
import type { AllowedDestination } from '../../runtime/net/destinations.ts';
import { placeOf, printHostPort } from '../../runtime/net/host-port.ts';
import { certificatesOf } from '../../runtime/net/tls/pem.ts';
import type { StoredWebhook, WebhookChange } from '../consumer-groups/state/webhook-record.ts';
import { basicOf } from './connect.ts';
import { openSecrets, sealSecrets } from './secrets.ts';
import type { Keys, Secrets } from './secrets.ts';

const URL_BYTES_MAX = 2048;
const HEADER_BYTES_MAX = 8192;
const AUTHORITY_BYTES_MAX = 32_768;
const OVERLAP_MILLIS = 86_400_000;
const HEADER = /^([\w!#$%&'*+.^`|~-]+):([\t -~]*)$/;
/** The server sets these headers, or they would change how a request is read. */
const RESERVED =
  /^(?:host|connection|keep-alive|expect|te|trailer|transfer-encoding|upgrade|content-(?:type|length|encoding)|webhook-(?:id|timestamp|signature)|(?:ce|proxy)-.*)$/;

/** The webhook before the change, and its secrets if a key decrypts them. */
interface Earlier {
  readonly before: StoredWebhook | null;
  readonly kept: Secrets | null;
}

/** Returns the webhook after the change. Throws INVALID_ARGUMENT. */
export function configured(
  change: WebhookChange,
  before: StoredWebhook | null,
  { keys, allowed, nowMicros }: { keys: Keys; allowed: readonly AllowedDestination[]; nowMicros: number },
): Omit<StoredWebhook, 'owner' | 'lineage'> {
  const kept = before === null ? null : openSecrets(before.sealed, keys);
  const earlier = { before, kept };
  const { url, headers } = receiverOf(change, earlier, allowed);
  checkRanges(change);
  const { signing, overlapUntil } = signingOf(change, earlier, nowMicros);
  const { authority, batchMax, requestsMax, refusals } = before ?? DEFAULT_WEBHOOK;
  return {
    // Many services put their secret into the path.
    url: url.href === `${url.origin}/` ? url.href : `${url.origin}/***`,
    headerNames: headers.map(([name]) => name),
    authority: readAuthority(change.authority ?? authority, url),
    batchMax: change.batchMax ?? batchMax,
    requestsMax: change.requestsMax ?? requestsMax,
    refusals: readRefusals(change.refusals?.statuses ?? refusals),
    overlapUntil,
    sealed: sealSecrets({ url: url.href, headers, signing }, keys),
  };
}

function receiverOf(
  change: WebhookChange,
  earlier: Earlier,
  allowed: readonly AllowedDestination[],
): { url: URL; headers: Secrets['headers'] } {
  const { before, kept } = earlier;
  // A form sends back the URL as it was shown.
  const given = kept !== null && change.url === before?.url ? kept.url : change.url;
  const url = readUrl(given ?? kept?.url ?? missing('url', earlier), allowed);
  // Otherwise a caller could learn the headers by sending them to its own receiver.
  const isSameOrigin = kept !== null && new URL(kept.url).origin === url.origin;
  if (change.headers === undefined && !isSameOrigin && (before?.headerNames.length ?? 0) > 0)
    missing('headers', earlier);
  const headers = change.headers === undefined ? (kept?.headers ?? []) : readHeaders(change.headers.lines);
  if (basicOf(url) !== null && headers.some(([name]) => name === 'authorization')) {
    throw invalidArgument('webhook.url', 'has credentials, but there is also a header Authorization', 'one of them');
  }
  return { url, headers };
}

/** Returns the current secret, and after a rotation the previous one until the overlap ends. */
function signingOf(
  change: WebhookChange,
  earlier: Earlier,
  nowMicros: number,
): { signing: string[]; overlapUntil: number } {
  const { before, kept } = earlier;
  const [current, previous] = kept?.signing ?? [];
  const secret = change.secret === undefined ? (current ?? missing('secret', earlier)) : readSecret(change.secret);
  const asked = nowMicros + 1000 * (change.overlapMillis ?? OVERLAP_MILLIS);
  const isNew = secret !== current;
  // A repeated rotation must not extend the life of the previous secret.
  const isTimed = isNew || (change.secret === undefined && change.overlapMillis !== undefined);
  const until = isTimed
    ? asked
    : Math.min(before?.overlapUntil ?? 0, change.overlapMillis === undefined ? Infinity : asked);
  const older = isNew ? current : previous;
  // A change of other settings must not end the overlap, because the clock may be ahead.
  const mayEnd = isTimed || change.overlapMillis === 0;
  if (older === undefined || (mayEnd && until <= nowMicros)) return { signing: [secret], overlapUntil: 0 };
  return { signing: [secret, older], overlapUntil: until };
}

function missing(field: string, { before, kept }: Earlier): never {
  const why = kept === null ? 'no key in --webhook-key-file decrypts the stored value' : 'the URL has another origin';
  throw invalidArgument(`webhook.${field}`, before === null ? 'must be set' : `must be set again, because ${why}`);
}

function checkRanges(change: WebhookChange): void {
  for (const [name, { field, min, max }] of Object.entries(WEBHOOK_RANGES)) {
    const value = change[name as keyof typeof WEBHOOK_RANGES] ?? min;
    if (value < min || value > max) throw invalidArgument(field, `is ${value}`, `${min} to ${countText(max)}`);
  }
}

function readUrl(text: string, allowed: readonly AllowedDestination[]): URL {
  const field = 'webhook.url';
  validateText(text, 1, URL_BYTES_MAX, () => field);
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol) || url.hash !== '' || url.port === '0') {
    throw invalidArgument(field, 'is not valid', 'an http or https URL without a fragment');
  }
  if (url.pathname.startsWith('/***')) throw invalidArgument(field, 'has *** in place of its path', 'the whole URL');
  if (allows(allowed, placeOf(url), null)) return url;
  throw invalidArgument(field, `the server's --webhook-allow does not allow ${printHostPort(placeOf(url))}`);
}

function readSecret(text: string): string {
  const given = text.replace(/^whsec_/, '');
  const key = Buffer.from(given, 'base64');
  if (key.toString('base64') === given && key.length >= 24 && key.length <= 64) return given;
  throw invalidArgument('webhook.secret', 'is not valid', '"whsec_" and 24 to 64 random bytes in base64');
}

function readHeaders(lines: readonly string[]): Secrets['headers'] {
  const field = 'webhook.headers';
  validateText(lines.join(''), 0, HEADER_BYTES_MAX, () => field);
  const headers = new Map<string, string>();
  for (const [at, line] of lines.entries()) {
    const [, given = '', value = ''] = HEADER.exec(line) ?? [];
    const name = given.toLowerCase();
    if (name === '') throw invalidArgument(field, `header ${at + 1} is not valid`, '"Name: value" in printable ASCII');
    if (RESERVED.test(name)) throw invalidArgument(field, `${name} is reserved for the server`);
    if (headers.has(name)) throw invalidArgument(field, `has ${name} twice`, 'each name once');
    headers.set(name, value.trim());
  }
  return [...headers];
}

/** Keeps only the certificates, because the same file may contain a private key. */
function readAuthority(text: string, url: URL): string {
  const field = 'webhook.authority';
  if (validateText(text, 0, AUTHORITY_BYTES_MAX, () => field) === 0) return '';
  if (url.protocol !== 'https:') throw invalidArgument(field, 'needs an https URL');
  try {
    return certificatesOf(Buffer.from(text)).join('');
  } catch (error) {
    throw invalidArgument(field, errorMessage(error), 'certificates in PEM');
  }
}

function readRefusals(statuses: readonly number[]): number[] {
  const wrong = statuses.find((status) => status < 400 || status > 599 || status === 429 || status === 503);
  if (wrong === undefined) return [...new Set(statuses)];
  throw invalidArgument('webhook.refusals', `has ${wrong}`, '400 to 599, except 429 and 503');
}
