/**
 * The continuous archive of a chaos run: a directory that all members share, a fault that takes it
 * away, and the check that it has no gap and no fork.
 */
import { existsSync, renameSync } from 'node:fs';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { ArchiveState } from '../../../src/client/index.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { recordsIn } from '../../../src/storage/record/removed-records.ts';
import { openArchive } from '../../../src/backup/open-archive.ts';
import { openTarget } from '../../../src/backup/targets/open-target.ts';
import { verifyArchive } from '../../../src/backup/maintenance/verify-archive.ts';
import { isPlain } from '../simulation/whole/life/record.ts';
import { eventually } from '../../support/eventually.ts';
import type { LogEvent } from '../../support/history/history.ts';
import type { Fault } from './faults/fault.ts';
import type { StoreUnderTest } from './store-under-test.ts';

const CATCH_UP_MILLIS = 120_000;

/** The target is away, and the leader dies before it is back. */
export function loseTarget(path: string): Fault {
  return {
    name: 'loseTarget',
    sparesMajority: true,
    victim: (store) => store.leader()?.name ?? 'no leader',
    possible: () => true,
    alone: true,
    run: async ({ store, hold }) => {
      const leader = store.leader();
      renameSync(path, `${path}-away`);
      await hold(5_000);
      await leader?.kill();
      leader?.start();
      await hold(5_000);
      if (existsSync(path)) throw new Error('a member has begun a second archive');
      renameSync(`${path}-away`, path);
    },
  };
}

/** Resolves when the archive has the events below `end`, and nothing is wrong with it. */
export async function untilArchived(store: StoreUnderTest, end: number): Promise<ArchiveState | null> {
  const client = new GraveyarClient(store.addresses);
  let state = null as ArchiveState | null;
  const isThere = async (): Promise<boolean> => {
    state = (await client.cluster.status()).archive ?? null;
    return state !== null && state.archivedEvents >= end && state.error === null;
  };
  await eventually(`${end} events in the archive`, isThere, CATCH_UP_MILLIS).finally(() => client.close());
  return state;
}

/**
 * What is wrong with the archive, given the events of the store. Every file counts, also those of
 * deposed leaders. No member may run.
 */
export async function judgeArchive(path: string, log: readonly LogEvent[]): Promise<string[]> {
  const target = await openTarget(path, { clock: systemClock, signal: new AbortController().signal, environment: {} });
  const archive = await openArchive(target, { lineage: null, key: null });
  const found = [...(await verifyArchive(archive)).problems];
  const ids = new Map(log.map(({ position, id }) => [position, id]));
  const missing = new Set(ids.keys());
  for (const file of archive.files) {
    for (const record of recordsIn(await archive.io.items(file)).filter(({ streamId }) => isPlain(streamId))) {
      for (let i = 0; i < record.count; i += 1) {
        const position = record.firstPosition + i;
        if (ids.get(position) !== record.eventId(i)) found.push(`${file.name} has another event at ${position}`);
        missing.delete(position);
      }
    }
  }
  if (missing.size > 0) found.push(`it lacks ${missing.size} events, the first at ${[...missing][0] ?? 0}`);
  return found.map((text) => `archive: ${text}`);
}
