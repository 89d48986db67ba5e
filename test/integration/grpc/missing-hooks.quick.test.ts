// The canary for the private parts of Node and grpc-js: it fails when a new version lacks one.
import { Server } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { reportMissingHooks } from '../../../src/grpc/grpc-js/missing-hooks.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';

async function reported(): Promise<unknown[]> {
  const hooks: unknown[] = [];
  await reportMissingHooks({ ...silentLogger, error: (_, fields) => void hooks.push(fields?.['hook']) });
  return hooks;
}

it('this Node and this grpc-js have every hook', async () => {
  expect(await reported()).toEqual([]);
});

it('a hook that is gone is named, with what the server then lacks', async () => {
  const handler: unknown = Reflect.get(Server.prototype, '_streamHandler');
  onTestFinished(() => void Reflect.set(Server.prototype, '_streamHandler', handler));
  Reflect.deleteProperty(Server.prototype, '_streamHandler');
  expect(await reported()).toEqual(['the stream handler of grpc-js: bursts of new calls are not limited']);
});
