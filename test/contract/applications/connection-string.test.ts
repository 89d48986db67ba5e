// Connection strings, in the SDK and in the CLI.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { inspect } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runProgram } from '../../../src/cli/program.ts';
import { readDestination } from '../../../src/client/connection/connection-string.ts';
import { GraveyarClient, InvalidArgumentError, UnauthenticatedError } from '../../../src/client/index.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { TlsFiles } from '../../../src/runtime/net/tls/tls-files.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { testTls } from '../../support/test-certificate.ts';

const USER = `${ADMIN.username}:${encodeURIComponent(ADMIN.password)}`;

describe('a connection string', () => {
  it.each([
    ['a, b:1,[::1]:2', ['a:4000', 'b:1', '[::1]:2'], {}],
    ['graveyar://a', ['a:4000'], {}],
    ['GRAVEYAR://a:1,[::1],[fe80::1%25eth0]:2/?\n', ['a:1', '[::1]:4000', '[fe80::1%eth0]:2'], {}],
    ['graveyar://%C3%A4:p%2F%3F%25@:,+@a', ['a:4000'], { credentials: { username: 'ä', password: 'p/?%@:,+' } }],
    ['graveyar://a?token=x+y==&tls=true', ['a:4000'], { credentials: { token: 'x+y==' }, tls: {} }],
    ['graveyar://a/?tlsCaFile=/my%20ca&tlsServerName=db', ['a:4000'], { tls: { caFile: '/my ca', serverName: 'db' } }],
    ['graveyar://a?tls=false&discover=false&deadlineMillis=5', ['a:4000'], { discover: false, deadlineMillis: 5 }],
  ])('%j is read', (text, addresses, options) => {
    expect(readDestination(text, {})).toStrictEqual({ addresses, options });
  });

  it('is overridden by options, key by key', () => {
    const text = 'graveyar://a?token=old&tlsCaFile=ca&discover=false';
    const options = { credentials: { token: 'new' }, tls: { serverName: 'db' } };
    const tls = { caFile: 'ca', serverName: 'db' };
    expect(readDestination(text, options).options).toEqual({ ...options, tls, discover: false });
    expect(() => readDestination(text, { tls: testTls })).toThrow('options.tls: has certificates or keys as PEM data');
  });

  it.each([
    ['graveyar://ann:SECRET@a?tsl=true', 'the parameter tsl is unknown; allowed: tls, '],
    ['graveyar://ann:SECRET@a?tls=true&tls=false', 'the parameter tls is repeated'],
    ['graveyar://a?tls=SECRET', 'tls has a wrong value; allowed: true or false'],
    ['graveyar://a?deadlineMillis=5s', 'deadlineMillis has a wrong value'],
    ['graveyar://a?tls=false&tlsCaFile=ca', 'has tlsCaFile and tls=false'],
    ['graveyar://a?SECRET', 'parameter 1 lacks a name or a value'],
    ['graveyar://a?token=', 'parameter 1 lacks a name or a value'],
    ['graveyar://a?token=SECRET%20', 'credentials.token: is not a token'],
    ['graveyar://ann:SECRET@a?token=SECRET', 'has a user and a token'],
    ['graveyar://SECRET@a', 'lacks the user or the password'],
    ['graveyar://ann:SECRET%@a', 'the password has a wrong percent-encoding'],
    ['graveyar://ann:1?SECRET=1@a', 'misplaced / ? # or @'],
    ['graveyar://ann:SECRET@a/orders', 'has a path'],
    ['graveyar://ann:SECRET', 'host 1 is not an address'],
    ['graveyar://ann:SECRET@a,::1', 'host 2 is not an address'],
    ['graveyar://', 'host 1 is not an address'],
    ['ann:SECRET,SECRET@a,b', 'is not an address'],
    ['esdb://ann:SECRET@a?token=SECRET', '"…@a?…" is not an address'],
  ])('%j is refused without showing a secret', async (text, message) => {
    const error = await Promise.resolve(text)
      .then((given) => new GraveyarClient(given))
      .catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(InvalidArgumentError);
    expect(inspect(error)).toContain(message);
    expect(inspect(error)).not.toContain('SECRET');
  });
});

describe('with a server that requires TLS and a user', () => {
  /** Returns what follows the credentials in a connection string, and a token. */
  async function start(): Promise<{ place: string; token: string }> {
    const { path, remove } = await temporaryDirectory();
    onTestFinished(remove);
    const [certificate, key] = [join(path, 'tls.crt'), join(path, 'tls.key')];
    writeFileSync(certificate, testTls.cert);
    writeFileSync(key, testTls.key);
    const paths = { certificate, key, authority: null, clientAuthority: null };
    const files = new TlsFiles(paths, { clock: systemClock, logger: silentLogger });
    onTestFinished(() => files.close());
    const { address } = await startSecured({ tls: files.forClients });
    const place = `${address}?tlsCaFile=${encodeURIComponent(certificate)}`;
    using admin = new GraveyarClient(`graveyar://${USER}@${place}`);
    await admin.append('cart', [{ type: 'added' }]);
    return { place, token: (await admin.access.createToken('admin')).secret };
  }

  async function graveyar(environment: Record<string, string>, ...flags: string[]): Promise<string> {
    let text = '';
    const output = new PassThrough().on('data', (chunk: Buffer) => (text += chunk.toString()));
    const streams = { stdin: new PassThrough().end(), stdout: output, stderr: output };
    const interrupted = new AbortController().signal;
    await runProgram(['read', 'cart', ...flags], { ...streams, environment, clock: systemClock, interrupted });
    return text;
  }

  it('the SDK sends the token or the password', async () => {
    const { place, token } = await start();
    using client = new GraveyarClient(`graveyar://${place}&token=${token}`);
    expect(await client.readStream('cart').toArray()).toHaveLength(1);
    using stranger = new GraveyarClient(`graveyar://admin:SECRET@${place}`);
    await expect(stranger.readStream('cart').toArray()).rejects.toThrow(UnauthenticatedError);
    expect(inspect(stranger, { depth: null, showHidden: true })).not.toContain('SECRET');
  });

  it('the CLI takes it as a flag or a variable, and prefers it to other variables', async () => {
    const { place, token } = await start();
    const text = `graveyar://${USER}@${place}`;
    const others = { GRAVEYAR_TOKEN: 'wrong', GRAVEYAR_CLIENT_TLS_CA: 'missing' };
    expect(await graveyar(others, '--address', text)).toContain('added');
    expect(await graveyar({ GRAVEYAR_ADDRESS: `graveyar://${place}`, GRAVEYAR_TOKEN: token })).toContain('added');
    expect(await graveyar({ GRAVEYAR_ADDRESS: text }, '--username', 'ann')).toContain('needed for user "ann"');
    expect(await graveyar({ GRAVEYAR_ADDRESS: `${text}&x=1` })).toMatch(
      /^graveyar: GRAVEYAR_ADDRESS: the parameter x /,
    );
    expect(await graveyar({}, '--address', 'ann:SECRET,SECRET@a')).toMatch(/^graveyar: --address: "…@a" is not/);
  });
});
