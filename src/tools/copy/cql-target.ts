/**
 * Empty tables of a CQL database as the target of a copy. The copy writes as a leader does, in an
 * epoch of its own, so a later run fences an earlier one.
 *
 * Invariants: the mark of the log is at most one group behind. In a complete copy, it covers
 * everything: servers cannot replay groups with removed records.
 */
import { randomUUID } from 'node:crypto';
import { defined } from '../../lib/assert.ts';
import type { ControlTable, CqlTables } from '../../storage/cql/control-table.ts';
import { copyClaim, copyNoteIn } from '../../storage/cql/copy-claim.ts';
import { CqlKeyValue } from '../../storage/cql/cql-key-value.ts';
import { CqlReader } from '../../storage/cql/cql-reader.ts';
import { FencedLog } from '../../storage/cql/log/fenced-log.ts';
import { rowsOf } from '../../storage/cql/log/group-rows.ts';
import { LogPages } from '../../storage/cql/log/log-pages.ts';
import { readProgress, writeProgress } from '../../storage/cql/progress.ts';
import { IntentLog } from '../../storage/cql/removal/intent-log.ts';
import type { Ask, Retries } from '../../storage/cql/until-answered.ts';
import { recordsIn } from '../../storage/record/removed-records.ts';
import { needsFormat6 } from '../../storage/state/state-meta.ts';
import { EventState } from '../../storage/state/event-state.ts';
import { readAllForwards } from '../../storage/state/read/read-all.ts';
import { joinGroup } from '../../storage/record/group.ts';
import type { CommitOutcome } from '../../storage/ports/store.ts';
import { SHAPE } from '../../storage/cql/server/leader-term.ts';
import { LEFT } from '../../storage/cql/server/election.ts';
import { printable } from '../../lib/text/printable.ts';
import { CopyRefused, encodeNote, verifiedIn } from './ports.ts';
import type { CopyPurpose, CopyTarget } from './ports.ts';
import { storedView } from './stored-items.ts';

/**
 * Groups stay below the size at which the database needs several writes for a group. A long removed
 * range ends its group, because the log finds a page by the start of its group.
 */
const GROUPS_END_AT = { bytes: 384 * 1024, positions: 4096 };

/** Rejects with CopyRefused, and as `ask` does. The caller closes the connection. */
export async function openCqlTarget(
  tables: CqlTables,
  { ask, retries }: { readonly ask: Ask; readonly retries: Retries },
  purpose: CopyPurpose,
): Promise<CopyTarget> {
  const { identity, epoch, verified, claim } = await claimStore(tables.control, ask, purpose);
  // The log retries its own statements. `ask` only sets the deadline.
  const within = <T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> => {
    const ended = new AbortController();
    return ask(() => work(ended.signal)).finally(() => {
      ended.abort();
    });
  };
  const known = Math.max(0, (await ask(() => readProgress(tables.state))).nextPosition - 1);
  const log = await within((signal) => FencedLog.takeOver(tables.log, retries, epoch, known, signal));
  if (log === null) throw displaced();
  const reader = new CqlReader({ pages: new LogPages(tables.log, ask), table: tables.state, ask });
  const keyValue = new CqlKeyValue({ reader, table: tables.state, ask, hasGaps: true }, log.mark);
  const state = await EventState.open(keyValue, 'the event state', SHAPE, { clock: retries.clock });
  const unmarked = await Array.fromAsync(readAllForwards(storedView(reader, log.next), state.appliedEnd));
  if (unmarked.length > 0) await state.applyRecords(joinGroup(unmarked.flat()));
  const intentLog = new IntentLog({ table: tables.state, ask, log });
  const withMark = async (write: (mark: Uint8Array, signal: AbortSignal) => Promise<CommitOutcome>): Promise<void> => {
    const mark = keyValue.mark();
    if ((await within((signal) => write(mark.bytes, signal))) !== 'committed') throw displaced();
    await mark.saved();
    await ask(() => writeProgress(tables.state, state.tail()));
  };
  return {
    identity,
    groupsEndAt: GROUPS_END_AT,
    state,
    verified,
    tail: () => state.tail(),
    add: async (group) => {
      if (recordsIn(group.appends).some(needsFormat6)) await ask(() => tables.control.excludeOlder('fields'));
      const rows = rowsOf(group, randomUUID());
      if (!(await intentLog.allowsCommit(rows))) throw displaced();
      await withMark((mark, signal) => log.commit(rows, mark, signal));
      await state.applyRecords(group);
    },
    flush: () => withMark((mark, signal) => log.saveMark(mark, signal)),
    noteVerified: () => claim(copyClaim(randomUUID(), encodeNote(purpose, state.appliedEnd))),
    complete: async () => {
      await refuseServers(tables.control, ask);
      await claim(randomUUID());
    },
    close: () => Promise.resolve(),
  };
}

interface ClaimedStore extends Pick<CopyTarget, 'identity'> {
  /** The epoch in which this attempt writes. */
  readonly epoch: number;
  readonly verified: number;
  /** Replaces the claim, unless another run has begun. */
  readonly claim: (text: string) => Promise<void>;
}

async function claimStore(control: ControlTable, ask: Ask, purpose: CopyPurpose): Promise<ClaimedStore> {
  const identity = purpose.kept ?? { clusterId: randomUUID(), lineage: randomUUID() };
  const fresh = { ...identity, epoch: 0, claim: copyClaim(randomUUID(), encodeNote(purpose, 0)), leader: 0 };
  await ask(() => control.create(fresh));
  const record = defined(await ask(() => control.read()), 'the record of the store');
  const verified = verifiedIn(copyNoteIn(record), purpose);
  await refuseServers(control, ask);
  let { epoch } = record;
  const claim = async (text: string): Promise<void> => {
    const { applied } = await ask(() => control.claim(epoch, { epoch: epoch + 1, claim: text, leader: 0 }));
    // An attempt without an answer may have been the one that took effect.
    if (!applied && (await ask(() => control.read()))?.claim !== text) throw displaced();
    epoch += 1;
  };
  await claim(copyClaim(randomUUID(), encodeNote(purpose, verified)));
  return { identity: { clusterId: record.clusterId, lineage: record.lineage }, epoch, verified, claim };
}

/**
 * Refuses a keyspace that servers of its former store still use. They would write their heartbeats
 * into the new store.
 */
async function refuseServers(control: ControlTable, ask: Ask): Promise<void> {
  const running = (await ask(() => control.nodes())).filter(({ shown }) => shown !== LEFT);
  if (running.length === 0) return;
  const names = printable(running.map(({ name, endpoint }) => `${name} at ${endpoint}`).join(', '));
  throw new CopyRefused(
    `servers of an earlier store still use the keyspace (${names}): stop them, and run the command again; a killed server counts as running for 30 s`,
  );
}

function displaced(): CopyRefused {
  return new CopyRefused('another process has begun to write to the target: run one copy at a time');
}
