/**
 * Faults that silence an alarm when it is needed, or raise one when all is well.
 */
import type { PlantedFault } from '../fault.ts';

export const ALARM_FAULTS: readonly PlantedFault[] = [
  {
    name: 'uncounted-lag-has-no-age',
    mistake: 'a lag that cannot be counted in time shows 0 seconds',
    find: 'return { ...lag, oldest: Math.min(lag.oldest, earliest) };',
    replace: 'return lag;',
    caughtBy: { file: 'unit/jobs/consumer-groups/lag.test.ts', test: 'no time to count' },
  },
  {
    name: 'group-lag-frozen',
    mistake: 'the lag of a consumer group stands still while it cannot be measured',
    find: 'return this.#aged();',
    replace: 'return this.#measured;',
    caughtBy: { file: 'unit/jobs/consumer-groups/lag.test.ts', test: 'goes on ageing' },
  },
  {
    name: 'deleted-group-lags',
    mistake: 'a consumer group that is being deleted reports the whole history as its lag',
    find: '...checkpointAt(null), oldestCreatedAt: null, isCaughtUp: true',
    replace: '...checkpointAt(null), oldestCreatedAt: null, isCaughtUp: false',
    caughtBy: { file: 'unit/jobs/consumer-groups/lag.test.ts', test: 'already removed the checkpoint' },
  },
  {
    name: 'projection-lag-absent',
    mistake: 'the metrics leave out the projections while the store is slow',
    find: 'await waitAtMost(clock, WAIT_MILLIS, this.#measuring);',
    replace: 'await waitAtMost(clock, WAIT_MILLIS, this.#measuring); if (this.#measuring !== null) return [];',
    caughtBy: { file: 'integration/projections/trouble.test.ts', test: 'shows its lag while it is stuck' },
  },
  {
    name: 'handover-warns',
    mistake: 'a request that a member will repeat is logged as a refused connection',
    find: '} else if (isStoreError(error) && error.retryable) {',
    replace: '} else if (false) {',
    caughtBy: { file: 'integration/peer/peer-transport.test.ts', test: 'refused for good' },
  },
  {
    name: 'dropped-connection-denied',
    mistake: 'a member that leaves during the TLS handshake is audited as denied',
    find: 'if (!hasLeft) refused(address, reason);',
    replace: 'refused(address, reason);',
    caughtBy: { file: 'integration/peer/peer-tls.quick.test.ts', test: 'leaves during the handshake' },
  },
  {
    name: 'absent-member-never-warns',
    mistake: 'each failed attempt to connect counts as the beginning of a restart',
    find: 'if (!this.#lostAt.has(purpose)) this',
    replace: 'this',
    caughtBy: { file: 'unit/cluster/peer/peer-link.test.ts', test: 'a restart no longer explains' },
  },
];
