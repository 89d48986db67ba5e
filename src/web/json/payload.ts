/**
 * The three forms of an event's data or metadata in JSON: `data` is JSON exactly as it is stored,
 * `dataText` text, and `dataBase64` any bytes. Each preserves every byte.
 */
import { isUtf8 } from 'node:buffer';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { valueEnd } from '../../lib/text/json-scanner.ts';
import type { RequestValue } from './parse-body.ts';
import { readText } from './scalars.ts';

/** The suffixes of the forms, and the content type that each implies. */
export const PAYLOAD_FORMS = { '': 'application/json', Text: 'text/plain', Base64: 'application/octet-stream' };

/** The most readable form that a client accepts. */
export const PAYLOAD_STYLES = ['json', 'text', 'base64'] as const;

/** How a client wants payloads. */
export interface PayloadOptions {
  readonly payloads: (typeof PAYLOAD_STYLES)[number];
  /** Longer payloads are cut. */
  readonly payloadBytesMax: number;
}

/** An empty content type says nothing against JSON. */
const JSON_TYPE = /^$|[/+]json\s*(?:;|$)/i;
/** JSON writes each of these as six characters, and they rarely occur in text. */
const CONTROL = /[\0-\x08\v\f\x0e-\x1f]/;

/** Returns the bytes of a payload in the form with this suffix. Throws INVALID_ARGUMENT. */
export function readPayload(value: RequestValue, suffix: string, path: string): Uint8Array {
  if (value instanceof Buffer) return value;
  const text = readText(value, path);
  if (suffix !== 'Base64') return Buffer.from(text);
  const bytes = Buffer.from(text, 'base64');
  if (bytes.toString('base64') !== text) throw invalidArgument(path, 'is not base64 with padding');
  return bytes;
}

/**
 * Returns the members of a JSON object for the payload called `name`, each after a comma. An empty
 * payload has none.
 */
export function writePayload(name: string, whole: Uint8Array, contentType: string, options: PayloadOptions): string {
  if (whole.length === 0) return '';
  const { payloads, payloadBytesMax } = options;
  const bytes = Buffer.from(whole.buffer, whole.byteOffset, Math.min(whole.length, payloadBytesMax));
  const isCut = bytes.length < whole.length;
  const length = isCut ? `,"${name}Bytes":${whole.length}` : '';
  const text = payloads === 'base64' ? null : textOf(bytes, whole);
  if (text === null) return `,"${name}Base64":"${bytes.toString('base64')}"${length}`;
  // Server-Sent Events cannot carry a carriage return.
  const mayBeJson = payloads === 'json' && !isCut && JSON_TYPE.test(contentType) && !text.includes('\r');
  if (mayBeJson && valueEnd(text, 0) === text.length) return `,"${name}":${text}`;
  return `,"${name}Text":${JSON.stringify(text)}${length}`;
}

/** Returns null if the bytes are not text. A character that continues in `whole` is left out. */
function textOf(bytes: Buffer, whole: Uint8Array): string | null {
  let end = bytes.length;
  while (end > Math.max(0, bytes.length - 3) && (whole[end] ?? 0) >> 6 === 0b10) end--;
  if (!isUtf8(end === bytes.length ? bytes : bytes.subarray(0, end))) return null;
  const text = bytes.toString('utf8', 0, end);
  return CONTROL.test(text) ? null : text;
}
