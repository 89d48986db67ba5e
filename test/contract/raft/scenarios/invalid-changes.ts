/**
 * Configuration changes that are invalid or cannot be decoded.
 */
import { expect } from 'vitest';
import { confChange, ConfChangeTransition, ConfChangeType } from '../../../../src/raft/conf-change/conf-change.ts';
import type { ConfChangeSingle } from '../../../../src/raft/conf-change/conf-change.ts';
import { encodeConfChange } from '../../../../src/raft/conf-change/codec.ts';
import { EntryType, MessageType } from '../../../../src/raft/messages.ts';
import type { Entry } from '../../../../src/raft/messages.ts';
import { Cluster } from '../../../support/raft/cluster.ts';
import { craft } from '../../../support/raft/node.ts';
import type { Scenario } from './scenario.ts';

const { MsgApp, MsgProp } = MessageType;

const add = (nodeId: number): ConfChangeSingle => ({ type: ConfChangeType.AddNode, nodeId });
const remove = (nodeId: number): ConfChangeSingle => ({ type: ConfChangeType.RemoveNode, nodeId });

const INVALID_CHANGES: readonly { readonly what: string; readonly entry: Pick<Entry, 'type' | 'data'> }[] = [
  {
    what: 'bytes that do not encode a change',
    entry: { type: EntryType.ConfChangeV2, data: Uint8Array.of(0xff, 0x01) },
  },
  { what: 'an unknown transition', entry: { type: EntryType.ConfChangeV2, data: Uint8Array.of(0x08, 0x07) } },
  { what: 'no bytes in the original form', entry: { type: EntryType.ConfChange, data: new Uint8Array(0) } },
  {
    what: 'the removal of all voters',
    entry: {
      type: EntryType.ConfChangeV2,
      data: encodeConfChange(confChange([remove(1), remove(2), remove(3)]), EntryType.ConfChangeV2),
    },
  },
  {
    what: 'leaving a configuration that is not joint',
    entry: { type: EntryType.ConfChangeV2, data: encodeConfChange(confChange([]), EntryType.ConfChangeV2) },
  },
];

/**
 * Entries with an impossible change that were committed anyway are skipped by all members, and the
 * group continues.
 */
export const invalidChange: Scenario = {
  pitfall: 'an invalid committed configuration change',
  run() {
    const cluster = new Cluster(3, { disableConfChangeValidation: true });
    cluster.elect(1);
    const before = cluster.member(1).storage.confState;
    for (const { what, entry } of INVALID_CHANGES) {
      // Sent by a faulty leader or a newer version: the entry is in the log before any node
      // validates it.
      const leader = cluster.member(1);
      const { lastIndex: index, lastTerm } = leader.node.status();
      const term = leader.term + 1;
      const entries = [{ ...entry, term, index: index + 1 }];
      for (const member of cluster.members.values()) {
        const append = { from: 9, to: member.id, term, index, logTerm: lastTerm, entries, commit: index + 1 };
        member.node.step(craft(MsgApp, append));
      }
      cluster.settle();
      for (const member of cluster.members.values()) {
        expect(member.node.status(), what).toMatchObject({ applied: index + 1, confState: before });
      }
      cluster.elect(1);
    }
    return cluster;
  },
};

/** The joint cases: an empty change that is not automatic, and a second change. */
export const invalidChangeInJoint: Scenario = {
  pitfall: 'an empty non-automatic change, or a second one, in a joint configuration',
  run() {
    const cluster = new Cluster(4, { disableConfChangeValidation: true }, new Map(), { voters: [1, 2, 3] });
    const leader = cluster.elect(1);
    leader.node.proposeConfChange(confChange([add(4)], ConfChangeTransition.JointExplicit));
    cluster.settle();
    const joint = leader.storage.confState;
    expect(joint.votersOutgoing).toEqual([1, 2, 3]);
    for (const change of [confChange([], ConfChangeTransition.JointExplicit), confChange([remove(1)])]) {
      leader.node.proposeConfChange(change);
      cluster.settle();
      for (const member of cluster.members.values()) expect(member.node.status().confState).toEqual(joint);
    }
    leader.node.proposeConfChange(confChange([]));
    cluster.settle();
    expect(leader.storage.confState).toMatchObject({ voters: [1, 2, 3, 4], votersOutgoing: [] });
    return cluster;
  },
};

/** A change that cannot be decoded is refused when it is proposed, before it enters a log. */
export const undecodableProposal: Scenario = {
  pitfall: 'a proposal of a configuration change that cannot be decoded',
  run() {
    const cluster = new Cluster(3);
    const leader = cluster.elect(1);
    const entries = [{ type: EntryType.ConfChangeV2, term: 0, index: 0, data: Uint8Array.of(1, 2, 3) }];
    expect(leader.node.step(craft(MsgProp, { from: 2, to: 1, entries }))).toEqual({
      ok: false,
      reason: 'invalid-conf-change',
      leader: 1,
    });
    cluster.settle();
    expect(leader.logTerms).toEqual([1]);
    return cluster;
  },
};
