// Servers in a CQL database beside one whose release is too old.
import { expect, it, onTestFinished, vi } from 'vitest';
import { FEATURE_LEVEL, FEATURE_LEVEL_MIN } from '../../../src/domain/feature-level.ts';
import { LEFT } from '../../../src/storage/cql/server/election.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { RemovingNode } from '../../support/cql/removing-nodes.ts';
import { eventually } from '../../support/eventually.ts';

const OLD = { id: 999_999, name: 'old', endpoint: '', beat: 1, shown: 0, level: FEATURE_LEVEL_MIN - 1 };
/** A start watches a listed server for one lease. */
const SHORT_LEASE = { leaseMillis: 2000 };
const ADVICE =
  'member old runs a release before 0.7.0, which cannot run beside this release: if it is the only such member';

/** Lets the server's heartbeat change before each listing. */
function keepAlive({ control }: ReturnType<typeof memoryTables>, node = OLD): void {
  const nodes = control.nodes.bind(control);
  let beat = 0;
  const spy = vi.spyOn(control, 'nodes').mockImplementation(() => control.beat({ ...node, beat: ++beat }).then(nodes));
  onTestFinished(() => spy.mockRestore());
}

it('a server does not start beside a running one, and says how to upgrade', async () => {
  const tables = memoryTables();
  keepAlive(tables);
  await expect(RemovingNode.open(tables, 'new', SHORT_LEASE)).rejects.toThrow(ADVICE);
  expect((await tables.control.nodes()).map(({ name }) => name)).toEqual(['old']);
});

it.each([
  ['was killed', null],
  ['has stopped', { ...OLD, shown: LEFT }],
  ['has the lowest level', { ...OLD, level: FEATURE_LEVEL_MIN }],
])('a server starts beside one that %s', async (_, beating) => {
  const tables = memoryTables();
  if (beating === null) await tables.control.beat(OLD);
  else keepAlive(tables, beating);
  const node = await RemovingNode.open(tables, 'new', SHORT_LEASE);
  await node.append('s', ['first']);
  expect(await node.texts('s')).toEqual(['first']);
});

it('a running server takes the lead from it, names it, and keeps serving', async () => {
  const tables = memoryTables();
  const warn = vi.fn();
  const node = await RemovingNode.open(tables, 'new', { logger: { ...silentLogger, warn } });
  await node.append('s', ['before']);
  expect(node.store.refusalAtLevel(FEATURE_LEVEL)).toBeNull();

  keepAlive(tables);
  const epoch = node.admin.status().term + 1;
  const claim = await tables.control.claim(epoch - 1, { epoch, claim: 'old', leader: OLD.id });
  expect(claim.applied).toBe(true);
  await eventually('the takeover', () => node.admin.status().term > epoch && node.admin.leader().self);
  await node.append('s', ['after']);
  expect(await node.texts('s')).toEqual(['before', 'after']);
  expect(warn.mock.calls.filter(([message]) => String(message).includes(ADVICE))).toHaveLength(1);
  expect(node.store.refusalAtLevel(FEATURE_LEVEL)).toMatchObject({ code: 'MEMBER_OUTDATED' });
  expect(node.admin.status().members.map(({ cannotRun }) => cannotRun)).toEqual([
    [],
    expect.arrayContaining([expect.stringContaining('beside members of 0.9.0')]),
  ]);
});
