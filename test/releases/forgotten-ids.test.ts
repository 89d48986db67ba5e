// 0.4.0 ignores forgetRemovedIds, so nothing may claim that it has stored the setting.
import { expect, it, onTestFinished } from 'vitest';
import { nth } from '../support/nth.ts';
import { startCluster } from '../support/processes/cluster-processes.ts';
import { runInProcess } from '../support/processes/in-process.ts';
import { MAIN } from '../support/processes/server-process.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

it('the SDK and the CLI report that the leader has ignored forgetRemovedIds', async () => {
  const directory = await temporaryDirectory();
  const cluster = await startCluster(directory.path, 1, { main: checkOutRelease('d5dd0d9f').main });
  onTestFinished(() => cluster.stop().then(directory.remove));
  const node = nth(cluster.nodes, 0);
  const client = cluster.client();

  const setting = client.setStreamMetadata('s', { maxCount: 1, forgetRemovedIds: true });
  await expect(setting).rejects.toMatchObject({ code: 'UNIMPLEMENTED' });
  expect((await client.streamMetadata('s')).metadata).toEqual({ maxCount: 1 });

  const set = (flag: string) => runInProcess(['stream', 'set', 's', flag, '--address', node.address], [], {});
  const ignored = await set('--forget-removed-ids');
  expect(ignored.stderr).toContain('was stored without forgetRemovedIds');
  expect([ignored.code, (await set('--no-forget-removed-ids')).code]).toEqual([1, 0]);

  const custom = { $forgetRemovedIds: true };
  await client.setStreamMetadata('s', { custom });
  await node.stop();
  node.main = MAIN;
  await node.start();
  expect((await client.streamMetadata('s')).metadata).toEqual({ custom });
});
