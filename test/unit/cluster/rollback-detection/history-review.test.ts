// Whether a member's log and state are the cluster's: no single member can convince it
// otherwise.
import { beforeEach, describe, expect, it } from 'vitest';
import type { Attestation } from '../../../../src/cluster/rollback-detection/attestation.ts';
import { HistoryReview } from '../../../../src/cluster/rollback-detection/history-review.ts';
import type { HistoryReviewParts } from '../../../../src/cluster/rollback-detection/history-review.ts';
import { Quarantine } from '../../../../src/cluster/quarantine.ts';
import { EMPTY_CONF_STATE } from '../../../../src/raft/messages.ts';
import { SILENT_CLUSTER } from '../../../../src/runtime/telemetry/cluster-observer.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { SOUND_REPORT } from '../../../support/cluster/member-report.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const HISTORY = { from: 0, end: 9, sum: 1 };

/** What member 1 has: ten entries of term 2, all applied. */
const own: Attestation = {
  ...SOUND_REPORT,
  ...{ generation: 1, startId: 'x', recognised: true, logEnd: { term: 2, index: 10 }, term: 2 },
  ...{ applied: { term: 2, index: 10 }, voters: [1, 2, 3], votersOutgoing: [], history: HISTORY },
  ...{ historyThere: null, termThere: null, agreeing: 1, record: null, asksToRejoin: false, invitation: null },
};

let quarantine: Quarantine;

function reviewWith(voters: readonly number[]): HistoryReview {
  const driver = {
    id: 1,
    leaderId: 2,
    configuration: { confState: { ...EMPTY_CONF_STATE, voters } },
    applier: { appliedEnd: 9 },
    status: () => ({ lastIndex: 10 }),
  };
  const state = { appliedIndex: 10, appliedTerm: 2, history: { current: HISTORY, at: () => HISTORY } };
  const parts = { driver, state, log: { term: () => 2 }, quarantine, clock: new ManualClock() };
  return new HistoryReview(parts as unknown as HistoryReviewParts);
}

let hasOthers: boolean;

beforeEach(() => {
  hasOthers = true;
  quarantine = new Quarantine({
    hasOthers: () => hasOthers,
    noteDamage: () => Promise.resolve(),
    observer: SILENT_CLUSTER,
    logger: silentLogger,
  });
});

describe('a log', () => {
  it.each([
    { voters: [1, 2, 3], needed: 2 },
    { voters: [1, 2, 3, 4, 5], needed: 3 },
    { voters: [1, 2], needed: 1 },
  ])('has diverged when $needed of $voters have committed another entry', ({ voters, needed }) => {
    const review = reviewWith(voters);
    for (const id of voters.slice(1, needed + 1)) {
      expect(quarantine.reason).toBeNull();
      const answer = { ...own, termThere: 3 };
      review.answered(id, own, answer);
      review.judge(id, answer);
    }
    expect(quarantine.reason?.kind).toBe('diverged-log');
  });

  it('has not, when the others lack the entry or have compacted it', () => {
    const review = reviewWith([1, 2, 3]);
    for (const id of [2, 3]) {
      review.answered(id, own, own);
      review.judge(id, own);
    }
    expect(quarantine.reason).toBeNull();
  });
});

describe('a state', () => {
  it('differs when most others agree on another one, not when one member says so', () => {
    const review = reviewWith([1, 2, 3]);
    const other = { ...own, history: { ...HISTORY, sum: 2 }, agreeing: 3 };
    review.judge(3, other);
    expect(quarantine.reason).toBeNull();
    review.judge(2, other);
    expect(quarantine.reason?.kind).toBe('diverged-state');
  });
});

describe('an only voter', () => {
  it.each([
    ['that it lacks', { term: 2, index: 11 }],
    ['with another term', { term: 1, index: 9 }],
  ])('was set back when another member has committed an entry %s', (_, applied) => {
    reviewWith([1]).judge(2, { ...own, applied });
    expect(quarantine.reason?.kind).toBe('set-back');
  });

  it('was set back, even if it has committed more than the others since', () => {
    hasOthers = false;
    reviewWith([1]).judge(2, { ...own, applied: { term: 1, index: 9 } });
    expect(quarantine.reason?.kind).toBe('set-back');
  });

  it('was set back, even if only the events differ, because the terms happen to be equal', () => {
    hasOthers = false;
    const review = reviewWith([1]);
    const other = { ...own, history: { ...HISTORY, sum: 2 }, agreeing: 2 };
    review.judge(3, other);
    expect(quarantine.reason).toBeNull();
    review.judge(2, other);
    expect(quarantine.reason?.kind).toBe('set-back');
  });

  it('was not, when a member that was removed is behind', () => {
    reviewWith([1]).judge(2, { ...own, applied: { term: 2, index: 7 } });
    expect(quarantine.reason).toBeNull();
  });
});
