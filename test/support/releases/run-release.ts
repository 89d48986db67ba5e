/**
 * Servers and clients of a release, or of this checkout, for tests that compare them.
 */
import { expect } from 'vitest';
import type * as Sdk from '../../../src/client/index.ts';
import { startServerProcess } from '../processes/server-process.ts';
import type { ServerProcess, ServerProcessOptions } from '../processes/server-process.ts';
import { checkOutRelease } from './checkout.ts';
import type { ReleaseName } from './checkout.ts';

/** The SDK of a release. It has today's types, so use only what the release had. */
export async function sdkOf(name: ReleaseName): Promise<typeof Sdk> {
  return (await import(checkOutRelease(name).sdk)) as typeof Sdk;
}

/** Runs a server of a release, or of this checkout (null), until `work` ends. */
export async function whileServing<T>(
  name: ReleaseName | null,
  options: ServerProcessOptions,
  work: (server: ServerProcess) => Promise<T>,
): Promise<T> {
  const server = await startServerProcess(name === null ? options : { ...options, main: checkOutRelease(name).main });
  const result = await work(server).finally(() => server.stop());
  expect(await server.exited).toMatchObject({ code: 0 });
  return result;
}

/** Events as plain values, which are equal whichever SDK has read them. */
export async function plain(events: AsyncIterable<Sdk.RecordedEvent>): Promise<unknown[]> {
  return (await Array.fromAsync(events)).map((event) => {
    const { id, streamId, revision, position, createdAt, type, contentType, tags } = event;
    const [data, metadata] = [event.data, event.metadata].map((bytes) => Buffer.from(bytes).toString('base64'));
    return { id, streamId, revision, position, createdAt, type, contentType, tags, data, metadata };
  });
}

/** The first `count` items, of which there must be that many. */
export async function take<T>(items: AsyncIterable<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  for await (const item of items) if (taken.push(item) === count) break;
  return taken;
}
