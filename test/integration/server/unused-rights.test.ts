// What a server without authentication says about restrictions that it does not enforce.
import { expect, it } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { startPair } from '../../support/cluster/local-servers.ts';

it('warns when a stream gets an ACL, and when a user is set', async () => {
  const [server] = await startPair();
  using client = new GraveyarClient(`127.0.0.1:${server.flags['port']}`);
  await client.setStreamMetadata('open', { maxCount: 1 });
  await client.setStreamMetadata('closed', { acl: { read: [] } });
  await expect.poll(() => server.log).toContain('ACLs have no effect without --authentication {"stream":"closed"}');
  expect(server.log).not.toMatch(/"stream":"open"|users and roles/);
  await client.access.setUser('ann', { roles: ['reader'] });
  await expect.poll(() => server.log).toContain('users and roles have no effect without --authentication');
});
