// Connection directories, in the SDK and in the CLI. They change as the kubelet changes a mounted
// Secret.
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { inspect } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runProgram } from '../../../src/cli/program.ts';
import { GraveyarClient, InvalidArgumentError } from '../../../src/client/index.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { TlsFiles } from '../../../src/runtime/net/tls/tls-files.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { testTls } from '../../support/test-certificate.ts';

type Files = Readonly<Record<string, string | Uint8Array>>;

/** Each name is a link into `..data`, itself a link that is replaced at once. */
function mount(directory: string, files: Files): void {
  const data = join(directory, '..data');
  const old = existsSync(data) ? readlinkSync(data) : null;
  const next = mkdtempSync(join(directory, '..version'));
  for (const [name, contents] of Object.entries(files)) writeFileSync(join(next, name), contents);
  symlinkSync(next, `${data}_tmp`);
  renameSync(`${data}_tmp`, data);
  if (old !== null) rmSync(old, { recursive: true });
  else for (const name of Object.keys(files)) symlinkSync(join('..data', name), join(directory, name));
}

async function mounted(files: Files): Promise<string> {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  mkdirSync(join(path, 'secret'));
  mount(join(path, 'secret'), files);
  return join(path, 'secret');
}

/** A server with TLS and users, and the files for it. `renew` revokes the first token at once. */
async function start(): Promise<{ admin: GraveyarClient; files: Files; path: string; renew: () => Promise<void> }> {
  const own = await mounted({ 'tls.crt': testTls.cert, 'tls.key': testTls.key });
  const paths = {
    certificate: join(own, 'tls.crt'),
    key: join(own, 'tls.key'),
    authority: null,
    clientAuthority: null,
  };
  const tls = new TlsFiles(paths, { clock: systemClock, logger: silentLogger });
  const { address } = await startSecured({ tls: tls.forClients });
  const admin = new GraveyarClient(address, { tls: { ca: testTls.cert }, credentials: ADMIN });
  onTestFinished(() => {
    admin.close();
    tls.close();
  });
  await admin.append('cart', [{ type: 'added' }]);
  const first = await admin.access.createToken('admin');
  const files = { address, 'ca.crt': testTls.cert, token: first.secret };
  const path = await mounted(files);
  const renew = async (): Promise<void> => {
    mount(path, { ...files, token: (await admin.access.createToken('admin')).secret });
    await admin.access.revokeToken(first.id);
  };
  return { admin, files, path, renew };
}

async function graveyar(environment: Record<string, string>, ...flags: string[]): Promise<string> {
  let text = '';
  const output = new PassThrough().on('data', (chunk: Buffer) => (text += chunk.toString()));
  const streams = { stdin: new PassThrough().end(), stdout: output, stderr: output };
  const interrupted = new AbortController().signal;
  await runProgram(['read', 'cart', ...flags], { ...streams, environment, clock: systemClock, interrupted });
  return text;
}

/** A clock that runs so fast that each call reads the token again. */
function hurried(): typeof systemClock {
  let ahead = 0;
  return { ...systemClock, monotonicMillis: () => systemClock.monotonicMillis() + (ahead += 10) };
}

