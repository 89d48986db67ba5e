// When a member takes part after its start.
import { beforeEach, describe, expect, it } from 'vitest';
import type { Attestation } from '../../../../src/cluster/rollback-detection/attestation.ts';
import { StartReview } from '../../../../src/cluster/rollback-detection/start-review.ts';
import { ToldVoters } from '../../../../src/cluster/rollback-detection/told-voters.ts';
import { VotePermission } from '../../../../src/cluster/rollback-detection/vote-permission.ts';
import type { RaftDriver } from '../../../../src/cluster/driver/raft-driver.ts';
import { Quarantine } from '../../../../src/cluster/quarantine.ts';
import { EMPTY_CONF_STATE } from '../../../../src/raft/messages.ts';
import { SILENT_CLUSTER } from '../../../../src/runtime/telemetry/cluster-observer.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { SOUND_REPORT } from '../../../support/cluster/member-report.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const ELECTION_MILLIS = 1_000;
const PATIENCE_MILLIS = 3 * ELECTION_MILLIS;

let clock: ManualClock;
let votes: VotePermission;
let told: ToldVoters;
let review: StartReview;
/** What the review sees of member 1. */
let driver: { applier: { appliedIndex: number }; raisedTo: number; voters: readonly number[]; leaderId: number };

beforeEach(() => {
  clock = new ManualClock();
  votes = new VotePermission(() => ({ term: 2, index: 10 }));
  told = new ToldVoters();
  const fake = {
    id: 1,
    commitIndex: 10,
    term: 2,
    leaderId: 0,
    electionMillis: ELECTION_MILLIS,
    applier: { appliedIndex: 10 },
    voters: [1, 2, 3] as readonly number[],
    raisedTo: 0,
    raiseTerm: (term: number) => {
      fake.raisedTo = term;
    },
    get configuration() {
      return { confState: { ...EMPTY_CONF_STATE, voters: fake.voters } };
    },
  };
  driver = fake;
  const quarantine = new Quarantine({
    hasOthers: () => true,
    noteDamage: () => Promise.resolve(),
    observer: SILENT_CLUSTER,
    logger: silentLogger,
  });
  const parts = { votes, told, quarantine, absentVoterTimeouts: 3, clock, logger: silentLogger };
  review = new StartReview({ ...parts, driver: fake as unknown as RaftDriver });
});

function answerOf(term: number, index: number): Attestation {
  const place = { term, index };
  return {
    ...SOUND_REPORT,
    ...{ generation: 1, startId: 'other', recognised: true, logEnd: place, applied: place, term },
    ...{
      voters: [1, 2, 3],
      votersOutgoing: [],
      history: { from: 0, end: 0, sum: 0 },
      historyThere: null,
      termThere: null,
    },
    ...{ agreeing: 1, record: null, asksToRejoin: false, invitation: null },
  };
}

describe('a member takes part', () => {
  it('when all voters have answered', () => {
    review.answered(2, answerOf(2, 10));
    expect([review.decide(), votes.attested, review.recognised]).toEqual([false, false, true]);
    review.answered(3, answerOf(2, 10));
    expect([review.decide(), votes.attested]).toEqual([true, true]);
  });

  it('without an absent voter only after it has waited with a majority, however long it was alone', () => {
    clock.advance(100 * PATIENCE_MILLIS);
    expect([review.decide(), review.recognised]).toEqual([false, false]);
    review.answered(2, answerOf(2, 10));
    expect(review.decide()).toBe(false);
    clock.advance(PATIENCE_MILLIS - 1);
    expect(review.decide()).toBe(false);
    clock.advance(1);
    expect(review.decide()).toBe(true);
  });

  it('only when its state has the configuration that was committed before the start', () => {
    driver.applier.appliedIndex = 9;
    driver.voters = [1];
    expect([review.decide(), review.isRecovered]).toEqual([false, false]);
    driver.applier.appliedIndex = 10;
    driver.voters = [1, 2, 3];
    expect([review.decide(), review.isRecovered]).toEqual([false, true]);
  });

  it('only when the voters of a newer configuration have answered too', () => {
    told.take({ index: 20, voters: [1, 3, 4], votersOutgoing: [] });
    expect([...review.members]).toEqual([1, 2, 3, 4]);
    for (const id of [2, 3]) review.answered(id, answerOf(2, 10));
    expect(review.decide()).toBe(false);
    review.answered(4, answerOf(3, 20));
    expect(review.decide()).toBe(true);
    expect(votes.mayVoteFor({ term: 3, index: 19 }, 9)).toBe(false);
  });

  it('in a later term than the others had reached', () => {
    review.answered(2, answerOf(2, 10));
    review.answered(3, answerOf(5, 12));
    expect([review.decide(), driver.raisedTo]).toEqual([true, 5]);
    expect([5, 6].map((term) => votes.mayVoteFor({ term: 5, index: 12 }, term))).toEqual([false, true]);
  });
});
