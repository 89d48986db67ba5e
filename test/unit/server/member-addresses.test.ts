// The addresses that a member may announce, by its settings and its certificate.
import type { PeerCertificate } from 'node:tls';
import { expect, it } from 'vitest';
import { loadSettings } from '../../../src/runtime/config/load-settings.ts';
import { KEY_USAGES } from '../../../src/runtime/net/tls/tls-parameters.ts';
import { memberAddresses } from '../../../src/server/member-addresses.ts';

const LISTED = 'a.shop.test:4002';
const LISTENING = '10.0.0.9:4002';

function addresses(more: Readonly<Record<string, string>>, certificate: PeerCertificate | null): unknown[] {
  const flags = { name: 'a', initialMembers: `a=${LISTED}`, insecure: 'true', host: '10.0.0.9', ...more };
  const settings = loadSettings({ flags, environment: {}, file: null });
  return memberAddresses(settings, certificate).map((one) => one?.peerAddress);
}

it.each([
  [{}, [LISTED, LISTENING]],
  [{ advertisePeer: 'nat.test:1' }, ['nat.test:1']],
  [{ host: '127.0.0.1' }, [LISTED]],
  [{ host: '0.0.0.0' }, [LISTED]],
  [{ host: '::', peerPort: '5002' }, [LISTED, 'a.shop.test:5002']],
])('with the flags %j', (flags, expected) => {
  expect(addresses(flags, null)).toEqual(expected);
});

it.each([
  ['DNS:a.shop.test, IP Address:10.0.0.9', [LISTED, LISTENING]],
  ['DNS:a.shop.test', [LISTED]],
  ['IP Address:10.0.0.9', [LISTENING]],
  ['DNS:other.test', [LISTED]],
  // At its IP address, the wildcard would no longer keep the members of other clusters out.
  ['DNS:*.shop.test, IP Address:10.0.0.9', [LISTED]],
])('with a certificate for %s', (subjectaltname, expected) => {
  const certificate = { subjectaltname, ext_key_usage: Object.values(KEY_USAGES) } as PeerCertificate;
  expect(addresses({}, certificate)).toEqual(expected);
});
