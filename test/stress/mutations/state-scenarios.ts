/**
 * Scenarios for promises of a single member that simulated seeds test only by chance: its
 * configuration, its snapshots, and the times of its events. Each throws if its promise is broken.
 */
import { snapshotSource } from '../../../src/cluster/snapshot/send-snapshot.ts';
import { DEFAULT_APPEND_OPTIONS } from '../../../src/pipeline/append/append-options.ts';
import { EventClock } from '../../../src/pipeline/append/event-clock.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { encodeGroup } from '../../../src/storage/record/group.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import { ensure } from '../simulation/virtual/violation.ts';
import { proposed } from '../../support/events.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { Decider } from '../../support/store/decided.ts';

/** A configuration change that was applied is there after a restart. */
export async function configurationIsKept(): Promise<void> {
  const keyValue = new MemoryKeyValue();
  const state = await EventState.open(keyValue);
  for (const index of [1, 2]) await state.apply([{ index, term: 1, group: null, confState: Uint8Array.of(index) }]);
  const { confState } = await EventState.open(keyValue);
  ensure(confState?.[0] === 2, 'the newest configuration is kept', () => `found ${confState?.[0]}`);
}

/** The receiver of a snapshot shows a chunk as soon as it has it. */
export async function chunksAreWholeTransactions(): Promise<void> {
  const decider = new Decider();
  const parts = ['a', 'b', 'c'].map((streamId) => ({
    ...decider.decide({ streamId, createdAt: 1, events: [proposed(0)] }),
    continues: streamId !== 'c',
  }));
  const state = await EventState.open(new MemoryKeyValue());
  await state.apply([{ index: 1, term: 1, group: encodeGroup(parts) }]);
  for await (const { endPosition } of snapshotSource(state, parts.length, 1, () => 1).chunksFrom(0)) {
    ensure(endPosition === parts.length, 'a chunk ends with a transaction', () => `a chunk ends at ${endPosition}`);
  }
}

/** Events get no earlier time than the event before them when the system clock is set back. */
export function timeNeverGoesBack(): void {
  const clock = new ManualClock();
  const time = new EventClock({ ...DEFAULT_APPEND_OPTIONS, clock, clockStepMillisMax: 1000 });
  const last = clock.nowMicros() + 1;
  const next = time.next(last);
  ensure(next >= last, 'time never goes back', () => `${next} follows ${last}`);
}
