// The order in which the parts of a Ready are sent, persisted, applied and acknowledged, with the
// production Raft core.
import { describe, expect, it } from 'vitest';
import { NOTICE_MILLIS } from '../../../../src/cluster/driver/pacing/commit-notices.ts';
import { encodeSnapshotFacts } from '../../../../src/cluster/membership/configuration.ts';
import { notServing } from '../../../../src/domain/errors.ts';
import { confChange, ConfChangeTransition, ConfChangeType } from '../../../../src/raft/conf-change/conf-change.ts';
import { EntryType, MessageType, NO_DATA } from '../../../../src/raft/messages.ts';
import { DrivenMember } from '../../../support/cluster/driven-member.ts';

const ENTRY = { type: EntryType.Normal, term: 1, data: NO_DATA };
const SIGNAL = new AbortController().signal;

describe('a leader', () => {
  it('sends entries while it writes them, and applies them after its own write', async () => {
    const member = await DrivenMember.start();
    await member.lead();
    member.log.fast = false;
    const proposal = member.driver.propose(member.group());
    if (!('outcome' in proposal)) throw new Error(proposal.refused);
    await member.settle();
    expect(member.events).toEqual(['MsgApp to 2 with 1', 'MsgApp to 3 with 1', 'write 1']);
    // Two of three members have the entry, so it is committed even if the leader's own write is not
    // done.
    for (const follower of [2, 3]) member.acknowledge(follower, 2);
    expect(await proposal.outcome).toBe('committed');
    expect(member.events).not.toContain('applied');
    member.log.finishWrites();
    await member.settle();
    expect(member.events.slice(3)).toEqual(['durable', 'applied']);
  });

  it('does not count itself before its own write is durable', async () => {
    const member = await DrivenMember.start();
    await member.lead();
    member.log.fast = false;
    const proposal = member.driver.propose(member.group());
    if (!('outcome' in proposal)) throw new Error(proposal.refused);
    member.acknowledge(2, 2);
    await member.settle();
    expect(member.driver.commitIndex).toBe(1);
    member.log.finishWrites();
    expect(await proposal.outcome).toBe('committed');
  });

  it('commits a no-op after each configuration change, and reports the change as durable only then', async () => {
    const member = await DrivenMember.start();
    await member.lead();
    expect(member.driver.configurationDurable).toBe(true);
    const steps = [{ type: ConfChangeType.AddLearnerNode, nodeId: 4 }];
    member.driver.proposeConfChange(confChange(steps, ConfChangeTransition.Auto, NO_DATA));
    await member.settle();
    member.acknowledge(2, 2);
    await member.settle();
    expect(member.events).toContain('learners 4');
    expect(member.sent.filter(({ to }) => to === 2).at(-1)?.entries).toEqual([{ ...ENTRY, index: 3 }]);
    expect(member.driver.configurationDurable).toBe(false);
    member.acknowledge(2, 3);
    await member.settle();
    expect(member.driver.configurationDurable).toBe(true);
  });

  it('leaves a joint configuration although a failed leadership transfer prevented it', async () => {
    const member = await DrivenMember.start();
    await member.lead();
    const { driver } = member;
    const steps = [
      { type: ConfChangeType.AddNode, nodeId: 4 },
      { type: ConfChangeType.RemoveNode, nodeId: 3 },
    ];
    driver.proposeConfChange(confChange(steps, ConfChangeTransition.Auto, NO_DATA));
    await member.settle();
    member.acknowledge(3, 2);
    const isJoint = (): boolean => driver.configuration.confState.votersOutgoing.length > 0;
    while (!isJoint()) await Promise.resolve();
    // The barrier is in the log, but the core has not proposed to leave the configuration yet.
    driver.transferLeadership(2);
    await member.settle();
    for (let tick = 0; tick < 30 && isJoint(); tick += 1) {
      member.clock.advance(100);
      for (const follower of [3, 4]) {
        member.receive(follower, MessageType.MsgHeartbeatResp);
        member.acknowledge(follower, driver.status().lastIndex);
      }
      await member.settle();
    }
    expect([driver.leading, isJoint()]).toEqual([true, false]);
  });

  it('sends one snapshot at a time to a member that was removed and added again meanwhile', async () => {
    const member = await DrivenMember.start();
    await member.lead();
    const { driver, log, transfers } = member;
    const change = async (type: ConfChangeType): Promise<void> => {
      driver.proposeConfChange(confChange([{ type, nodeId: 4 }], ConfChangeTransition.Auto, NO_DATA));
      // The change, and the barrier behind it.
      for (let entries = 0; entries < 2; entries += 1) {
        await member.settle();
        member.acknowledge(2, driver.status().lastIndex);
      }
      await member.settle();
    };
    /** Member 4 has an empty log, and the leader's begins later. */
    const lacksEntries = async (): Promise<void> => {
      member.clock.advance(NOTICE_MILLIS);
      const index = member.sent.findLast(({ type, to }) => type === MessageType.MsgApp && to === 4)?.index ?? 0;
      member.receive(4, MessageType.MsgAppResp, { index, reject: true });
      await member.settle();
    };
    const facts = { ...driver.configuration, clusterId: 'c', lineage: 'c', nextPosition: 0 };
    log.createSnapshot(1, null, encodeSnapshotFacts(facts));
    log.compact(1);
    await change(ConfChangeType.AddLearnerNode);
    await lacksEntries();
    expect(transfers.map(({ aborted }) => aborted)).toEqual([false]);
    await change(ConfChangeType.RemoveNode);
    await change(ConfChangeType.AddLearnerNode);
    await lacksEntries();
    // The end of the first transfer is no failure of the second, after which the core would begin a
    // third.
    member.receive(4, MessageType.MsgHeartbeatResp);
    await member.settle();
    expect(transfers.map(({ aborted }) => aborted)).toEqual([true, false]);
    await driver.stop(notServing('the test ends'));
    expect(transfers.map(({ aborted }) => aborted)).toEqual([true, true]);
  });

  it('contacts the others before it answers linearizable reads, once for all reads of a turn', async () => {
    const member = await DrivenMember.start();
    await member.lead();
    const reads = Promise.all([member.driver.readIndex(SIGNAL), member.driver.readIndex(SIGNAL)]);
    await member.settle();
    const asked = member.sent.filter(({ type, context }) => type === MessageType.MsgHeartbeat && context.length > 0);
    expect(asked.map(({ to }) => to)).toEqual([2, 3]);
    member.receive(2, MessageType.MsgHeartbeatResp, { context: asked[0]?.context ?? NO_DATA });
    expect(await reads).toEqual([1, 1]);
  });
});

