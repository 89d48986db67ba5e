/**
 * Streams whose events lie apart, and waiting until a real server has bundled them.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { eventually } from '../eventually.ts';
import { filesWith } from '../files-with.ts';

export const EVENTS = 12;
/**
 * Compression changes a text that repeats itself, so only a search that expands bundles finds it.
 */
export const newSecret = (): string => randomBytes(3).toString('hex').repeat(8);

/** Appends to the streams in turns. All events of a stream have its secret. */
export async function appendApart(client: GraveyarClient, secrets: Readonly<Record<string, string>>): Promise<void> {
  for (let n = 0; n < EVENTS; n += 1) {
    for (const [stream, secret] of Object.entries(secrets)) {
      await client.append(stream, [{ type: 'noted', data: { n, secret, note: 'x'.repeat(2_000) } }]);
    }
  }
}

/** Returns the files of bundles that have one of the secrets. */
export async function bundlesWith(dataDirectory: string, ...secrets: string[]): Promise<readonly string[]> {
  const path = join(dataDirectory, 'bundles');
  return existsSync(path) ? filesWith(path, secrets) : [];
}

/** Reads the streams until the member of this client has bundled all of them. */
export async function untilBundled(
  client: GraveyarClient,
  dataDirectory: string,
  secrets: Readonly<Record<string, string>>,
): Promise<void> {
  for (const [stream, secret] of Object.entries(secrets)) {
    await eventually(`a bundle of ${stream}`, async () => {
      await client.readStream(stream).toArray();
      return (await bundlesWith(dataDirectory, secret)).length > 0;
    });
  }
}