describe('the SDK', () => {
  it('follows a renewed token in appends, subscriptions and consumer groups', async () => {
    const { admin, files, path, renew } = await start();
    await admin.groups.create('packers', { stream: 'cart' });
    using client = new GraveyarClient({ connectionDirectory: path, clock: hurried() });
    const events = client.subscribe({ stream: 'cart' })[Symbol.asyncIterator]();
    const handled = new Set<string>();
    const worker = client.consume('packers', (event) => void handled.add(event.type));
    expect((await events.next()).value).toMatchObject({ type: 'added' });
    await expect.poll(() => handled.size).toBe(1);
    using stale = new GraveyarClient({ connectionDirectory: await mounted(files) });
    const ending = stale.subscribe({ stream: 'cart' })[Symbol.asyncIterator]();
    await ending.next();
    await renew();
    // The server ends all calls with the old token in the same check.
    await expect(ending.next()).rejects.toThrow('revoked');
    await client.append('cart', [{ type: 'paid' }]);
    expect((await events.next()).value).toMatchObject({ type: 'paid' });
    await expect.poll(() => handled.size).toBe(2);
    await worker.stop();
    await events.return();
  });

  it('keeps the last token while the file is unusable, and warns once', async () => {
    const { path, files } = await start();
    const warnings: string[] = [];
    const onWarning = (text: string): void => void warnings.push(text);
    using client = new GraveyarClient({ connectionDirectory: path, clock: hurried(), onWarning });
    for (const broken of [{}, { ...files, token: '' }]) {
      mount(path, broken);
      await client.append('cart', [{ type: 'added' }]);
    }
    expect(warnings).toEqual([expect.stringContaining(`${path}/token`)]);
  });

  it('needs only an address for a store without security', async () => {
    const service = await startService();
    onTestFinished(() => service.stop());
    using client = new GraveyarClient({ connectionDirectory: await mounted({ address: service.address }) });
    expect(await client.append('cart', [{ type: 'added' }])).toMatchObject({ lastRevision: 0 });
  });

  it('reads files as editors save them, and lets options override them', async () => {
    const { files } = await start();
    const address = Buffer.from(`\uFEFF${String(files['address'])}\r\n${String(files['address'])} \r\n`, 'utf16le');
    const connectionDirectory = await mounted({ ...files, address, token: `\uFEFF${String(files['token'])} \r\n` });
    using client = new GraveyarClient({ connectionDirectory });
    expect(await client.readStream('cart').toArray()).toHaveLength(1);
    using stranger = new GraveyarClient({ connectionDirectory }, { credentials: { token: 'wrong' } });
    await expect(stranger.readStream('cart').toArray()).rejects.toThrow('the token is unknown');
  });

  it.each([
    [{}, /^connectionDirectory: ENOENT.*secret\/address/],
    [{ address: '' }, /secret\/address: .*"" is not an address/],
    [{ address: 'ann:SECRET,SECRET@a' }, /secret\/address: .*"…@a" is not an address/],
    [{ address: 'a', token: '\n' }, /secret\/token: is not a token/],
    [{ address: 'a', token: 'Bearer SECRET' }, /secret\/token: is not a token/],
    [{ address: 'a', 'ca.crt': 'text' }, /secret\/ca\.crt: /],
  ])('refuses %j, and names the file', async (files, message) => {
    const error = await mounted(files)
      .then((connectionDirectory) => new GraveyarClient({ connectionDirectory }))
      .catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(InvalidArgumentError);
    expect((error as Error).message).toMatch(message);
    expect(inspect(error)).not.toContain('SECRET');
  });

  it('sends no token to another machine without TLS', async () => {
    const connectionDirectory = await mounted({ address: 'store.invalid', token: 'x' });
    using client = new GraveyarClient({ connectionDirectory });
    await expect(client.append('cart', [{ type: 'added' }])).rejects.toThrow('unencrypted');
  });
});

describe('the CLI', () => {
  it('takes the directory as a flag or a variable, and prefers it to other variables', async () => {
    const { path } = await start();
    const others = { GRAVEYAR_TOKEN: 'wrong', GRAVEYAR_CLIENT_TLS_CA: 'missing' };
    expect(await graveyar({ ...others, GRAVEYAR_CONNECTION_DIRECTORY: path })).toContain('added');
    expect(await graveyar({ GRAVEYAR_ADDRESS: '::' }, '--connection-directory', path)).toContain('added');
    expect(await graveyar({ GRAVEYAR_CONNECTION_DIRECTORY: `${path}/x` })).toMatch(
      /^graveyar: GRAVEYAR_CONNECTION_DIRECTORY: ENOENT/,
    );
  });

  it('takes another address for it, but no connection string', async () => {
    const { files } = await start();
    const path = await mounted({ ...files, address: '127.0.0.1:1' });
    const address = String(files['address']);
    expect(await graveyar({ GRAVEYAR_CONNECTION_DIRECTORY: path }, '--address', address)).toContain('added');
    expect(await graveyar({}, '--connection-directory', path, '--address', `graveyar://${address}`)).toContain(
      'give either a connection string in --address or --connection-directory',
    );
  });
});
