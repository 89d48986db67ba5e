// A member whose acknowledged events were lost elsewhere returns when the others no longer have the
// log from that time. It must be quarantined, and must not mix both histories.
import { afterEach, expect, it } from 'vitest';
import { MemoryCluster } from '../../../support/cluster/memory-cluster.ts';
import { eventually } from '../../../support/eventually.ts';

let cluster: MemoryCluster;
afterEach(() => cluster.stop());

/** More groups than a history checksum has marks. */
const EVENTS = 4200;

it('a member whose log has diverged is quarantined, although the others have cut theirs', async () => {
  cluster = await MemoryCluster.start(['a', 'b', 'c'], { trimBytes: 20_000, keepEntries: 1, keepBytes: 1 });
  const leader = await cluster.leader();
  if (leader.name !== 'a') {
    await leader.node.admin.transferLeadership(cluster.disk('a').memberId, AbortSignal.timeout(10_000));
    await eventually('a leads', () => cluster.member('a').node.admin.leader().self);
  }
  await cluster.append(1);
  await cluster.level(1);
  const setBack = cluster.disk('b').image();
  await cluster.crash('c');
  for (const id of [2, 3]) await cluster.append(id);
  await cluster.level(3);
  for (const name of ['a', 'b']) await cluster.crash(name);
  setBack(cluster.disk('b'));
  // Of these two, one was set back and the other was down: neither knows of events 2 and 3.
  await Promise.all(['b', 'c'].map((name) => cluster.open(name)));
  for (let id = 10; id < 10 + EVENTS; id += 1) await cluster.append(id);
  const { admin, store } = (await cluster.open('a')).node;
  const kind = (): string | null => admin.status().quarantine?.kind ?? null;
  await eventually('a to be quarantined or level', () => kind() !== null || store.appliedEnd > EVENTS);
  expect(kind()).toBe('diverged-log');
});
