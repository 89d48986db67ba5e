/**
 * Sizes as people write them: `64MiB`, `2Gi`, `2 GB`, `4096`. As in Kubernetes, a unit with an `i`
 * is a power of 1024, and one without is a power of 1000. Independent of any setting.
 */
import { inLargestUnit, parseWithUnit } from './unit.ts';
import type { Units } from './unit.ts';

const UNITS: Units = [
  { factor: 1024 ** 4, symbol: 'TiB', typed: /^tib?$/ },
  { factor: 1000 ** 4, symbol: 'TB', typed: /^tb?$/ },
  { factor: 1024 ** 3, symbol: 'GiB', typed: /^gib?$/ },
  { factor: 1000 ** 3, symbol: 'GB', typed: /^gb?$/ },
  { factor: 1024 ** 2, symbol: 'MiB', typed: /^mib?$/ },
  { factor: 1000 ** 2, symbol: 'MB', typed: /^mb?$/ },
  { factor: 1024, symbol: 'KiB', typed: /^kib?$/ },
  { factor: 1000, symbol: 'kB', typed: /^kb?$/ },
  { factor: 1, symbol: 'B', typed: /^(b?|bytes?)$/ },
];

/**
 * Parses a size into bytes, a safe integer from 0. A number without a unit means bytes, and must be
 * whole; `0.7GiB` is rounded down to whole bytes. Returns null when the text is not a size.
 */
export function parseSize(text: string): number | null {
  const amount = parseWithUnit(text, UNITS);
  return amount === null || (amount.unit.factor === 1 && !amount.isWhole) ? null : amount.value;
}

/**
 * Formats bytes in the largest unit that gives a whole number. {@link parseSize} reads the result
 * back.
 */
export function formatSize(bytes: number): string {
  return inLargestUnit(bytes, UNITS).join('');
}
