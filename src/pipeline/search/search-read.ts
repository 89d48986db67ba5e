/**
 * Reads with a search: scans with the best index, filters the batches, and reports the progress.
 *
 * Invariants: a read that resumes at a reported position misses and repeats no event. If an index
 * or a time decides where the scan goes, a reader with limited rights is told only the positions of
 * events that it may read.
 */
import { indexedFilter } from '../../domain/query/search.ts';
import type { Search } from '../../domain/query/search.ts';
import type { Clock } from '../../lib/clock.ts';
import type { AllRead, EventBatch } from '../event-pipeline.ts';
import type { ConsistencyParts } from '../read/consistency.ts';
import { planAllRead } from '../read/read-plan.ts';
import type { ScanPlan, ScanStep } from '../read/scan.ts';
import { seesAll, spanOf } from './search-span.ts';
import type { Span } from './search-span.ts';
import type { RunningSearch, Searches } from './searches.ts';

/** While nothing matches, progress is reported this often. */
const PROGRESS_MILLIS = 100;
const NO_EVENTS: EventBatch = { wire: new Uint8Array(0), count: 0, lastRevision: -1, lastPosition: -1 };

type Steps = AsyncGenerator<ScanStep, void, undefined>;

/** What a search works with. */
export interface SearchParts extends ConsistencyParts {
  readonly searches: Searches;
  /** Runs a plan. Throws the signal's reason when it is aborted. */
  readonly scan: (plan: ScanPlan, signal: AbortSignal) => Steps;
}

interface SearchPlan {
  readonly scan: ScanPlan;
  readonly limit: number;
  /** The positions that are scanned, and those that the progress counts. */
  readonly span: Span;
  readonly counted: Span;
  /** Whether the place of the scan would reveal something about hidden events. */
  readonly hidesPlace: boolean;
}

/** Yields at least one batch, each with `progress`. Rejects like {@link planAllRead}. */
export async function* searchRead(
  parts: SearchParts,
  read: AllRead,
  search: Search,
  signal: AbortSignal,
): AsyncGenerator<EventBatch, void, undefined> {
  const running = parts.searches.begin(search, signal);
  let steps: Steps | undefined;
  try {
    const plan = await planSearch(parts, read, search, signal);
    if (plan === null) {
      yield finished(0);
      return;
    }
    steps = parts.scan(plan.scan, signal);
    yield* matches(plan, steps, running, parts.clock);
  } finally {
    running.end();
    await steps?.return();
  }
}

/** Resolves to null when there is nothing to read. */
async function planSearch(
  parts: SearchParts,
  read: AllRead,
  search: Search,
  signal: AbortSignal,
): Promise<SearchPlan | null> {
  const plan = await planAllRead(parts, read, indexedFilter(search), signal);
  if (plan === null) return null;
  const whole = { first: 0, end: parts.store.appliedEnd };
  const byTime = await spanOf(parts.store, search, read);
  const span = { first: byTime?.first ?? 0, end: Math.min(byTime?.end ?? Infinity, whole.end) };
  const from = read.direction === 'forwards' ? Math.max(plan.from, span.first) : Math.min(plan.from, span.end - 1);
  if (from < span.first || from >= span.end) return null;
  const isNarrowed = plan.isIndexed || byTime !== null || read.from?.kind === 'time';
  const hidesPlace = isNarrowed && !(await seesAll(read.visibility));
  const scan = { ...plan, from, untilPosition: span.end, limit: null };
  return { scan, limit: read.limit ?? Infinity, span, counted: hidesPlace ? whole : span, hidesPlace };
}

async function* matches(
  { scan, limit, span, counted, hidesPlace }: SearchPlan,
  steps: Steps,
  running: RunningSearch,
  clock: Clock,
): AsyncGenerator<EventBatch, void, undefined> {
  const sign = scan.direction === 'forwards' ? 1 : -1;
  const after = (position: number, { first, end }: Span): number =>
    Math.max(0, sign > 0 ? end - 1 - position : position - first);
  let reported = scan.from - sign;
  let reportedAt = -Infinity;
  let total = hidesPlace ? undefined : after(reported, counted);
  let left = limit;
  const take = async (): Promise<(ScanStep & { readonly found: EventBatch | null }) | null> => {
    const next = await steps.next();
    if (next.done === true) return null;
    const { batch, looked } = next.value;
    return { batch, looked, found: batch === null ? null : await running.filter.matching(batch, left) };
  };
  for (let step = await running.paced(take); step !== null; step = await running.paced(take)) {
    const { batch, looked, found } = step;
    left -= found?.count ?? 0;
    const reached = hidesPlace ? (batch?.lastPosition ?? reported) : looked;
    const last = found !== null && left === 0 ? found.lastPosition : reached;
    // A backwards scan overshoots its span only if the span has events, be they hidden ones.
    const isNews = last !== reported && last >= span.first;
    if (found !== null || (isNews && clock.monotonicMillis() - reportedAt >= PROGRESS_MILLIS)) {
      const remaining = after(last, counted);
      total ??= remaining + (found?.count ?? 0);
      const nextPosition = remaining === 0 ? undefined : last + sign;
      yield { ...(found ?? NO_EVENTS), progress: { nextPosition, examined: total - remaining, remaining } };
      if (left === 0 || remaining === 0) return;
      reported = last;
      reportedAt = clock.monotonicMillis();
    }
    if (after(looked, span) === 0) break;
  }
  yield finished(total ?? 0);
}

function finished(examined: number): EventBatch {
  return { ...NO_EVENTS, progress: { nextPosition: undefined, examined, remaining: 0 } };
}
