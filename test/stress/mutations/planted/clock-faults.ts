/**
 * Faults that let one wrong clock do lasting harm.
 */
import type { PlantedFault } from '../fault.ts';

export const CLOCK_FAULTS: readonly PlantedFault[] = [
  {
    name: 'outvoted-clock-dates-events',
    mistake: 'a member reports that a majority contradicts its clock, but goes on using it',
    find: 'return now - this.aheadMicros;',
    replace: 'return now;',
    caughtBy: { file: 'stress/simulation/clock-jumps.test.ts', test: 'in the first seeds' },
  },
  {
    name: 'one-voter-sets-the-time',
    mistake: 'one voter whose clock is ahead outvotes the leader',
    find: 'offsets.at(-1 - half) ?? -Infinity',
    replace: 'offsets.at(-1) ?? -Infinity',
    caughtBy: { file: 'unit/lib/checked-clock.test.ts', test: 'beside a wrong one' },
  },
  {
    name: 'unconfirmed-clock-dates-events',
    mistake: 'a leader that only one voter contradicts gives events its own, later time',
    find: 'return Math.min(micros, Math.max(last, doubt.earliest));',
    replace: 'return micros;',
    caughtBy: { file: 'acceptance/cluster/wrong-clock.test.ts', test: 'leader whose clock is 10 days off' },
  },
  {
    name: 'doubted-event-is-early',
    mistake: 'the delay of an event that got an old time counts from that time',
    find: 'return begin === undefined ? until : begin - 1;',
    replace: 'return until;',
    caughtBy: { file: 'acceptance/cluster/wrong-clock.test.ts', test: 'follower whose clock' },
  },
  {
    name: 'fast-clock-deletes-tokens',
    mistake: 'a new token deletes the tokens that look expired',
    find: '.slice(0, 1 - max);',
    replace: '.filter((token, at) => token.expiresAt <= now || at <= tokens.length - max);',
    caughtBy: { file: 'contract/security/wrong-clock.test.ts', test: 'deletes none' },
  },
];
