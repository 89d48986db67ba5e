/**
 * Retries a membership change that gives a learner a vote until the leader accepts it, and shows
 * how far the learner is behind. Only the error code tells a refusal from other errors, never the
 * message.
 *
 * The command waits, not the server, because a call of several minutes would not survive a change
 * of leader.
 *
 * Invariant: gives up when the wait time is over, plus one call; when interrupted; or when the
 * learner has been silent for `SILENT_MILLIS`.
 */
import { GraveyarError } from '../../client/index.ts';
import type { CallOptions, ClusterClient, ClusterMember } from '../../client/index.ts';
import { describeStuck } from '../../domain/stuck-member.ts';
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { counted, describeDuration, describeShare } from '../../lib/text/quantities.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { StatusLine } from '../status-line.ts';
import type { Terminal } from '../terminal.ts';

export interface CatchUpOptions {
  readonly cluster: Pick<ClusterClient, 'members'>;
  /** The learner that must catch up. */
  readonly learner: Pick<ClusterMember, 'id' | 'name'>;
  readonly terminal: Pick<Terminal, 'clock' | 'stderr' | 'interrupted'>;
  /** See {@link waitLimit}. */
  readonly waitMillis: number | undefined;
}

/** The pause between two attempts. */
const PAUSE_MILLIS = 500;
/**
 * How long a learner may be silent. One that was just added may not have responded yet, and one
 * that restarts comes back; after this time it is considered gone.
 */
const SILENT_MILLIS = 30_000;
/**
 * How long to retry after other refusals. They may pass too, for example another membership change
 * in progress.
 */
const OTHER_MILLIS = 5_000;
/** Without a limit from the user, a learner may make no progress for this long. */
const STALL_MILLIS = 10 * 60_000;
export const WAIT_DEFAULT = `default: until it has made no progress for ${describeDuration(STALL_MILLIS)}`;

/** The state of a learner, as the leader sees it. */
interface Standing {
  readonly kind: 'behind' | 'silent' | 'other';
  readonly words: string;
}

/**
 * Makes the change as soon as the leader accepts it. When it gives up, rejects with a
 * CommandFailure or with the leader's refusal; when interrupted, with the reason of the signal.
 */
export async function onceCaughtUp(
  { cluster, learner, terminal, waitMillis }: CatchUpOptions,
  change: (options: CallOptions) => Promise<void>,
): Promise<void> {
  const { clock, stderr, interrupted: signal } = terminal;
  const startedAt = clock.monotonicMillis();
  const limits: Readonly<Record<Standing['kind'], number>> = {
    behind: Infinity,
    silent: SILENT_MILLIS,
    other: OTHER_MILLIS,
  };
  const isOver = waitLimit(clock, waitMillis);
  let standing: Standing | null = null;
  let since = startedAt;
  let line: StatusLine | null = null;
  try {
    for (;;) {
      const refusal = await membershipRefusalOf(change({ signal }));
      if (refusal === null) return;
      const members = await cluster.members({ signal });
      const now = standingOf(members, learner);
      if (now.kind !== standing?.kind) since = clock.monotonicMillis();
      standing = now;
      line ??= new StatusLine({ clock, stream: stderr }, () => {
        const seconds = (clock.monotonicMillis() - startedAt) / 1000;
        return `${nameOf(learner)} ${standing?.words ?? ''}  ${seconds.toFixed(0)} s`;
      });
      const waited = clock.monotonicMillis() - startedAt;
      const over = isOver(members.find(({ id }) => id === learner.id));
      if (over || clock.monotonicMillis() - since >= limits[now.kind]) {
        if (now.kind === 'other') throw refusal;
        const reason = `gave up after ${describeDuration(Math.round(waited / 1000) * 1000)}: ${nameOf(learner)} ${now.words}`;
        throw new CommandFailure(reason, EXIT.conflict, { cause: refusal });
      }
      await delay(clock, PAUSE_MILLIS, signal);
    }
  } finally {
    line?.finish();
  }
}

/**
 * Starts a wait. The returned function takes each status of the learner, and says whether to give
 * up. `waitMillis` limits the whole wait. Without it, only the time without progress is limited.
 */
export function waitLimit(clock: Clock, waitMillis: number | undefined): (learner?: ClusterMember) => boolean {
  let since = clock.monotonicMillis();
  let furthest = { entries: 0, events: 0 };
  return (learner) => {
    const entries = Math.max(furthest.entries, learner?.matchIndex ?? 0);
    const events = Math.max(furthest.events, learner?.snapshot?.received ?? 0);
    const hasAdvanced = entries > furthest.entries || events > furthest.events;
    if (hasAdvanced && waitMillis === undefined) since = clock.monotonicMillis();
    furthest = { entries, events };
    return clock.monotonicMillis() - since + PAUSE_MILLIS > (waitMillis ?? STALL_MILLIS);
  };
}

/** Formats a member for people: its name, and its id, which is unique. */
export function nameOf({ name, id }: Pick<ClusterMember, 'id' | 'name'>): string {
  return `${name} (${id})`;
}

async function membershipRefusalOf(change: Promise<void>): Promise<GraveyarError | null> {
  try {
    await change;
    return null;
  } catch (error) {
    if (error instanceof GraveyarError && error.code === 'MEMBERSHIP_REFUSED') return error;
    throw error;
  }
}

/** Says how far the learner with this id is. */
export function standingOf(members: readonly ClusterMember[], { id }: Pick<ClusterMember, 'id'>): Standing {
  const learner = members.find((member) => member.id === id);
  const end = members.find(({ role }) => role === 'leader')?.matchIndex ?? null;
  if (learner?.role !== 'learner' || end === null) return { kind: 'other', words: 'cannot be promoted yet' };
  if (learner.active === false) return { kind: 'silent', words: 'does not respond to the leader' };
  const behind = Math.max(0, end - (learner.matchIndex ?? 0));
  const entries = `${counted(behind, 'entry', 'entries')} behind`;
  const { snapshot = null, stuck = null } = learner;
  const fault = stuck === null ? '' : `; ${describeStuck(stuck)}`;
  if (learner.snapshotting === true) {
    const progress =
      snapshot === null ? entries : describeShare(snapshot.received, snapshot.total, snapshot.secondsLeft);
    return { kind: 'behind', words: `is receiving a snapshot, ${progress}${fault}` };
  }
  return { kind: learner.caughtUp === true ? 'other' : 'behind', words: `is ${entries}${fault}` };
}
