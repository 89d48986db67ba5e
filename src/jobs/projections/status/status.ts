/**
 * Describes a projection. The lag is measured in the store, from the checkpoint on, and without the
 * runner's help. So it grows when the runner is stuck, whatever the runner believes.
 */
import type { ServerProjection } from '../../../domain/server-projection.ts';
import type { Accounts } from '../../../security/accounts/accounts.ts';
import { etagOf } from '../editing/etag.ts';
import type { Feed } from '../feed.ts';
import { missedWarnings } from '../missed-events.ts';
import { completeEnd } from '../records.ts';
import type { RunnerParts } from '../runner-parts.ts';
import type { Runner } from '../runner.ts';
import { faultText } from '../sandbox/script.ts';
import { scriptWarnings } from './script-warnings.ts';

type Lag = Pick<ServerProjection, 'lagPositions' | 'lagMillis'>;
type StatusParts = Pick<RunnerParts, 'store' | 'clock'>;

export interface DescriptionParts extends StatusParts {
  readonly access: { readonly accounts: Pick<Accounts, 'declarerOf'> };
}

/** A search for a waiting event ends after this time, and the next search continues it. */
const SEARCH_MILLIS = 50;
/** The positions in which the last search of a feed has found nothing. */
const searched = new WeakMap<Feed, { readonly from: number; readonly end: number }>();

/** Returns the projection with its script and logs. */
export async function describe(runner: Runner, parts: DescriptionParts): Promise<ServerProjection> {
  const facts = statusInMemory(runner);
  const missed = missedWarnings(runner.checkpoint);
  const lag = await lagOf(runner, parts);
  const declaredBy = parts.access.accounts.declarerOf(facts.name);
  return { ...facts, ...lag, declaredBy, warnings: [...missed, ...(await scriptWarnings(runner, parts.store))] };
}

/** Returns the fields of a projection's status that need no read of the store. */
export function statusInMemory(runner: Runner): Omit<ServerProjection, keyof Lag | 'declaredBy' | 'warnings'> {
  const { definition, checkpoint, status, fault, lastError, logs } = runner;
  const { name, script, emit, version, owner } = definition;
  const [end, handledEvents] =
    checkpoint.clearing === null ? [completeEnd(checkpoint), checkpoint.handledEvents] : [0, 0];
  return {
    name,
    script,
    emit,
    emitFrom: checkpoint.emitFrom ?? 0,
    imported: checkpoint.imported !== null,
    owner: owner.user,
    version,
    deployedVersion: definition.deployed?.version ?? 0,
    etag: etagOf(definition),
    resetPosition: checkpoint.emptyAt,
    status,
    error: fault === null ? lastError : faultText(fault),
    fault: fault && { position: fault.position, streamId: fault.streamId, revision: fault.revision, line: fault.line },
    position: end === 0 ? null : end - 1,
    handledEvents,
    logs,
    kurrentRules: definition.kurrentRules ?? false,
  };
}

/** Measures the lag in the store. */
export async function lagOf({ checkpoint, feed, liveFrom }: Runner, parts: StatusParts): Promise<Lag> {
  const end = checkpoint.clearing === null ? completeEnd(checkpoint) : 0;
  return lagFrom(feed === null ? end : await firstWaiting(feed, end, liveFrom, parts), parts);
}

/** Returns a position below which nothing waits, or null if nothing waits at all. */
async function firstWaiting(
  feed: Feed,
  from: number,
  liveFrom: number,
  { store, clock }: StatusParts,
): Promise<number | null> {
  const deadline = clock.monotonicMillis() + SEARCH_MILLIS;
  const { appliedEnd } = store;
  const known = searched.get(feed);
  const start = known?.from === from ? known.end : from;
  for await (const { events, deletion, end } of feed.from(start, liveFrom)) {
    const first = events[0] ?? deletion?.input;
    if (first !== undefined) return first.position;
    searched.set(feed, { from, end });
    // Removed events do not advance `end`. A search that ended among them would never get further.
    if (end > start && end < appliedEnd && clock.monotonicMillis() > deadline) return end;
  }
  return null;
}

async function lagFrom(position: number | null, { store, clock }: StatusParts): Promise<Lag> {
  if (position !== null) {
    for await (const [first] of store.readAll(position, 'forwards')) {
      if (first === undefined) continue;
      const lagMillis = Math.max(0, Math.round((clock.nowMicros() - first.createdAt) / 1000));
      return { lagPositions: store.appliedEnd - position, lagMillis };
    }
  }
  return { lagPositions: 0, lagMillis: 0 };
}
