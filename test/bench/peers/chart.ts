/**
 * Draws the chart of the performance page from the output of `bench manual appends loads`:
 *
 * npm run --silent bench -- chart < figures.md > docs/performance.svg
 */
import { readFileSync } from 'node:fs';
import { defined } from '../../../src/lib/assert.ts';

const BARS = [
  ['etcd', 'SDK, 64 in flight', '64 appends at a time'],
  ['etcd', 'SDK, 1 in flight', 'one append at a time'],
  ['etcd', 'unary calls, 64 in flight', '64 unary appends at a time'],
  ['PostgreSQL', 'one server, 64 in flight', '64 appends at a time'],
  ['PostgreSQL', 'one server, 1 in flight', 'one append at a time'],
  ['PostgreSQL', 'a stream of 30, warm, 16 in flight', '16 loads of 30 cached events'],
  ['PostgreSQL', 'a stream of 990, warm, 16 in flight', '16 loads of 990 cached events'],
  ['PostgreSQL', 'a stream of 30, cold, 16 in flight', '16 loads of 30 uncached events'],
  ['PostgreSQL', 'a stream of 30, ten times the memory, 16 in flight', '16 loads of 30 events from disk'],
] as const;
/** The bars begin at a ratio of 1. The scale is logarithmic, so a half is as long as a double. */
const EQUAL_X = 440;
const DOUBLING_WIDTH = 60;
const ROW_HEIGHT = 24;
const RATIO_COLUMN = 4;

const lines = readFileSync(0, 'utf8').split('\n');
const rows = lines.map((line) => line.slice('| '.length).split(' | '));
const bars = BARS.map(([system, what, label], index) => {
  const row = rows.find(([against = '', load]) => against.startsWith(system) && load === what);
  const ratio = Number(defined(row?.[RATIO_COLUMN], `the row "${what}" of ${system}`));
  const length = Math.round(Math.log2(ratio) * DOUBLING_WIDTH);
  const y = (index + 2) * ROW_HEIGHT;
  const box = `x="${EQUAL_X + Math.min(0, length)}" y="${y - 13}" width="${Math.abs(length)}" height="16"`;
  return `<text x="10" y="${y}">${system}: ${label}</text>
<rect ${box} fill="${ratio >= 1 ? '#1f6fb2' : '#c4621a'}"/>
<text x="${EQUAL_X + Math.max(0, length) + 6}" y="${y}">${ratio.toFixed(2)}</text>`;
});
const height = (BARS.length + 2) * ROW_HEIGHT;
console.log(`<svg xmlns="http://www.w3.org/2000/svg" width="660" height="${height}" font-family="sans-serif" font-size="13">
<style>
svg { --paper: #fff; color: #1f2328; fill: currentColor; }
@media (prefers-color-scheme: dark) { svg { --paper: #161b22; color: #e6edf3; } }
</style>
<rect width="100%" height="100%" style="fill: var(--paper)"/>
<text x="10" y="20" font-weight="bold">graveyar_db's rate, divided by that of</text>
<text x="${EQUAL_X - 6}" y="20" text-anchor="end">slower</text>
<text x="${EQUAL_X + 6}" y="20">faster</text>
${bars.join('\n')}
<path d="M${EQUAL_X} 8V${height - 12}" stroke="currentColor"/>
</svg>`);
