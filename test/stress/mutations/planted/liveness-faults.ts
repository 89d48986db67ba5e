/**
 * Faults that lose no event, but stop clients for as long as a member is far away, sick or old.
 */
import type { PlantedFault } from '../fault.ts';

const liveness = (seeds: number): PlantedFault['caughtBy'] => ({ seeds, nodes: 'liveness' });

export const LIVENESS_FAULTS: readonly PlantedFault[] = [
  {
    name: 'late-read-index-ignored',
    mistake: 'only the answer to the newest round of a read index counts',
    find: 'if (round > this.#lastRound) return;',
    replace: 'if (round !== this.#lastRound) return;',
    caughtBy: liveness(20),
  },
  {
    name: 'stuck-member-keeps-clients',
    mistake: 'a member counts as in touch with its cluster whenever it knows a leader',
    find: 'this.#contact.look(this.#leaderKnown, stuck);',
    replace: 'this.#contact.look(this.#leaderKnown);',
    caughtBy: liveness(20),
  },
  {
    name: 'former-leader-holds-appends',
    mistake: 'appends keep waiting for the disk of a member that no longer leads',
    find: 'this.#epochEnd.abort(notLeader(leadership.hint));',
    replace: '',
    caughtBy: { file: 'integration/cluster/grants.test.ts', test: 'as soon as the leadership ends' },
  },
  {
    name: 'only-whole-chunks-are-progress',
    mistake: 'a snapshot counts as stalled while a large chunk is still arriving',
    find: 'if (connection.quietMillis >= CONFIRM_MILLIS)',
    replace: 'if (connection.quietMillis < 0)',
    caughtBy: liveness(40),
  },
];
