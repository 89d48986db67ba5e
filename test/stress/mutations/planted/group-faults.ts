/**
 * Faults in how consumer groups deliver events, caught by random runs of a dispatcher, or by
 * simulations of whole nodes.
 */
import type { PlantedFault } from '../fault.ts';

const LIVES = { scenario: 'consumer groups keep their promises' } as const;

export const GROUP_FAULTS: readonly PlantedFault[] = [
  {
    name: 'held-event-not-in-checkpoint',
    mistake: 'a checkpoint covers events that consumers hold, so a crash loses them',
    find: "else if (state !== 'parking') open.push({ place, attempts, delayMillis });",
    replace: "else if (state !== 'parking' && state !== 'sent') open.push({ place, attempts, delayMillis });",
    caughtBy: LIVES,
  },
  {
    name: 'delayed-event-early',
    mistake: 'an event that is not due is delivered together with an earlier one',
    find: 'events.findIndex(({ createdAt }) => createdAt > dueUntil)',
    replace: 'events.slice(0, 1).findIndex(({ createdAt }) => createdAt > dueUntil)',
    caughtBy: { file: 'unit/jobs/consumer-groups/delay.test.ts', test: 'in which an event is due' },
  },
  {
    name: 'delayed-event-skipped',
    mistake: 'a consumer group passes the events that are not due yet',
    find: 'next === undefined ? step.examined : next.place - 1',
    replace: 'step.examined',
    caughtBy: { file: 'unit/jobs/consumer-groups/delay.test.ts', test: 'in which an event is due' },
  },
  {
    name: 'event-overtakes-retry',
    mistake: 'while an event waits for its retry, the next one of its stream is delivered',
    find: "entry.state = 'delayed';",
    replace: `entry.state = 'delayed';
    this.#queue.remove(entry);`,
    caughtBy: LIVES,
  },
  {
    name: 'stream-moves-with-event-in-flight',
    mistake: 'a new consumer gets the next event of a stream while the old consumer still holds one',
    find: `lane.isQueued = false;
      this.#enqueue(lane);`,
    replace: `lane.isQueued = false;
      if (lane.entries[0]?.state === 'sent') lane.entries.shift();
      this.#enqueue(lane);`,
    caughtBy: LIVES,
  },
  {
    name: 'postponed-events-skipped',
    mistake: 'a stream counts as caught up although more of its events were postponed meanwhile',
    find: 'postponed.last = place;',
    replace: 'void place;',
    caughtBy: LIVES,
  },
  {
    name: 'in-flight-limit-ignored',
    mistake: 'a consumer gets all events that it asks for, beyond the limit of the consumer group',
    find: 'return credits > 0 && !isPaused && held.size < this.#inFlightMax;',
    replace: 'return credits > 0 && !isPaused;',
    caughtBy: LIVES,
  },
  {
    name: 'checkpoint-before-restore',
    mistake: 'a new leader writes checkpoints before it knows the open events of the last one',
    find: 'await runner.#feed.restore(checkpoints.checkpoint, checkpoints.createdAt);',
    replace: 'void runner.#feed.restore({ ...checkpoints.checkpoint, open: [] }, 0);',
    caughtBy: { seeds: 60, nodes: 'whole' },
  },
  {
    name: 'replay-ended-by-last-consumer',
    mistake: 'a consumer group ends during a replay when its last consumer leaves',
    find: '&& !this.dispatcher.parked.isUnparking',
    replace: '',
    caughtBy: {
      file: 'contract/kurrent/consumer-groups/subscribers.slow.test.ts',
      test: 'the last consumer leaves meanwhile',
    },
  },
  {
    name: 'open-view-opens-groups',
    mistake: 'a view that is open by default admits every user to its consumer groups',
    find: 'return readsStreams && mayReadView(rights, filter);',
    replace: 'return mayReadView(rights, filter);',
    caughtBy: { file: 'integration/security/tenants.test.ts', test: 'all rights to its own things' },
  },
  {
    name: 'new-event-overtakes-replay',
    mistake: 'a new event does not wait for the replayed events of its stream that are not opened yet',
    find: 'if (this.replay.comesBefore(entry)) {',
    replace: 'if (false) {',
    caughtBy: { scenario: 'a consumer group gets through bad days' },
  },
  {
    name: 'checkpoint-forgets-replay',
    mistake: 'a checkpoint lists only the replayed events that are opened',
    find: 'replay: this.replay.all',
    replace: 'replay: undefined',
    caughtBy: { scenario: 'a consumer group gets through bad days' },
  },
  {
    name: 'reloads-beyond-demand',
    mistake: 'dropped contents are read again for more events than a consumer can take',
    find: 'holder.reloading += 1;',
    replace: '',
    caughtBy: { file: 'unit/jobs/consumer-groups/dispatcher.test.ts', test: 'reads no more contents again' },
  },
];