describe('a follower', () => {
  it('acknowledges entries once they are durable, and applies them once they are committed', async () => {
    const member = await DrivenMember.start();
    member.log.fast = false;
    member.receive(2, MessageType.MsgApp, { term: 1, entries: [{ ...ENTRY, index: 1 }] });
    await member.settle();
    expect(member.events).toEqual(['write 1']);
    member.log.finishWrites();
    await member.settle();
    expect(member.events).toEqual(['write 1', 'durable', 'MsgAppResp to 2']);
    expect(member.driver.applier.appliedIndex).toBe(0);
    member.receive(2, MessageType.MsgApp, { index: 1, logTerm: 1, commit: 1 });
    await member.settle();
    expect(member.driver.applier.appliedIndex).toBe(1);
  });

  it('votes for a leader whose messages it dropped before it was attested', async () => {
    const member = await DrivenMember.start(false);
    for (let i = 0; i < 20; i += 1) member.receive(2, MessageType.MsgHeartbeat, { term: 5 });
    member.votes.grant(null, 5);
    member.driver.raiseTerm(5);
    await member.settle();
    member.receive(2, MessageType.MsgVote, { term: 6 });
    await member.settle();
    expect([member.driver.term, member.events.at(-1)]).toEqual([6, 'MsgVoteResp to 2']);
  });
});

describe('after a failed write', () => {
  it('no message is sent, and appends in flight have an unknown outcome', async () => {
    const member = await DrivenMember.start();
    await member.lead();
    member.log.fast = false;
    const proposal = member.driver.propose(member.group());
    if (!('outcome' in proposal)) throw new Error(proposal.refused);
    const outcome = expect(proposal.outcome).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
    await member.settle();
    member.log.finishWrites(true);
    await outcome;
    member.events.length = 0;
    member.acknowledge(2, 2);
    member.clock.advance(10_000);
    await member.settle();
    expect(member.events).toEqual([]);
    expect(member.driver.propose(member.group())).toEqual({ refused: 'failed' });
    await expect(member.driver.readIndex(SIGNAL)).rejects.toMatchObject({ code: 'NOT_SERVING' });
  });
});

describe('a stalled disk', () => {
  it('prevents a follower from campaigning until it responds again', async () => {
    const member = await DrivenMember.start();
    member.log.fast = false;
    member.receive(2, MessageType.MsgApp, { term: 1, entries: [{ ...ENTRY, index: 1 }] });
    await member.settle();
    member.clock.advance(10_000);
    await member.settle();
    expect(member.events).toEqual(['write 1']);
    member.log.fast = true;
    member.log.finishWrites();
    await member.settle();
    member.clock.advance(3_000);
    await member.settle();
    expect(member.events).toContain('MsgPreVote to 2');
  });
});
