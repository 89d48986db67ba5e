// The last release would not erase a bundle. So none is written beside it, and it refuses a state
// with any.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { appendApart, newSecret, untilBundled } from '../../support/client/bundled-streams.ts';
import { nth } from '../../support/nth.ts';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import { clusterOf, restart } from './upgrade.contract.ts';

it('writes the first bundle when all members are upgraded, and until then a member can go back', async () => {
  const cluster = await clusterOf(LAST_RELEASE);
  const [first, second, third] = [nth(cluster.nodes, 0), nth(cluster.nodes, 1), nth(cluster.nodes, 2)];
  const { main } = checkOutRelease(LAST_RELEASE);
  const secrets = { a: newSecret(), b: newSecret() };
  await appendApart(cluster.client(), secrets);
  const reader = cluster.client({ discover: false }, [first]);
  for (const node of [first, second]) await restart(node);
  for (const stream of Object.keys(secrets)) await reader.readStream(stream).toArray();
  // A stop writes the bundles that wait.
  await restart(first, main);
  expect(existsSync(join(first.dataDirectory, 'bundles'))).toBe(false);

  for (const node of [first, third]) await restart(node);
  await untilBundled(reader, first.dataDirectory, secrets);
  await expect(restart(first, main)).rejects.toThrow('has format 6, but this version of graveyar reads only up to 5');
}, 400_000);
