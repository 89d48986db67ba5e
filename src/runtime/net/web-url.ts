/**
 * URLs that may name something a server trusts. Pure.
 */
import { isThisMachine } from './proxy.ts';

/** Whether the text is meant as a URL, and not as the path of a file. */
export function isWebUrl(text: string): boolean {
  return /^https?:\/\//i.test(text);
}

/** Whether responses are safe from tampering in transit: https, or loopback. */
export function isTrustedUrl(text: string): boolean {
  const url = URL.parse(text);
  if (url?.protocol === 'https:') return true;
  return url?.protocol === 'http:' && isThisMachine(url.hostname.replace(/^\[|\]$/g, ''));
}
