// Parsing and printing host:port.
import { describe, expect, it } from 'vitest';
import { parseHostPort, printHostPort } from '../../../../src/runtime/net/host-port.ts';

describe('host:port', () => {
  it.for([
    ['127.0.0.1:4000', { host: '127.0.0.1', port: 4000 }],
    ['db-0.db.svc:65535', { host: 'db-0.db.svc', port: 65_535 }],
    ['db:1', { host: 'db', port: 1 }],
    ['[::1]:4000', { host: '::1', port: 4000 }],
    ['[fe80::1%eth0]:4000', { host: 'fe80::1%eth0', port: 4000 }],
  ] as const)('%s is read, and printed again', ([text, parts]) => {
    expect(parseHostPort(text)).toEqual(parts);
    expect(printHostPort(parts)).toBe(text);
  });

  it.each([
    'db:0',
    'db:65536',
    'db:123456',
    '::1:4000',
    'dns:///db:4000',
    'unix:/run/db',
    'db',
    'db:',
    ':1',
    'a,b:1',
    '',
  ])('"%s" is refused', (text) => {
    expect(parseHostPort(text)).toBeNull();
  });

  it('may omit the port if there is a default', () => {
    expect(parseHostPort('db', 4000)).toEqual({ host: 'db', port: 4000 });
    expect(parseHostPort('[::1]', 4000)).toEqual({ host: '::1', port: 4000 });
    expect(parseHostPort('db:1', 4000)).toEqual({ host: 'db', port: 1 });
    expect(parseHostPort('::1', 4000)).toBeNull();
  });
});
