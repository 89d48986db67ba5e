/**
 * Encrypts the secrets of webhooks, and the answers that are kept with parked events. The format
 * is described in `src/storage/FORMAT.md`.
 */
import { createCipheriv, createDecipheriv, createHmac } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { unescape } from 'node:querystring';
import type { RecordedEvent } from '../../domain/event.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { printable } from '../../lib/text/printable.ts';
import { secretText } from '../../lib/text/secret-text.ts';
import { basicOf } from './connect.ts';

/** The first key encrypts, and each key decrypts. */
export type Keys = readonly [string, ...string[]];

export interface Secrets {
  readonly url: string;
  /** The names are in lower case. */
  readonly headers: readonly (readonly [name: string, value: string])[];
  /** The signing key in base64, and the previous key during an overlap. */
  readonly signing: readonly string[];
}

const KEY_LENGTH_MIN = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const ANSWER_LENGTH = 256;
const SEALED_ANSWER = /(?<=^HTTP \d+: )sealed:([\w-]+)$/;

/** Reads a file with one key on each line. Returns a sentence if the file cannot be used. */
export function readKeys(path: string): Keys | string {
  try {
    const lines = secretText(readFileSync(path)).trim();
    const [first = '', ...others] = lines.split(/\s*\n\s*/);
    // A comment must not be taken for a key.
    if ([first, ...others].every((key) => key.length >= KEY_LENGTH_MIN && !/\s/.test(key))) return [first, ...others];
    return `--webhook-key-file: each line must be a key of at least ${KEY_LENGTH_MIN} characters without spaces (openssl rand -hex 32)`;
  } catch (error) {
    return `--webhook-key-file: ${errorMessage(error)}`;
  }
}

/** Equal secrets give equal text, so a repeated request changes nothing. */
export function sealSecrets(secrets: Secrets, keys: Keys): string {
  return seal(JSON.stringify(secrets), derive(keys[0], 'secrets'));
}

/** Returns null if none of the keys fits. */
export function openSecrets(sealed: string, keys: Keys): Secrets | null {
  const derived = keys.map((key) => derive(key, 'secrets'));
  return JSON.parse(open(sealed, derived) ?? 'null') as Secrets | null;
}

/**
 * Encrypts the start of an answer, which may quote the request. The key depends on the event's
 * content, so an erasure of the event also makes every copy of the answer unreadable.
 */
export function sealAnswer(answer: string, event: RecordedEvent, secrets: Secrets, keys: Keys): string {
  const url = new URL(secrets.url);
  const ofUrl = [url.username, url.password, url.search, basicOf(url) ?? ''].flatMap((part) => [part, unescape(part)]);
  const values = [...ofUrl, ...secrets.signing, ...secrets.headers.map(([, value]) => value)];
  // The receiver may quote a part of a value, or escape its punctuation.
  const words = values.join(' ').match(/\w{4,}/g) ?? [];
  // Plain words of the path, such as "orders", stay readable elsewhere in the answer.
  const ofPath = [/^\/.+/g, /\w{16,}|(?=\w*[\dA-Z])\w{4,}/g].flatMap((part) => url.pathname.match(part) ?? []);
  const hidden = [...values, ...words, ...ofPath].sort((a, b) => b.length - a.length);
  const masked = hidden.reduce((text, value) => text.replaceAll(value, '*'.repeat(value.length)), answer);
  return `sealed:${seal(masked.slice(0, ANSWER_LENGTH).replace(/\p{Surrogate}$/u, ''), answerKey(keys[0], event))}`;
}

/** Decrypts the answer in the reason of a parked event. Other reasons stay as they are. */
export function openReason(reason: string, event: RecordedEvent | null, keys: () => readonly string[]): string {
  return reason.replace(SEALED_ANSWER, (_, sealed: string) => {
    const derived = event === null ? [] : keys().map((key) => answerKey(key, event));
    return printable(
      open(sealed, derived) ??
        '(the response of the receiver cannot be decrypted, because the event or the webhook key was removed)',
    );
  });
}

function answerKey(key: string, { id, tags, metadata, data }: RecordedEvent): Buffer {
  return derive(key, JSON.stringify([id, tags]), metadata, data);
}

function derive(key: string | Buffer, ...parts: readonly (string | Uint8Array)[]): Buffer {
  return parts.reduce((mac, part) => mac.update(part), createHmac('sha256', key)).digest();
}

function seal(text: string, key: Buffer): string {
  const nonce = derive(key, 'nonce', text).subarray(0, NONCE_BYTES);
  const cipher = createCipheriv('aes-256-gcm', derive(key, 'cipher'), nonce);
  return Buffer.concat([nonce, cipher.update(text), cipher.final(), cipher.getAuthTag()]).toString('base64url');
}

function open(sealed: string, keys: readonly Buffer[]): string | null {
  const bytes = Buffer.from(sealed, 'base64url');
  for (const key of keys) {
    try {
      const cipher = createDecipheriv('aes-256-gcm', derive(key, 'cipher'), bytes.subarray(0, NONCE_BYTES));
      cipher.setAuthTag(bytes.subarray(-TAG_BYTES));
      return Buffer.concat([cipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES)), cipher.final()]).toString();
    } catch {
      // The text was sealed with another key.
    }
  }
  return null;
}
