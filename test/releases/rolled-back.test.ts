// A member that is rolled back to 0.2.0 keeps its vote, but not a leadership that would stop jobs.
import { expect, it, onTestFinished } from 'vitest';
import { featuresAbove } from '../../src/domain/feature-level.ts';
import { nth } from '../support/nth.ts';
import { startCluster } from '../support/processes/cluster-processes.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { runCli } from '../support/run-cli.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { webhookFlags } from '../support/webhooks/webhook-life.ts';
import { ROOT } from '../tooling/source-tree.ts';

const USED = [
  ['webhooks', 'long filters of consumer groups'],
  ['server projections', 'projections with --emit-from'],
  ['the action match-hidden'],
];
const LONG_PATTERN = Array.from({ length: 200 }, (_, at) => `type-${at}-happened`).join('|');
const GRANTS = [{ actions: ['match-hidden'], streams: '*' }];

it.each(USED)('the status names it, and leadership moves for %s', async (...used) => {
  const [job] = used;
  const directory = await temporaryDirectory();
  const flags = webhookFlags(directory.path);
  let isRolledBack = false;
  const cluster = await startCluster(directory.path, 3, {
    // Only the test and the takeover may change the leader, also on a busy machine.
    flags: () => ['--election-timeout', '3s', ...(isRolledBack ? [] : flags)],
  });
  onTestFinished(() => cluster.stop().then(directory.remove));
  const [old, newer] = [nth(cluster.nodes, 2), cluster.nodes.slice(0, 2)];
  const client = cluster.client({}, newer);
  // The store has no events, so nothing is pushed.
  if (job === 'webhooks')
    await client.groups.create('crm', {
      filter: { kind: 'type-regex', pattern: LONG_PATTERN },
      webhook: { url: `http://${old.address}/`, secret: `whsec_${'A'.repeat(32)}` },
    });
  else if (job === 'the action match-hidden') await client.access.setRole('unique', GRANTS);
  else {
    await client.serverProjections.create('count', 'fromAll().when({ $init: () => 0, $any: (n) => n + 1 })');
    await client.serverProjections.update('count', { emitFrom: 1 });
  }

  await old.stop();
  isRolledBack = true;
  old.main = checkOutRelease('8288002e').main;
  await old.start();
  const status = async () => (await runCli(ROOT, ['cluster', 'status', '--address', nth(newer, 0).address])).stdout;
  await expect.poll(status).toContain(`outdated ${old.name} cannot run ${featuresAbove(3).join(', ')}; upgrade it`);
  // A default read shows that the new process takes part.
  await cluster.client({ discover: false }, [old]).readAll().toArray();
  await client.cluster.transferLeadership(nth(await client.cluster.members(), 2).id);

  const takeover = () =>
    newer
      .flatMap(({ process }) => process?.log ?? [])
      .find(({ message }) => message === 'taking over from a leader of an older version');
  await expect.poll(takeover).toMatchObject({ leader: old.name, cannotRun: used });
  await expect.poll(async () => (await cluster.leader()).name).not.toBe(old.name);
  await expect(client.access.setRole('another', GRANTS)).rejects.toMatchObject({ code: 'MEMBER_OUTDATED' });
});
