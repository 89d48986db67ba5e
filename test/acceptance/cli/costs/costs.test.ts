// In a store ten times as large, a routine task reads and writes at most twice the bytes.
import type { Command } from 'commander';
import { expect, it } from 'vitest';
import { createProgram } from '../../../../src/cli/program.ts';
import { systemClock } from '../../../../src/lib/clock.ts';
import { KiB, MiB } from '../../../../src/lib/sizes.ts';
import { findRoute } from '../../../../src/web/api/find-route.ts';
import { API_PREFIX, ROUTES } from '../../../../src/web/api/routes.ts';
import { startMeter } from './meter.ts';
import type { Cost } from './meter.ts';
import { Scene } from './scene.ts';
import * as tasks from './tasks.ts';

/** Checkpoints, audit records and merges of event ids may fall into any task. */
const NOISE_BYTES = 128 * KiB;
/** These tasks may read more. A scan of the larger store reads 50 MiB. */
const EXTRA_BYTES = new Map([
  // A start reads the events again that are in no index run yet: between none and 16,384.
  ['serve', 8 * MiB],
  // A backup reads the last file, which may be nearly empty or full.
  ['backup create --to {archive}', MiB],
  // The time decides which deletions are due, and so how often a prune reads their file.
  ['backup prune --from {archive} --keep 1s', 512 * KiB],
  // A listing checks the newest files, up to this size.
  ['backup list --from {archive}', 4 * MiB],
  // With a filter, it must read every removal notice, because it may have missed any of them.
  ['export {directory}/old.ndjson --type rare-old --resume', 2 * MiB],
]);
const ONLINE = [...tasks.READS, ...tasks.WRITES, ...tasks.GROUPS, ...tasks.PROJECTIONS, ...tasks.ACCESS];
const ROUTINE = [...ONLINE, 'serve', ...tasks.REMOVALS, ...tasks.BACKUPS, ...tasks.OFFLINE, ...tasks.MEMBERS];

const meter = startMeter();

function namesBelow({ commands }: Command): string[] {
  return commands.flatMap((one) =>
    one.commands.length === 0 ? one.name() : namesBelow(one).map((name) => `${one.name()} ${name}`),
  );
}

async function costsIn(size: number): Promise<Map<string, Cost>> {
  const scene = await Scene.create(size);
  const costs = new Map<string, Cost>();
  const measure = async (task: string, work: () => Promise<unknown> = () => scene.run(task)): Promise<void> => {
    const { read, written } = await meter();
    await work();
    const after = await meter();
    costs.set(task, { read: after.read - read, written: after.written - written });
  };
  await scene.start();
  await scene.reclaimAfter(() => scene.run('stream delete order-19 --yes'));
  await measure(tasks.BY_CORRELATION);
  // A start reads up to 32 MiB again for this sparse index, which would hide a scan.
  await scene.run('indexes off correlation');
  // The reclaimer rests, so that its work is not charged to the next task. `serve` pays for it.
  await scene.start({ reclaimRate: '0' });
  await scene.run('backup create --to {archive}');
  // The first list after a start also passes the store's own events.
  await scene.run('types');
  for (const task of [...tasks.SCANS, ...ONLINE]) await measure(task);
  // The next leader erases the reasons of the deleted group, which costs what an erasure does.
  await scene.start({ reclaimRate: '0' });
  await scene.run('stream erasure {erasure} --wait');
  await scene.run('stream delete order-18 --yes');
  await measure('serve', () => scene.reclaimAfter(() => scene.start()));
  for (const task of tasks.REMOVALS) await measure(task, () => scene.reclaimAfter(() => scene.run(task)));
  // The first prune of an archive must look at all its files.
  await scene.run('backup prune --from {archive} --keep 1s');
  for (const task of tasks.BACKUPS) await measure(task);
  await scene.start({ reclaimRate: '0' });
  await scene.addMember();
  for (const task of tasks.MEMBERS) await measure(task);
  await scene.server.stop();
  for (const task of tasks.OFFLINE) await measure(task);
  return costs;
}

it('classes each command and route once', async () => {
  const { stdin, stdout, stderr } = process;
  const interrupted = new AbortController().signal;
  const commands = namesBelow(
    await createProgram({ stdin, stdout, stderr, environment: {}, clock: systemClock, interrupted }),
  );
  const routine = ROUTINE.map((task) => {
    const [verb = '', path = ''] = task.split(/[ ?]/);
    const found = findRoute(verb, API_PREFIX + path);
    return 'route' in found
      ? `${verb} ${found.route.path}`
      : (commands.find((name) => `${task} `.startsWith(`${name} `)) ?? task);
  });
  const classed = [...new Set(routine), ...tasks.ERASURE, ...tasks.WHOLE, ...tasks.WITHOUT_STORE];
  expect(classed.sort()).toEqual([...commands, ...ROUTES.map(({ verb, path }) => `${verb} ${path}`)].sort());
  expect(ROUTINE).toEqual([...new Set(ROUTINE)]);
});

it('costs at most twice as much in a store ten times as large, unless it scans', { timeout: 900_000 }, async () => {
  const [small, large] = [await costsIn(1), await costsIn(10)];
  for (const [task, cost] of large) {
    const { read = 0, written = 0 } = small.get(task) ?? {};
    const more = EXTRA_BYTES.get(task) ?? NOISE_BYTES;
    const grows = cost.read > 2 * read + more || cost.written > 2 * written + NOISE_BYTES;
    const figures = `${task}: read ${read} and ${cost.read} bytes, wrote ${written} and ${cost.written}`;
    expect.soft(grows, figures).toBe(tasks.SCANS.includes(task));
  }
});
