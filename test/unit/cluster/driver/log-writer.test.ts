// The order of append tasks, and which of them need a write.
import { describe, expect, it } from 'vitest';
import { Failure } from '../../../../src/cluster/driver/failure.ts';
import { LogWriter } from '../../../../src/cluster/driver/log-writer.ts';
import type { Entry, HardState } from '../../../../src/raft/messages.ts';
import { NO_DATA } from '../../../../src/raft/messages.ts';
import type { AppendTask } from '../../../../src/raft/ready.ts';
import type { RaftLogStore } from '../../../../src/storage/log/raft-log/raft-log-store.ts';
import { SILENT_CLUSTER } from '../../../../src/runtime/telemetry/cluster-observer.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

function entry(index: number, term: number): Entry {
  return { type: 0, index, term, data: NO_DATA };
}

async function settle(): Promise<void> {
  for (let i = 0; i < 20; i += 1) await Promise.resolve();
}

describe('append tasks', () => {
  function task(index: number, commit: number, mustSync = true): AppendTask {
    const hardState: HardState = { term: 1, vote: 0, commit };
    return { hardState, entries: mustSync ? [entry(index, 1)] : [], snapshot: null, mustSync, responses: [] };
  }

  function subject(): {
    writer: LogWriter;
    write: (one: AppendTask) => void;
    durable: number[];
    writes: { readonly hardState: HardState | null; readonly resolve: () => void }[];
    confirmed: number[];
  } {
    const writes: { hardState: HardState | null; resolve: () => void }[] = [];
    const confirmed: number[] = [];
    const log = {
      persist: ({ hardState }: { hardState: HardState | null }) =>
        new Promise<void>((resolve) => writes.push({ hardState, resolve })),
      confirm: () => confirmed.push(writes.length),
    } as unknown as RaftLogStore;
    const durable: number[] = [];
    const writer = new LogWriter({ log, clock: new ManualClock(), observer: SILENT_CLUSTER, failure: new Failure() });
    const write = (one: AppendTask): void => {
      writer.write(one, () => {
        durable.push(one.hardState?.commit ?? -1);
        return null;
      });
    };
    return { writer, write, durable, writes, confirmed };
  }

  it('complete in order, whichever write finishes first', async () => {
    const { write, durable, writes } = subject();
    for (let i = 1; i <= 3; i += 1) write(task(i, i));
    writes[1]?.resolve();
    writes[2]?.resolve();
    await settle();
    expect(durable).toEqual([]);
    writes[0]?.resolve();
    await settle();
    expect(durable).toEqual([1, 2, 3]);
  });

  it('that only advance the commit index need no write: the next write includes their hard state', async () => {
    const { write, durable, writes } = subject();
    write(task(1, 1));
    write(task(0, 2, false));
    expect(durable).toEqual([]);
    expect(writes).toHaveLength(1);
    writes[0]?.resolve();
    await settle();
    expect(durable).toEqual([1, 2]);
    write(task(0, 3, false));
    expect(durable).toEqual([1, 2, 3]);
    write({ ...task(2, 0), hardState: null });
    expect(writes[1]?.hardState?.commit).toBe(3);
  });

  it('wait for the previous task to finish', async () => {
    const { writer, write, durable } = subject();
    const installed = Promise.withResolvers<undefined>();
    writer.write(task(0, 1, false), () => installed.promise);
    write(task(0, 2, false));
    await settle();
    expect(durable).toEqual([]);
    installed.resolve(undefined);
    await settle();
    expect(durable).toEqual([2]);
  });

  it('confirm the end of an idle log once', async () => {
    const { writer, write, writes, confirmed } = subject();
    write(task(1, 1));
    writer.tick();
    expect(confirmed).toEqual([]);
    writes[0]?.resolve();
    await settle();
    for (let i = 0; i < 3; i += 1) writer.tick();
    expect(confirmed).toEqual([1]);
  });
});
