/**
 * Faults in quorums and membership changes of the core.
 */
import type { PlantedFault } from '../fault.ts';

export const MEMBERSHIP_FAULTS: readonly PlantedFault[] = [
  {
    name: 'quorum-one-short',
    mistake: 'half of the voters count as a majority',
    find: 'const quorum = Math.floor(count / 2) + 1;',
    replace: 'const quorum = Math.max(1, Math.floor(count / 2));',
    caughtBy: { seeds: 50 },
  },
  {
    name: 'joint-commit-by-incoming-half',
    mistake: 'in a joint configuration the incoming half commits alone',
    find: 'return Math.min(incoming, majorityCommittedIndex(config.outgoing, acked));',
    replace: 'return incoming;',
    caughtBy: { seeds: 1_000 },
  },
  {
    name: 'joint-vote-by-incoming-half',
    mistake: 'in a joint configuration the incoming half elects alone',
    find: 'if (incoming === outgoing) return incoming;',
    replace: 'if (incoming >= 0) return incoming;',
    caughtBy: { scenario: 'both halves of a joint configuration elect' },
  },
  {
    name: 'learner-counted',
    mistake: 'learners count for commits',
    find: 'return jointCommittedIndex(this.#voters, this.#matchOf);',
    replace: 'return jointCommittedIndex({ incoming: this.#ids, outgoing: this.#voters.outgoing }, this.#matchOf);',
    caughtBy: { seeds: 1_000 },
  },
  {
    name: 'removed-leader-stays',
    mistake: 'a leader that has applied its own removal continues to lead',
    find: 'if (raft.config.stepDownOnRemoval) raft.becomeFollower(raft.term, NONE);',
    replace: '',
    caughtBy: { seeds: 1_000 },
  },
  {
    name: 'configuration-kept-over-snapshot',
    mistake: 'a snapshot replaces the log but not the configuration',
    find: '  restoreConfState(raft, snapshot.confState);\n',
    replace: '',
    caughtBy: { seeds: 1_000 },
  },
  {
    name: 'auto-leave-forgotten',
    mistake: 'a joint configuration with auto-leave is never left',
    find: 'if (applied >= raft.pendingConfIndex) appendProposals(raft, [AUTO_LEAVE]);',
    replace: '',
    caughtBy: { seeds: 1_000 },
  },
  {
    name: 'second-change-while-one-is-pending',
    mistake: 'a configuration change is accepted while another is unapplied',
    find: 'if (raft.pendingConfIndex > applied) {',
    replace: 'if (raft.pendingConfIndex < 0) {',
    caughtBy: { scenario: 'one membership change at a time' },
  },
  {
    name: 'members-in-order-of-arrival',
    mistake: 'the configuration lists members in the order in which they were added',
    find: 'return [...new Set(ids)].sort((a, b) => a - b);',
    replace: 'return [...new Set(ids)];',
    caughtBy: { seeds: 1_000 },
  },
];
