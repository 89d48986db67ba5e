/**
 * Computes the digest by which a later export recognizes that it has the same filters.
 */
import { hash } from 'node:crypto';
import { Command } from 'commander';
import { eventTimeOf } from '../events/event-time.ts';
import { addSearchFlags } from '../events/search-flags.ts';
import type { SearchFlags } from '../events/search-flags.ts';

/** The digest depends neither on the order of the flags, nor on flags that later releases add. */
export function digestOf(flags: SearchFlags, from = 0): string {
  const names = addSearchFlags(new Command()).options.map((option) => option.attributeName() as keyof SearchFlags);
  // The same text may mean another time in another time zone.
  const resolved = (name: string, value: unknown): unknown =>
    name === 'since' || name === 'before' ? eventTimeOf(name, String(value)) : value;
  const given = names
    .filter((name) => name !== 'system')
    .flatMap((name) => [flags[name] ?? []].flat().map((value) => JSON.stringify([name, resolved(name, value)])));
  return hash('sha256', JSON.stringify([from, ...new Set(given.sort())]));
}
