// The stubs that 0.4.0 has left of old states disappear, and the last release works on the result.
import { credentials } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { OperationsClient } from '../../../src/wire/gen/bigint/kurrent/v1/operations.ts';
import { nth } from '../../support/nth.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import { MAIN, runGraveyar } from '../../support/processes/server-process.ts';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const SCRIPT = "fromCategory('cart').foreachStream().when({ $init: () => 0, $any: (n) => n + 1 })";
const STATES = 8;

it('the last release continues and erases a state whose earlier versions are forgotten', async () => {
  const directory = await temporaryDirectory();
  const { main } = checkOutRelease('d5dd0d9f');
  const cluster = await startCluster(directory.path, 1, { main });
  onTestFinished(() => cluster.stop().then(directory.remove));
  const node = nth(cluster.nodes, 0);
  const client = cluster.client();
  const count = async (total: number): Promise<void> => {
    await client.append('cart-1', [{ type: 'added' }]);
    await expect
      .poll(() => client.serverProjections.state('count', { partition: 'cart-1' }))
      .toMatchObject({ state: total });
  };
  /** Has the whole store reclaimed, restarts with another program, and counts records and stubs. */
  const switchTo = async (next: string): Promise<number> => {
    await client.setStreamMetadata('first', {});
    const end = (await client.append('first', [{ type: 'noted' }])).lastPosition;
    if (node.main === MAIN) {
      const operations = new OperationsClient(node.address, credentials.createInsecure());
      const error = await new Promise((resolve) => operations.startScavenge({}, resolve));
      operations.close();
      expect(error).toBeNull();
    }
    const isReclaimed = (): boolean => {
      const log = node.process?.log ?? [];
      const begin = log.findIndex((line) => line['from'] === 0 && Number(line['to']) >= end);
      return begin >= 0 && log.slice(begin).some(({ message }) => message === 'space reclaimed');
    };
    await expect.poll(isReclaimed).toBe(true);
    await node.stop();
    const { code, stdout } = await runGraveyar(['check', '--json', node.dataDirectory]);
    expect(code, stdout).toBe(0);
    node.main = next;
    await node.start();
    return Number(/"records": ?(\d+)/.exec(stdout)?.[1]);
  };
  await client.append('first', [{ type: 'noted' }]);
  await client.serverProjections.create('count', SCRIPT);
  for (let total = 1; total <= STATES; total += 1) await count(total);
  const withStubs = await switchTo(MAIN);
  expect(await switchTo(checkOutRelease(LAST_RELEASE).main)).toBeLessThan(withStubs);

  await count(STATES + 1);
  const position = await client.eraseEvents('cart-1', [0], { reason: 'request' });
  // A wait fails with an older server.
  await expect.poll(async () => (await client.cluster.erasure(position)).done, { timeout: 120_000 }).toBe(true);
  expect(node.process?.log.filter(({ level }) => level === 'error')).toEqual([]);
});
