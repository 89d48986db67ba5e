// What a member concludes from an attestation that arrives while it starts.
import { expect, it } from 'vitest';
import type { Attestation } from '../../../../src/cluster/rollback-detection/attestation.ts';
import { encodeAttestation } from '../../../../src/cluster/rollback-detection/attestation.ts';
import { RollbackDetector } from '../../../../src/cluster/rollback-detection/rollback-detector.ts';
import type { RollbackDetectorParts } from '../../../../src/cluster/rollback-detection/rollback-detector.ts';
import { CheckedClock } from '../../../../src/lib/checked-clock.ts';
import { MemberReports } from '../../../../src/cluster/membership/member-report.ts';
import { MemberContacts } from '../../../../src/cluster/rollback-detection/member-contacts.ts';
import { PeerRecords } from '../../../../src/cluster/rollback-detection/peer-records.ts';
import { ToldVoters } from '../../../../src/cluster/rollback-detection/told-voters.ts';
import { VotePermission } from '../../../../src/cluster/rollback-detection/vote-permission.ts';
import { Quarantine } from '../../../../src/cluster/quarantine.ts';
import { EMPTY_CONF_STATE } from '../../../../src/raft/messages.ts';
import { SILENT_CLUSTER } from '../../../../src/runtime/telemetry/cluster-observer.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { SOUND_REPORT } from '../../../support/cluster/member-report.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const HISTORY = { from: 0, end: 0, sum: 0 };

/** Member 2, which has committed more than member 1 had before it ended. */
const other: Attestation = {
  ...SOUND_REPORT,
  ...{ generation: 1, startId: 'other', recognised: false, logEnd: { term: 3, index: 20 }, term: 3 },
  ...{ applied: { term: 3, index: 20 }, voters: [1, 2, 3], votersOutgoing: [], history: HISTORY },
  ...{ historyThere: null, termThere: null, agreeing: 1, record: null, asksToRejoin: false, invitation: null },
};

it('judges no history before it has applied the configuration that its log has', async () => {
  const quarantine = new Quarantine({
    hasOthers: () => true,
    noteDamage: () => Promise.resolve(),
    observer: SILENT_CLUSTER,
    logger: silentLogger,
  });
  // The log has ten committed entries, and one of the last added voters.
  const applier = { appliedIndex: 4, appliedEnd: 0 };
  const driver = {
    ...{ id: 1, term: 2, leaderId: 0, commitIndex: 10, electionMillis: 1_000, applier },
    configuration: { confState: { ...EMPTY_CONF_STATE, voters: [1] } },
    status: () => ({ lastTerm: 2, lastIndex: 10 }),
  };
  const state = { appliedIndex: 4, appliedTerm: 2, history: { current: HISTORY, at: () => null } };
  const file = { read: () => Promise.resolve(null), write: () => Promise.resolve() };
  const rollbackDetector = new RollbackDetector({
    contacts: new MemberContacts(new ManualClock(), 1_000),
    ...{ driver, state, quarantine, log: { lastIndex: () => 10, term: () => 2 } },
    ...{ start: { generation: 2, startId: 'own' }, records: await PeerRecords.open(file, silentLogger) },
    ...{ reports: new MemberReports(1, () => SOUND_REPORT), told: new ToldVoters(), transport: null },
    ...{ votes: new VotePermission(() => ({ term: 2, index: 10 })), selfRepair: { isWanted: false } },
    ...{
      clock: new CheckedClock(new ManualClock(), silentLogger),
      logger: silentLogger,
      signal: new AbortController().signal,
    },
  } as unknown as RollbackDetectorParts);
  await rollbackDetector.attest(2, encodeAttestation(other), { tokenFor: () => null });
  expect(quarantine.reason).toBeNull();
  applier.appliedIndex = 10;
  await rollbackDetector.attest(2, encodeAttestation(other), { tokenFor: () => null });
  expect(quarantine.reason?.kind).toBe('set-back');
});
