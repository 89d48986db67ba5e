// Where a client sends its credentials.
import { describe, expect, it } from 'vitest';
import { Authorization } from '../../../../src/client/connection/authorization.ts';
import { InvalidArgumentError } from '../../../../src/client/errors.ts';

const credentials = { token: 'secret' };

describe('credentials', () => {
  it.each([
    ['127.0.0.1:1', {}],
    ['[::1]:1', {}],
    ['localhost:1', {}],
    ['10.0.0.1:1', { tls: {} }],
    ['10.0.0.1:1', { insecure: true }],
  ])('are sent to %s with %j', async (address, options) => {
    expect(await new Authorization({ credentials, ...options }).headerFor(address)).toBe('Bearer secret');
  });

  it('are not sent to another machine without TLS', () => {
    const header = (): unknown => new Authorization({ credentials }).headerFor('10.0.0.1:1');
    expect(header).toThrow('credentials: would be sent to 10.0.0.1:1 unencrypted');
  });

  it('may be renewed by a function', async () => {
    let calls = 0;
    const authorization = new Authorization({ credentials: () => ({ username: 'ann', password: `${++calls}` }) });
    expect(await authorization.headerFor('localhost:1')).toBe(`Basic ${btoa('ann:1')}`);
    expect(await authorization.headerFor('localhost:1')).toBe(`Basic ${btoa('ann:2')}`);
  });

  it.each([
    { token: 'se\ncret' },
    { username: 'a:b', password: 'secret' },
    { username: 'a', password: 5_318_008 as unknown as string },
  ])('that cannot be sent are refused without showing them (%#)', (wrong) => {
    const create = (): Authorization => new Authorization({ credentials: wrong });
    expect(create).toThrow(InvalidArgumentError);
    expect(create).not.toThrow(/secret|cret|5318008/);
  });
});
