// A script that asks for a time zone is refused, and one that only looks like it is not.
import { expect, it } from 'vitest';
import { checkTimeZones } from '../../../../src/jobs/projections/time-zones.ts';

it.each([
  `d.toLocaleDateString('en-CA', { timeZone: 'America/New_York' })`,
  `d.toLocaleString(['de', 'en'], { hour12: f(1, 2), "timeZone": e.data.zone })`,
  'd.toLocaleTimeString(undefined, { timeZone })',
  `const options = { timeZone: 'Asia/Tokyo' }; d.toLocaleString('en', options)`,
  `const zone = { timeZone: 'Asia/Tokyo' }; d.toLocaleString('en', { ...zone })`,
  `\`day-\${d.toLocaleDateString('sv', { timeZone: 'Asia/Tokyo' })}\``,
])('refuses %s, except under the rules of KurrentDB', (script) => {
  expect(() => checkTimeZones(`\n${script}`)).toThrow('line 2 passes "timeZone"');
  expect(() => checkTimeZones(script, true)).not.toThrow();
});

it.each([
  `d.toLocaleDateString('en-CA', { timeZone: 'UTC' })`,
  `d.toLocaleDateString('en-CA', { timeZoneName: 'short' })`,
  `({ timeZone: e.data.timeZone, a: d.toLocaleString('en'), b: n.toLocaleString('en', { style: 'percent' }) })`,
  `// d.toLocaleString('en', { timeZone: 'Asia/Tokyo' })`,
])('accepts %s', (script) => {
  expect(() => checkTimeZones(script)).not.toThrow();
});
