// Which machines, host names and origins reach the HTTP API, with which settings.
import { describe, expect, it } from 'vitest';
import { loadSettings } from '../../../src/config/load-settings.ts';
import { webPolicy } from '../../../src/server/web-policy.ts';
import { guardRequest } from '../../../src/web/request-guard.ts';

const LOCAL = { localAddress: '::ffff:127.0.0.1', remoteAddress: '::ffff:127.0.0.1' };
const REMOTE = { localAddress: '192.0.2.1', remoteAddress: '192.0.2.2' };
const SIDECAR = { ...REMOTE, remoteAddress: '127.0.0.6' };
const TLS = { tlsCertificate: 'tls.crt', tlsKey: 'tls.key' };
const SECURE = { ...TLS, authentication: 'true' };
const INSECURE = { insecure: 'true' };

function passes(flags: Record<string, string>, ends: typeof LOCAL, headers: object = {}): boolean {
  const policy = webPolicy(loadSettings({ flags: { metricsHost: '::', ...flags }, environment: {}, file: null }));
  const socket = { ...ends, ...('tlsKey' in flags && { encrypted: true }) };
  const request = { socket, headers: { host: 'localhost:4001', ...headers } };
  return guardRequest(request, true, policy) === null;
}

describe('another machine', () => {
  it.each([
    [{}, false],
    [TLS, false],
    [{ authentication: 'true' }, false],
    [{ ...SECURE, tlsOptional: 'true' }, false],
    [SECURE, true],
    [{ ...TLS, tlsClientAuthority: 'ca.crt' }, true],
    [INSECURE, true],
    [{ ...INSECURE, web: 'loopback' }, false],
    [{ ...INSECURE, kubernetesPod: 'store-1-0' }, false],
    [{ ...SECURE, kubernetesPod: 'store-1-0' }, false],
    [{ ...SECURE, kubernetesPod: 'store-1-0', web: 'on' }, true],
  ])('with %j gets the API: %s', (flags, expected) => {
    expect([passes(flags, REMOTE), passes(flags, SIDECAR), passes(flags, LOCAL)]).toEqual([expected, expected, true]);
  });
});

describe('a browser', () => {
  it.each([
    [{ host: '[::1]:9000' }, true],
    [{ host: 'store.localhost' }, true],
    [{ host: 'Store.Example:4001' }, true],
    [{ host: 'localhost.evil.example' }, false],
    [{ host: '127.0.0.1.evil.example' }, false],
    [{ host: '0.0.0.0:4001' }, false],
    [{ host: undefined }, false],
    [{ origin: 'http://localhost:4001' }, true],
    [{ origin: 'https://store.example' }, true],
    [{ origin: 'http://localhost:3000' }, false],
    [{ host: 'store.example:4001', origin: 'http://store.example:3000' }, false],
    [{ origin: 'null' }, false],
    [{ 'sec-fetch-site': 'same-origin' }, true],
    [{ 'sec-fetch-site': 'same-site' }, false],
  ])('that sends %j gets the API: %s', (headers, expected) => {
    expect(passes({ webHosts: 'store.example' }, LOCAL, headers)).toBe(expected);
  });

  it('is another site on another port of the advertised host, under whatever name it calls', () => {
    const flags = { advertiseClient: 'db.example:4000' };
    expect(passes(flags, LOCAL, { host: 'db.example:4001' })).toBe(true);
    expect(passes(flags, LOCAL, { origin: 'http://db.example:3000' })).toBe(false);
    expect(passes({}, LOCAL, { origin: 'http://127.0.0.1:3000' })).toBe(false);
  });

  it('on another machine may name the server by an address, but by no foreign name', () => {
    expect(['192.0.2.1:4001', 'evil.example'].map((host) => passes(INSECURE, REMOTE, { host }))).toEqual([true, false]);
  });
});
