// Clients without credentials cannot use up the calls and connections that users need.
import type { ClientHttp2Session } from 'node:http2';
import { status as Code } from '@grpc/grpc-js';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { eventually } from '../../support/eventually.ts';
import { framed } from '../../support/grpc/framed.ts';
import { connectRaw, RawStream } from '../../support/grpc/raw-stream.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';

const MiB = 1024 * 1024;
const CALLS_MAX = 40;
const EMPTY = framed(Buffer.alloc(0));
const CHECK = 'grpc.health.v1.Health/Check';
const LOGIN = { authorization: `Basic ${btoa(`${ADMIN.username}:${ADMIN.password}`)}` };

async function connect(address: string): Promise<ClientHttp2Session> {
  const session = await connectRaw(address);
  onTestFinished(() => session.destroy());
  return session;
}

async function codeOf(session: ClientHttp2Session, method: string, headers = {}): Promise<number> {
  const { stream, status } = new RawStream(session, method, headers);
  stream.end(EMPTY);
  return (await status).code;
}

it.each([
  ['that need no credentials', 'grpc.health.v1.Health/Watch', {}],
  ['that were refused', 'AppendEvent', {}],
  ['that were answered', 'ListStreams', LOGIN],
])('few calls %s stay open', async (_, method, headers) => {
  const budgets = { requests: new ByteBudget('requests', MiB), responses: new ByteBudget('responses', MiB) };
  const { address } = await startSecured({ memory: { ...budgets, requestBytesMax: MiB, callsMax: CALLS_MAX } });
  const session = await connect(address);
  const calls = Array.from({ length: 30 }, () => new RawStream(session, method, headers));
  for (const { stream } of calls) stream.write(EMPTY);
  await eventually('resets', () => calls.filter(({ stream }) => !stream.closed).length <= CALLS_MAX / 4);
  expect(await codeOf(session, CHECK)).toBe(Code.OK);
  expect(await codeOf(session, 'ListStreams', LOGIN)).toBe(Code.OK);
});

it('connections of strangers make room, and those of users stay', async () => {
  const { address } = await startSecured({ connectionsMax: 4 });
  const user = await connect(address);
  expect(await codeOf(user, 'ListStreams', LOGIN)).toBe(Code.OK);
  for (let count = 0; count < 8; count++) expect(await codeOf(await connect(address), CHECK)).toBe(Code.OK);
  for (const session of [await connect(address), user]) {
    expect(await codeOf(session, 'ListStreams', LOGIN)).toBe(Code.OK);
  }
});

it('large headers are refused', async () => {
  const session = await connect((await startSecured()).address);
  expect(await codeOf(session, CHECK, { large: 'x'.repeat(16 * 1024) })).toBe(Code.OK);
  expect(await codeOf(session, CHECK, { large: 'x'.repeat(21 * 1024) })).toBe(Code.RESOURCE_EXHAUSTED);
});

it('invalid headers are not logged', async () => {
  const logged = vi.spyOn(console, 'error');
  onTestFinished(() => logged.mockRestore());
  const session = await connect((await startSecured()).address);
  const headers = { authorization: 'Bearer secret\u00e4', 'a!': 'b', 'set-cookie': '\u00e4' };
  expect(await codeOf(session, 'ListStreams', headers)).toBe(Code.UNAUTHENTICATED);
  expect(logged).not.toHaveBeenCalled();
});
