// Which entry of X-Forwarded-For names the client.
import { expect, it } from 'vitest';
import { settingOf } from '../../../../src/runtime/config/settings.ts';
import { TrustedProxies } from '../../../../src/security/authentication/trusted-proxies.ts';

const proxies = new TrustedProxies(['10.0.0.0/24', 'FD00::1'], { warn: () => undefined });

it.each([
  ['10.0.0.255', '192.0.2.1', '192.0.2.1'],
  ['10.0.1.0', '192.0.2.1', '10.0.1.0'],
  ['', '192.0.2.1', ''],
  ['10.0.0.1', null, '10.0.0.1'],
  ['::ffff:10.0.0.1', '192.0.2.1:5000', '192.0.2.1'],
  ['fd00::1', '[2001:db8::1]:5000', '2001:db8::1'],
  ['10.0.0.1', '192.0.2.9, 10.0.0.3, 2001:db8::1,10.0.0.2', '2001:db8::1'],
  ['10.0.0.1', '10.0.0.3, 10.0.0.2', '10.0.0.3'],
  ['10.0.0.1', '192.0.2.9, unknown, 10.0.0.2', '10.0.0.2'],
  ['10.0.0.1', '192.0.2.9,', '10.0.0.1'],
])('a call from "%s" for %s has the client "%s"', (peer, header, client) => {
  expect(proxies.clientOf(peer, header)).toBe(client);
});

it.each(['proxy.example.com', '*', '10.0.0.1:80', '10.0.0.0/33'])('the setting refuses %s', (text) => {
  expect(() => settingOf('trustedProxies').schema.parse(text)).toThrow('IP addresses');
});
