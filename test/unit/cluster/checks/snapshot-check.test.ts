// Which snapshots are accepted. The Raft core can restore every configuration that passes.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { checkSnapshot, confStateProblem } from '../../../../src/cluster/checks/snapshot-check.ts';
import { NO_SECRETS } from '../../../../src/cluster/membership/cluster-secrets.ts';
import { encodeSnapshotFacts } from '../../../../src/cluster/membership/configuration.ts';
import { InvariantViolation } from '../../../../src/lib/assert.ts';
import type { ConfState, Message, Snapshot } from '../../../../src/raft/messages.ts';
import { MessageType, newMessage } from '../../../../src/raft/messages.ts';
import { restoreMembership } from '../../../../src/raft/conf-change/changer.ts';
import { runs } from '../../../support/runs.ts';

const MEMBER = { id: 1, term: 5, leaderId: 2, leading: false, lastIndex: 100 };
const CONF_STATE: ConfState = { voters: [1, 2], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const SNAPSHOT: Snapshot = {
  index: 200,
  term: 4,
  confState: CONF_STATE,
  data: encodeSnapshotFacts({ clusterId: 'red', lineage: 'r', secrets: NO_SECRETS, members: [], nextPosition: 900 }),
};

function offer(changes: Partial<Snapshot> = {}, message: Partial<Message> = {}): Message {
  return { ...newMessage(MessageType.MsgSnap, 1), from: 2, term: 5, snapshot: { ...SNAPSHOT, ...changes }, ...message };
}

function refusalOf(message: Message, clusterId: string | null = 'red'): string | null {
  const decision = checkSnapshot(message, 2, MEMBER, clusterId);
  return 'refusal' in decision ? decision.refusal.reason : null;
}

describe('a snapshot', () => {
  it('of the leader is accepted, even by a process without a cluster', () => {
    expect(checkSnapshot(offer(), 2, MEMBER, 'red')).toMatchObject({ facts: { clusterId: 'red', nextPosition: 900 } });
    expect(refusalOf(offer(), null)).toBeNull();
  });

  it.each<[string, Message]>([
    ['MsgSnap claims to be from member 3, but came from member 2', offer({}, { from: 3 })],
    ['MsgSnap has the past term 4: this member is in term 5', offer({}, { term: 4 })],
    ['MsgSnap replaces an entry of term 6 in term 5', offer({ term: 6 })],
    ['MsgSnap has index 0', offer({ index: 0 })],
    ['its description cannot be read', offer({ data: Uint8Array.of(1) })],
    ['it has no voter', offer({ confState: { ...CONF_STATE, voters: [] } })],
    [
      'it is from cluster blue, but this member belongs to cluster red',
      offer({
        data: encodeSnapshotFacts({
          clusterId: 'blue',
          lineage: 'r',
          secrets: NO_SECRETS,
          members: [],
          nextPosition: 1,
        }),
      }),
    ],
    [
      `it ends at position ${Number.MAX_SAFE_INTEGER}`,
      offer({
        data: encodeSnapshotFacts({
          clusterId: 'red',
          lineage: 'r',
          secrets: NO_SECRETS,
          members: [],
          nextPosition: Number.MAX_SAFE_INTEGER,
        }),
      }),
    ],
  ])('is refused: %s', (reason, message) => {
    expect(refusalOf(message)).toContain(reason);
  });

  it('is rejected if its sender does not lead the term', () => {
    const decision = checkSnapshot(offer({}, { from: 3 }), 3, MEMBER, 'red');
    expect(decision).toMatchObject({ refusal: { kind: 'leadership' } });
  });
});

describe('a configuration', () => {
  it('passes exactly if the Raft core can restore it', async () => {
    const ids = fc.array(fc.integer({ min: 1, max: 4 }), { maxLength: 3 });
    const any = fc.record<ConfState>({
      voters: ids,
      learners: ids,
      votersOutgoing: ids,
      learnersNext: ids,
      autoLeave: fc.boolean(),
    });
    const defaults = { lastIndex: 1, inflightMsgsMax: 8, inflightBytesMax: 100 };
    let passed = 0;
    await fc.assert(
      fc.property(any, (confState) => {
        const problem = confStateProblem(confState);
        if (problem === null) {
          passed += 1;
          restoreMembership(confState, defaults);
        } else if (!/no voter|twice/.test(problem)) {
          expect(() => restoreMembership(confState, defaults), problem).toThrow(InvariantViolation);
        }
      }),
      { numRuns: runs(20_000) },
    );
    expect(passed).toBeGreaterThan(20);
  });
});
