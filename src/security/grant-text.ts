/**
 * Grants as people write them in the command and on the page: `read,append on orders-*`. Pure.
 */
import { ALL_STREAMS, isClusterAction } from '../domain/access/role.ts';

interface WrittenGrant {
  readonly actions: readonly string[];
  readonly streams: string;
}

/** Reads a grant. Returns a sentence that says what is wrong if the text is ambiguous. */
export function parseGrant(text: string): WrittenGrant | string {
  const [, listed = text, given] = /^(.*?) on (.+)$/s.exec(text) ?? [];
  const actions = listed.split(',').map((action) => action.trim());
  if (given === undefined) {
    if (actions.every(isClusterAction)) return { actions, streams: ALL_STREAMS };
    return `The grant "${text}" names no streams. Write it like "read,append on orders-*", with * for all streams.`;
  }
  const quoted = /^"(.+)"$/s.exec(given)?.[1];
  if (quoted !== undefined || !given.includes(',')) return { actions, streams: quoted ?? given };
  return `The grant "${text}" has a list of streams. Write one grant for each, or put an id with a comma in double quotes.`;
}

/** Writes a grant so that {@link parseGrant} reads it back. */
export function printGrant({ actions, streams }: WrittenGrant): string {
  return `${actions.join()} on ${/,|^"/.test(streams) ? `"${streams}"` : streams}`;
}
