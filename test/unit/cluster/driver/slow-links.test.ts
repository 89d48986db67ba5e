// The driver on long and thin links: probes, crossing pre-votes, and heartbeats behind bulk data.
import { expect, it } from 'vitest';
import { SlowLinks } from '../../../../src/cluster/driver/slow-links.ts';
import { MessageType, newMessage } from '../../../../src/raft/messages.ts';
import type { RawNode } from '../../../../src/raft/raw-node.ts';
import { StateType } from '../../../../src/raft/ready.ts';
import { DrivenMember } from '../../../support/cluster/driven-member.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it('sends an entry once, however often the probe is repeated', async () => {
  const member = await DrivenMember.start();
  await member.lead();
  member.driver.inbox.unreachable(2);
  member.driver.propose(member.group());
  for (let beat = 0; beat < 5; beat += 1) {
    member.receive(2, MessageType.MsgHeartbeatResp);
    await member.settle();
    member.clock.advance(100);
  }
  expect(member.events).toContain('MsgApp to 2');
  member.acknowledge(2, 1);
  await member.settle();
  expect(member.events.filter((event) => event === 'MsgApp to 2 with 1')).toHaveLength(1);
});

it.each([
  ['the leader', 2, 3000, false],
  ['a leader that has long sent no heartbeat', 2, 5000, true],
  ['another member', 3, 3000, true],
])('while bulk data arrives from %s (%d), an election within %d ms is %s', async (_, sender, millis, campaigns) => {
  const member = await DrivenMember.start();
  member.receive(2, MessageType.MsgHeartbeat, { term: 1 });
  for (let passed = 0; passed < millis; passed += 100) {
    await member.settle();
    member.clock.advance(100);
    member.driver.inbox.receiving(sender);
  }
  expect(member.events.includes('MsgPreVote to 3')).toBe(campaigns);
});

it.each([
  ['a lower id', 1, 7, 499, false],
  ['a lower id, long ago', 1, 7, 500, true],
  ['a lower id and a shorter log', 1, 6, 0, true],
  ['a higher id', 3, 7, 0, true],
])('a pre-candidate gives way only to a rival that can win: %s', (_, from, index, millis, counts) => {
  const status = () => ({ state: StateType.PreCandidate, lastIndex: 7, lastTerm: 4 });
  const clock = new ManualClock();
  const links = new SlowLinks({ id: 2, term: 4, status } as unknown as RawNode, clock, 1000);
  expect(links.admits({ ...newMessage(MessageType.MsgPreVote, 2), from, term: 5, index, logTerm: 4 })).toBe(true);
  clock.advance(millis);
  expect(links.admits({ ...newMessage(MessageType.MsgPreVoteResp, 2), from, term: 5 })).toBe(counts);
});
