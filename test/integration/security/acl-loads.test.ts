// What the ACLs cost when a user reads all streams.
import { expect, it, vi } from 'vitest';
import { StreamAcls } from '../../../src/pipeline/system/stream-acls.ts';
import { startSecured } from '../../support/security/secured-service.ts';

it('loads a bounded number of ACLs at once, and none of a system stream', async () => {
  const { as } = await startSecured();
  const admin = as();
  await admin.access.setUser('ann', { roles: ['reader'], password: 'password-1' });
  await admin.transaction(Array.from({ length: 50 }, (_, at) => ({ streamId: `s-${at}`, events: [{ type: 't' }] })));
  const closed = { read: [], write: null, delete: null, metadataRead: null, metadataWrite: null };
  let [running, most] = [0, 0];
  using loads = vi.spyOn(StreamAcls.prototype, 'of').mockImplementation(async (streamId) => {
    most = Math.max(most, ++running);
    await new Promise(setImmediate);
    running -= 1;
    return streamId.endsWith('9') ? closed : null;
  });
  expect(await as({ username: 'ann', password: 'password-1' }).readAll().toArray()).toHaveLength(45);
  expect(most).toBe(16);
  expect(loads.mock.calls.flat().filter((streamId) => streamId.startsWith('$'))).toEqual([]);
});
