// The proxy that the environment defines for a host.
import { describe, expect, it } from 'vitest';
import { parseHostPort } from '../../../../src/runtime/net/host-port.ts';
import { proxyFor } from '../../../../src/runtime/net/proxy.ts';
import type { ProxyEnvironment } from '../../../../src/runtime/net/proxy.ts';

function proxyOf(address: string, environment: ProxyEnvironment): unknown {
  const place = parseHostPort(address);
  if (place === null) throw new Error(address);
  return proxyFor(place, environment);
}

const HTTPS_PROXY = 'http://proxy.corp:3128';
const proxy = { host: 'proxy.corp', port: 3128, credentials: null };

describe('the proxy', () => {
  it.each([
    'localhost:4000',
    'db.localhost:4000',
    '127.0.0.1:4000',
    '127.8.0.1:4000',
    '[::1]:4000',
    '[::ffff:127.0.0.1]:1',
  ])('is not for this machine: %s', (address) => {
    expect(proxyOf(address, { https_proxy: HTTPS_PROXY })).toBeNull();
  });

  it('comes from the first variable that is set', () => {
    expect(proxyOf('db:1', {})).toBeNull();
    expect(proxyOf('db:1', { https_proxy: '' })).toBeNull();
    expect(proxyOf('db:1', { https_proxy: HTTPS_PROXY, http_proxy: 'http://other' })).toEqual(proxy);
    expect(proxyOf('db:1', { https_proxy: HTTPS_PROXY, grpc_proxy: 'http://u:p%40@[::2]' })).toEqual({
      host: '::2',
      port: 80,
      credentials: 'u:p@',
    });
    expect(proxyOf('db:1', { https_proxy: 'http://u:100%@p:1' })).toMatchObject({ credentials: 'u:100%' });
    expect(proxyOf('db:1', { https_proxy: 'socks5://x:1' })).toBeNull();
    expect(proxyOf('db:1', { https_proxy: 'proxy.corp:3128' })).toBeNull();
  });

  it.for([
    ['db.shop.svc:4000', '*', true],
    ['db.shop.svc:4000', 'x, .svc', true],
    ['db.shop.svc:4000', 'svc', true],
    ['db.shop.svc:4000', '*.shop.svc', true],
    ['DB.shop.svc:4000', 'db.shop.SVC:4000', true],
    ['db.shop.svc:4000', 'db.shop.svc:4001', false],
    ['db.shop.svc:4000', 'hop.svc', false],
    ['10.1.2.3:4000', '10.0.0.0/8', true],
    ['10.1.2.3:4000', '10.1.2.3', true],
    ['10.1.2.3:4000', '2.3', false],
    ['11.1.2.3:4000', '10.0.0.0/8', false],
    ['[fd00::5]:4000', 'fd00::/8', true],
    ['[fd00::5]:4000', 'fd00::5', true],
    ['db:4000', '10.0.0.0/99', false],
  ] as const)('for %s with no_proxy "%s": excluded %s', ([address, no_proxy, excluded]) => {
    expect(proxyOf(address, { https_proxy: HTTPS_PROXY, no_proxy })).toEqual(excluded ? null : proxy);
    expect(proxyOf(address, { https_proxy: HTTPS_PROXY, NO_PROXY: no_proxy })).toEqual(excluded ? null : proxy);
  });
});
