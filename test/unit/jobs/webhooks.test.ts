// The rules of webhooks that need no connection: the list of destinations, and the pauses.
import { expect, it } from 'vitest';
import { DEFAULT_GROUP_SETTINGS } from '../../../src/domain/consumer-group.ts';
import { ReceiverHealth, retryAfterMillis } from '../../../src/jobs/webhooks/receiver-health.ts';
import { defined } from '../../../src/lib/assert.ts';
import { allows, namesExactly, parseDestination } from '../../../src/runtime/net/destinations.ts';

it.each([
  ['A.test', 'a.test.', '192.0.2.1', true],
  ['a.test:443', 'a.test', '2001:db8::1', true],
  ['a.test:444', 'a.test', '192.0.2.1', false],
  ['a.test', 'ba.test', '192.0.2.1', false],
  ['*.a.test', 'b.a.test', '192.0.2.1', true],
  ['*.a.test', 'ba.test', '192.0.2.1', false],
  ...['127.0.0.1', '::1', '::', '0.0.0.0', '::ffff:7f00:1', '10.0.0.1', 'fd00::1', 'fe80::1', '64:ff9b::7f00:1'].map(
    (address): [string, string, string, boolean] => ['*', 'a.test', address, false],
  ),
  ['10.1.0.0/16:443', 'a.test', '10.1.255.255', true],
  ['10.1.0.0/16', 'a.test', '10.2.0.0', false],
  ['[fd00::/8]:443', 'a.test', 'fd00::1', true],
  ['crm.sales.svc', 'crm.sales.svc', '10.96.0.9', true],
  ['*.sales.svc.cluster.local', 'crm.sales.svc.cluster.local', 'fd00::9', true],
  ['*.sales.svc', 'crm.sales.svc.cluster.local', '10.96.0.9', true],
  ['crm.sales.svc', 'crm.sales.svc.cluster.local.', '10.96.0.9', true],
  ['*.sales.svc', 'crm.shop.svc.cluster.local', '10.96.0.9', false],
  ['*.sales.svc', 'crm.sales.svc.cluster.local.example', '10.96.0.9', false],
  ['*.sales.svc', 'crm.shop.svc', '10.96.0.9', false],
  ['*', 'crm.sales.svc', '10.96.0.9', false],
  ['crm.svc.test', 'crm.svc.test', '10.96.0.9', false],
  ['crm.sales.svc', 'crm.sales.svc', '127.0.0.1', false],
  ['crm.sales.svc', 'crm.sales.svc', 'fe80::1', false],
  ['::1', '::1', '::1', true],
  ['localhost', 'localhost', '127.0.0.1', true],
])('the entry %s, for %s:443 at %s, gives %s', (entry, host, address, expected) => {
  expect(allows([defined(parseDestination(entry), 'an entry')], { host, port: 443 }, address)).toBe(expected);
});

it('a Service that is an alias gets only public addresses', () => {
  const list = [defined(parseDestination('*.svc'), 'an entry')];
  const isAllowed = (address: string): boolean => allows(list, { host: 'crm.sales.svc', port: 443 }, address, true);
  expect(['192.0.2.1', '10.96.0.9'].map(isAllowed)).toEqual([true, false]);
});

it.each(['', 'https://a.test', 'a.test/path', 'a.test:0', 'a.test:65536', '10.0.0.0/33', '10.0.0', '*a.test', '10.*'])(
  '"%s" is no destination',
  (entry) => expect(parseDestination(entry)).toBeNull(),
);

it.each([
  [{ 'retry-after': '3600' }, 3_600_000],
  [{ 'retry-after': '9'.repeat(400) }, 3_600_000],
  [{ 'retry-after': 'soon' }, 0],
  [{ 'retry-after': '-1' }, 0],
  [{ 'retry-after': 'Thu, 01 Jan 2026 00:00:05 GMT' }, 5_000],
  [{ 'retry-after': 'Thu Jan  1 00:00:05 2026' }, 5_000],
  [{ 'retry-after': 'Wed, 01 Jan 2025 00:00:05 GMT' }, 0],
  [{ 'retry-after': 'Wed, 01 Jan 2025 00:00:05 GMT', date: 'Wed, 01 Jan 2025 00:00:03 GMT' }, 2_000],
])('the headers %o ask for a pause of %i ms', (headers, expected) => {
  expect(retryAfterMillis({ status: 503, summary: '', headers }, Date.UTC(2026, 0))).toBe(expected);
});

it('does not take a wildcard for an exact name', () => {
  expect(namesExactly([{ hosts: '*.a.test', port: null }], { host: '*.a.test', port: 443 })).toBe(false);
});

it('gives the retries of a hanging event a quarter of the time, with one request at once', () => {
  const health = new ReceiverHealth(DEFAULT_GROUP_SETTINGS, 1);
  health.judge(7, 1, 'unavailable', { wasAlone: true, isStale: false });
  health.ended(health.begin(8, 0), 200, 'accepted', 0, 0);
  health.ended(health.begin(7, 0), 408, 'unavailable', 0, 30_000);
  expect([health.resumeAt, health.slowMax(119_999), health.slowMax(120_000)]).toEqual([30_000, 0, 1]);
});
