/**
 * Makes the headers of a new call safe for grpc-js. The library logs every invalid header with its
 * value, which may be a secret, and makes a buffer for each comma of a binary header. With header
 * compression, a few bytes on the wire stand for thousands of those.
 */
import { FORWARDED_FOR } from '../../../wire/headers.ts';
import type { Headers } from '../long-timeouts.ts';

/** Names and values of one call, in bytes: the longest `authorization`, and 4 KiB. */
export const HEADER_BYTES_MAX = 20 * 1024;

/** Source: gRPC over HTTP/2, "Custom-Metadata". */
const NAME = /^[:0-9a-z_.-]+$/;
const VALUE = /^[ -~]*$/;

/**
 * Removes binary headers, which no method reads, and invalid names. Empties invalid values, so that
 * an invalid `authorization` is still refused. False: the headers are too large.
 */
export function cleanHeaders(headers: Headers): boolean {
  let bytes = 0;
  for (const name of Object.keys(headers)) {
    const value = String(headers[name]);
    bytes += name.length + value.length;
    if (bytes > HEADER_BYTES_MAX) return false;
    if (name.endsWith('-bin') || !NAME.test(name)) Reflect.deleteProperty(headers, name);
    // A client must not be able to remove the address that a proxy has appended to its text.
    else if (name === FORWARDED_FOR) headers[name] = value.replace(/[^ -~]+/g, '?');
    else if (!VALUE.test(value)) headers[name] = '';
  }
  return true;
}
