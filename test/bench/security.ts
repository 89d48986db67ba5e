/**
 * Measures what security costs: unary appends to four servers, which differ only in what they
 * require: nothing, TLS, TLS with a token, and TLS with a JWT. Each round measures all of them, in
 * turn and one at a time, and begins with another one.
 *
 * Prints one JSON object for each server. `ratio` compares it with the one that it adds to: tokens
 * with TLS alone, TLS with plain text. It is the median of the ratios of the rounds. Exits with 1
 * if tokens cost more than 5 %.
 *
 * Usage: `npm run bench -- security --rounds 48 --seconds 0.5 --in-flight 64`
 */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { GraveyarClient } from '../../src/client/index.ts';
import { AppendEventRequest, EventStoreService } from '../../src/wire/gen/graveyar/v1/event_store.ts';
import { eventually } from '../support/eventually.ts';
import { EVENT_MESSAGE } from '../support/grpc/append-message.ts';
import { startServerProcess } from '../support/processes/server-process.ts';
import type { ServerProcess } from '../support/processes/server-process.ts';
import { AUDIENCE, keySetOf, SigningKey } from '../support/security/signing-key.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { testTls } from '../support/test-certificate.ts';
import { forMillis, inTurns, median, medianRatio, repeat } from './measure.ts';

const GOAL = 0.95;
const WARM_UP_SECONDS = 10;
const STREAMS = 1_000;
const PASSWORD = 'correct horse';
const identity = (bytes: Buffer): Buffer => bytes;

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '48' },
    seconds: { type: 'string', default: '0.5' },
    'in-flight': { type: 'string', default: '64' },
  },
});
const [rounds, seconds, inFlight] = [Number(values.rounds), Number(values.seconds), Number(values['in-flight'])];

/** A server, and how to call it. */
interface Target {
  readonly name: string;
  /** The target that it is compared with. */
  readonly base: string | null;
  readonly server: ServerProcess;
  readonly client: Client;
  readonly metadata: Metadata;
}

const directory = await temporaryDirectory();
const targets: Target[] = [];
try {
  await startAll();
  for (const target of targets) await measure(target, WARM_UP_SECONDS);
  report(await inTurns(targets, { rounds }, (target) => measure(target, seconds)));
} finally {
  for (const { client, server } of targets) {
    client.close();
    await server.stop();
  }
  await directory.remove();
}

async function startAll(): Promise<void> {
  const file = (name: string, content: string | Uint8Array): string => {
    const path = join(directory.path, name);
    writeFileSync(path, content);
    return path;
  };
  const { cert, key } = testTls;
  const tls = ['--tls-certificate', file('tls.crt', cert), '--tls-key', file('tls.key', key)];
  const signer = await SigningKey.create('1');
  const users = ['--admin-password-file', file('admin.txt', PASSWORD)];
  const jwt = [
    '--jwt-issuer',
    'bench',
    '--jwt-audience',
    AUDIENCE,
    '--jwt-keys',
    file('keys.json', keySetOf([signer])),
  ];
  const claims = {
    iss: 'bench',
    aud: AUDIENCE,
    sub: 'ann',
    roles: ['all'],
    exp: Math.ceil(Date.now() / 1000) + 86_400,
  };

  const signed = await signer.sign(claims);
  const secured = [...users, ...tls, '--authentication'];
  await start('plain', null, users, () => null);
  await start('tls', 'plain', [...users, ...tls], () => null);
  await start('tls and token', 'tls', secured, (own) => own);
  await start('tls and jwt', 'tls', [...secured, ...jwt, '--jwt-roles', 'all=writer'], () => signed);
}

async function start(
  name: string,
  base: string | null,
  flags: readonly string[],
  chooseToken: (own: string) => string | null,
): Promise<void> {
  const server = await startServerProcess({ dataDirectory: join(directory.path, name.replaceAll(' ', '-')), flags });
  const channel = name === 'plain' ? credentials.createInsecure() : credentials.createSsl(Buffer.from(testTls.cert));
  const client = new Client(server.address, channel, { 'grpc.ssl_target_name_override': 'localhost' });
  const metadata = new Metadata();
  targets.push({ name, base, server, client, metadata });
  // Every server gets the same calls first, because they influence how V8 compiles its code.
  const token = chooseToken(await createToken(server.address, name !== 'plain'));
  if (token !== null) metadata.set('authorization', `Bearer ${token}`);
}

/** Creates a user who may append, and returns its token. */
async function createToken(address: string, hasTls: boolean): Promise<string> {
  const admin = new GraveyarClient(address, {
    ...(hasTls ? { tls: { ca: testTls.cert } } : {}),
    credentials: { username: 'admin', password: PASSWORD },
  });
  const exists = (): Promise<boolean> =>
    admin.access.users().then(
      ({ length }) => length > 0,
      () => false,
    );
  await eventually('the administrator', exists, 60_000);
  await admin.access.setUser('ann', { roles: ['writer'] });
  const { secret } = await admin.access.createToken('ann');
  admin.close();
  return secret;
}

/** Appends for some time. Returns the appends per second. */
async function measure({ client, metadata }: Target, duration: number): Promise<number> {
  return (await repeat(inFlight, forMillis(duration * 1000), (n) => append(client, metadata, n % STREAMS))).perSecond;
}

function append(client: Client, metadata: Metadata, stream: number): Promise<void> {
  const events = [{ ...EVENT_MESSAGE, id: randomUUID() }];
  const request = AppendEventRequest.encode({ streamId: `s-${stream}`, events, expectedVersion: undefined });
  return new Promise((resolve, reject) => {
    const { path } = EventStoreService.appendEvent;
    client.makeUnaryRequest(path, identity, identity, Buffer.from(request.finish()), metadata, (error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}

function report(ratesOf: (target: Target) => readonly number[]): void {
  for (const target of targets) {
    const { name, base } = target;
    const other = targets.find((one) => one.name === base);
    const ratio = other === undefined ? null : medianRatio(ratesOf(target), ratesOf(other));
    const goal = base === 'tls' ? GOAL : null;
    const appendsPerSecond = Math.round(median(ratesOf(target)));
    console.log(JSON.stringify({ server: name, appendsPerSecond, base, ratio, goal }));
    if (goal !== null && (ratio ?? 0) < goal) process.exitCode = 1;
  }
}
