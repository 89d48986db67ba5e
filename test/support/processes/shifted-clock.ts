/**
 * Gives server processes wall clocks of their own, which a test can set.
 */
import { renameSync, writeFileSync } from 'node:fs';

/** The variables of a server whose clock can be set. */
export function withOwnClock(): Record<string, string> {
  const preload = new URL('shifted-date.ts', import.meta.url).href;
  return { NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} --import=${preload}` };
}

export function clockFile(dataDirectory: string): string {
  return `${dataDirectory}.clock`;
}

/** Sets how far the clock of a server is ahead. A running server notices within 50 ms. */
export function setClock({ dataDirectory }: { readonly dataDirectory: string }, aheadMillis: number): void {
  writeFileSync(`${clockFile(dataDirectory)}.new`, String(aheadMillis));
  renameSync(`${clockFile(dataDirectory)}.new`, clockFile(dataDirectory));
}
