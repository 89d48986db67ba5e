/**
 * The long test of consumer groups: `npm run chaos -- groups --minutes 60 --seed 1`. Consumers
 * restart at random on a cluster of three processes, and now and then a member is killed. Prints a
 * JSON line each minute, and exits with 1 if an event was lost or is stuck, if the order of a
 * stream was broken, or if the memory of a member has grown. With `--webhooks`, two webhooks
 * push the same events, and every ten seconds their receiver or the leader is killed.
 */
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { GroupLife } from '../../support/consumer-groups/group-life.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { webhookFlags, WebhookLife } from '../../support/webhooks/webhook-life.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '60' },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 1e9)) },
    /** Minutes between two killed members. 0: none is killed, so that memory can be compared. */
    kill: { type: 'string', default: '0' },
    webhooks: { type: 'boolean', default: false },
  },
});
const minutes = Number(values.minutes);
const seed = Number(values.seed);
const killMinutes = Number(values.kill);
const MINUTE = 60_000;
const WEBHOOK_FAULT_MILLIS = 10_000;
const FINISH_MILLIS = 120_000;
/** Memory may grow by this factor after the first quarter of a run. */
const GROWTH_MAX = 1.3;

/** Resident memory of each member, in MiB. */
function memoryOf({ nodes }: ClusterProcesses): number[] {
  return nodes.map(({ process: member }) => {
    const status = member === null ? '' : readFileSync(`/proc/${member.pid}/status`, 'utf8');
    return Math.round(Number(/VmRSS:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1024);
  });
}

console.log(JSON.stringify({ minutes, seed, killMinutes }));
const directory = await temporaryDirectory();
// With a limit, the caches are full after minutes, and later growth is a leak.
const cluster = await startCluster(directory.path, 3, {
  flags: ['--memory-limit', '512MiB', ...webhookFlags(directory.path)],
});
const random = new SeededRandom(seed);
const life = new GroupLife(() => cluster.client(), random.fork('life'));
const webhooks = values.webhooks ? new WebhookLife(cluster.client(), directory.path) : null;
const memory: number[] = [];
try {
  await webhooks?.start();
  await life.start();
  const started = performance.now();
  let [reported, killed] = [0, 0];
  let faultAt = started;
  while (performance.now() - started < minutes * MINUTE) {
    await life.disturb();
    if (webhooks !== null && performance.now() > faultAt + WEBHOOK_FAULT_MILLIS) {
      const leader = random.below(2) === 0 ? await cluster.leader() : null;
      await leader?.kill();
      await (leader?.start() ?? webhooks.disturb());
      faultAt = performance.now();
    }
    const passed = Math.floor((performance.now() - started) / MINUTE);
    if (killMinutes > 0 && passed >= killed + killMinutes) {
      killed = passed;
      const member = random.pick(cluster.nodes);
      await member?.kill();
      await member?.start();
    }
    if (passed === reported) continue;
    reported = passed;
    const members = memoryOf(cluster);
    memory.push(Math.max(...members));
    console.log(
      JSON.stringify({ minute: passed, ...life.counts, memoryMiB: members, violations: life.violations.length }),
    );
  }
  await life.finish(FINISH_MILLIS);
  await webhooks?.finish(FINISH_MILLIS);
  const quarter = Math.max(1, Math.floor(memory.length / 4));
  const [early, late] = [memory.slice(quarter, 2 * quarter), memory.slice(-quarter)].map((part) => Math.max(...part));
  const growth = killMinutes > 0 || values.webhooks || memory.length < 8 ? null : (late ?? 0) / (early ?? 1);
  const violations = [...life.violations, ...(webhooks?.violations ?? [])].slice(0, 20);
  if (growth !== null && growth > GROWTH_MAX) violations.push(`memory has grown by ${growth.toFixed(2)}`);
  console.log(JSON.stringify({ seed, ...life.counts, ...webhooks?.counts, memoryGrowth: growth, violations }));
  if (violations.length > 0) process.exitCode = 1;
} finally {
  await webhooks?.stop();
  await cluster.stop();
  await directory.remove();
}
