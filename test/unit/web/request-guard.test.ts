// Which machines, host names and origins reach the HTTP API, with which settings.
import { describe, expect, it } from 'vitest';
import { loadSettings } from '../../../src/runtime/config/load-settings.ts';
import type { Settings } from '../../../src/runtime/config/settings.ts';
import { pageAddress, webHostOf, webPolicy, webWarning } from '../../../src/server/web-policy.ts';
import { guardRequest } from '../../../src/web/request-guard.ts';

const LOCAL = { localAddress: '::ffff:127.0.0.1', remoteAddress: '::ffff:127.0.0.1' };
const REMOTE = { localAddress: '192.0.2.1', remoteAddress: '192.0.2.2' };
const SIDECAR = { ...REMOTE, remoteAddress: '127.0.0.6' };
const TLS = { tlsCertificate: 'tls.crt', tlsKey: 'tls.key' };
const SECURE = { ...TLS, authentication: 'true', host: '::' };
const INSECURE = { insecure: 'true', host: '::' };
/** From a proxy that drops the port of the header Host. */
const PORTLESS = { host: 'store.example', origin: 'http://store.example:8080' };

function settingsOf(flags: Record<string, string>): Settings {
  return loadSettings({ flags: { metricsHost: '::', ...flags }, environment: {}, file: null });
}

function passes(flags: Record<string, string>, ends: typeof LOCAL, headers: object = {}): boolean {
  const policy = webPolicy(settingsOf(flags));
  const socket = { ...ends, ...('tlsKey' in flags && { encrypted: true }) };
  const request = { socket, headers: { host: 'localhost:4001', ...headers } };
  return guardRequest(request, true, policy) === null;
}

describe('another machine', () => {
  it.each([
    [{}, false],
    [TLS, false],
    [{ authentication: 'true' }, false],
    [{ ...SECURE, tlsOptional: 'true', host: '127.0.0.1' }, false],
    [SECURE, true],
    [{ ...TLS, tlsClientAuthority: 'ca.crt', host: '::' }, true],
    [INSECURE, true],
    [{ ...INSECURE, web: 'loopback' }, false],
    [{ ...INSECURE, kubernetesPod: 'store-1-0' }, false],
    [{ ...SECURE, kubernetesPod: 'store-1-0' }, false],
    [{ ...SECURE, kubernetesPod: 'store-1-0', web: 'on' }, true],
    [{ ...INSECURE, host: '127.0.0.1' }, false],
    [{ ...SECURE, host: '127.0.0.1', web: 'on' }, false],
    [{ ...INSECURE, host: '198.51.100.1' }, false],
    [{ ...INSECURE, host: REMOTE.localAddress }, true],
    [{ ...INSECURE, host: '0.0.0.0' }, true],
  ])('with %j gets the API: %s', (flags, expected) => {
    expect([passes(flags, REMOTE), passes(flags, SIDECAR), passes(flags, LOCAL)]).toEqual([expected, expected, true]);
  });

  it('gets it over IPv6 only if gRPC listens there', () => {
    const ends = { localAddress: '2001:db8::1', remoteAddress: '2001:db8::2' };
    const mapped = { ...REMOTE, localAddress: `::ffff:${REMOTE.localAddress}` };
    expect(['::', '0.0.0.0'].map((host) => passes({ ...INSECURE, host }, ends))).toEqual([true, false]);
    expect(passes({ ...INSECURE, host: '0.0.0.0' }, mapped)).toBe(true);
  });

  it.each(['forwarded', 'x-forwarded-for', 'x-real-ip', 'via'])(
    'is behind a proxy on loopback that adds %s',
    (name) => {
      const all = [{}, { ...INSECURE, web: 'loopback' }, INSECURE, { webHosts: 'store.example' }];
      expect(all.map((flags) => passes(flags, LOCAL, { [name]: '192.0.2.2' }))).toEqual([false, false, true, true]);
    },
  );
});

describe('the start-up log', () => {
  it.each([
    [{}, '::', 'http://127.0.0.1:4001/', false],
    [{}, '192.0.2.1', undefined, false],
    [SECURE, '2001:db8::1', 'https://[2001:db8::1]:4001/', false],
    [INSECURE, '::', 'http://127.0.0.1:4001/', true],
    [INSECURE, '127.0.0.1', 'http://127.0.0.1:4001/', false],
    [{ ...INSECURE, host: '192.0.2.1' }, '0.0.0.0', 'http://127.0.0.1:4001/', true],
    [{ ...INSECURE, host: '192.0.2.1' }, '198.51.100.1', undefined, false],
    [{ ...INSECURE, web: 'loopback' }, '::', 'http://127.0.0.1:4001/', false],
    [{ ...INSECURE, web: 'off' }, '::', undefined, false],
  ])('with %j and metrics at %s names the page %s, and warns: %s', (flags, host, page, warns) => {
    const [settings, bound] = [settingsOf(flags), { host, port: 4001 }];
    expect([pageAddress(settings, bound), webWarning(settings, bound) !== null]).toEqual([page, warns]);
  });
});

describe('--web-port', () => {
  it.each([
    [{}, '127.0.0.1'],
    [{ host: '::1' }, '::1'],
    [SECURE, '::'],
    [{ ...SECURE, host: '192.0.2.1', web: 'loopback' }, '127.0.0.1'],
    [{ ...SECURE, kubernetesPod: 'store-1-0' }, '127.0.0.1'],
  ])('with %j listens at %s, wherever the metrics are', (flags, host) => {
    expect(webHostOf(settingsOf(flags))).toBe(host);
  });

  it('differs from the other ports', () => {
    const problems = ['--web-port and --metrics-port: both are 4001; they must differ'];
    expect(() => settingsOf({ webPort: '4001' })).toThrow(expect.objectContaining({ problems }));
  });
});

describe('a browser', () => {
  it.each([
    [{ host: '[::1]:9000' }, true],
    [{ host: 'store.localhost' }, true],
    [{ host: 'Store.Example:4001' }, true],
    [{ host: 'localhost.evil.example' }, false],
    [{ host: '127.0.0.1.evil.example' }, false],
    [{ host: 'localhost.' }, false],
    [{ host: '0.0.0.0:4001' }, false],
    [{ host: undefined }, false],
    [{ origin: 'http://localhost:4001' }, true],
    [{ origin: 'https://store.example' }, true],
    [{ origin: 'http://localhost:3000' }, false],
    [{ host: 'store.example:4001', origin: 'http://store.example:3000' }, false],
    [{ ...PORTLESS, 'sec-fetch-site': 'same-origin' }, true],
    [{ ...PORTLESS, 'sec-fetch-site': 'same-site' }, false],
    [{ ...PORTLESS, 'content-type': 'application/json' }, true],
    [{ ...PORTLESS, 'content-type': 'text/plain; application/json' }, false],
    [{ host: '127.0.0.1:4001', origin: 'http://localhost:8080', 'sec-fetch-site': 'same-origin' }, true],
    [{ host: '127.0.0.1:4001', origin: 'https://rebound.example', 'sec-fetch-site': 'same-origin' }, false],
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
