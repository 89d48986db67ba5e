/**
 * A pass over all results of a search, which the user starts and may cancel. It goes on in a hidden
 * tab, and no refresh repeats it.
 *
 * Invariant: all its pages come from one store, and each is taken once, also after an election.
 */
import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { addFindings } from '../../../domain/query/search-findings.ts';
import type { SearchFindings } from '../../../domain/query/search-findings.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { isTransient, RETRY_MILLIS } from '../core/api.ts';
import type { QueryParameters } from '../core/api.ts';
import type { EventPage } from '../core/shapes.ts';
import { onlyIn, searchMillisAfter, searchPage } from '../events/read-events.ts';
import type { Source } from '../events/read-events.ts';
import { Notice } from '../parts/states.tsx';
import { Text, Time } from '../parts/text.tsx';
import { nowMillis, sleep } from '../time.ts';

const ATTEMPTS_MAX = 10;

interface ScanState {
  readonly status: 'running' | 'cancelled' | 'done' | Error;
  readonly startedAt: string;
  readonly count: number;
  /** The share that was searched, from 0 to 1. */
  readonly progress: number;
  readonly findings?: SearchFindings;
}

interface Scan {
  /** The state is null until the first start. */
  readonly state: ScanState | null;
  readonly isRunning: boolean;
  /** Reads all pages of a route. `take` gets each of them, and fails the scan by throwing. */
  readonly start: (path: string, query: QueryParameters, take?: (page: EventPage) => void) => void;
  readonly cancel: () => void;
}

/** Returns a scan, which ends and is forgotten when the source selects other events. */
export function useScan(source: Source): Scan {
  const [state, setState] = useState<ScanState | null>(null);
  const running = useRef(new AbortController());
  useLayoutEffect(() => {
    setState(null);
    return () => running.current.abort();
  }, [JSON.stringify({ ...source, payloadBytesMax: 0 })]);
  const end = (status: ScanState['status']): void => {
    running.current.abort();
    setState((last) => last && { ...last, status });
  };
  const start: Scan['start'] = (path, query, take) => {
    running.current.abort();
    running.current = new AbortController();
    const { signal } = running.current;
    const run = async (): Promise<void> => {
      let now: ScanState = { status: 'running', startedAt: new Date(nowMillis()).toISOString(), count: 0, progress: 0 };
      let examined = 0;
      setState(now);
      for await (const page of pagesOf(path, source, query, signal)) {
        signal.throwIfAborted();
        take?.(page);
        examined += page.examined ?? 0;
        now = {
          ...now,
          count: now.count + (page.count ?? page.events.length),
          progress: examined / (examined + (page.remaining ?? 0) || 1),
          findings: addFindings(now.findings, page.findings),
        };
        setState(now);
      }
      end('done');
    };
    run().catch((error: unknown) => signal.aborted || end(error as Error));
  };
  return { state, isRunning: state?.status === 'running', start, cancel: () => end('cancelled') };
}

async function* pagesOf(
  path: string,
  source: Source,
  query: QueryParameters,
  signal: AbortSignal,
): AsyncGenerator<EventPage> {
  let page: EventPage = { events: [] };
  for (let [attempt, pages] = [1, 0]; ; attempt++) {
    try {
      page = await searchPage(
        path,
        source,
        { ...query, searchMillis: searchMillisAfter(pages), fromPosition: page.next, ...onlyIn(page.store) },
        signal,
      );
    } catch (error) {
      if (!isTransient(error) || attempt === ATTEMPTS_MAX) throw error;
      await sleep(RETRY_MILLIS, signal);
      continue;
    }
    yield page;
    if (page.next === undefined) return;
    [attempt, pages] = [0, pages + 1];
  }
}

/** Shows the progress or the outcome. `done` says what a complete scan has done with the events. */
export function ScanStatus({ of: { state }, done }: { of: Scan; done: 'counted' | 'saved' }): VNode | null {
  if (state === null) return null;
  const { status, count, progress, startedAt } = state;
  if (status instanceof Error) return <Notice tone="bad" title={<Text of={`Not ${done}: ${status.message}`} />} />;
  const events = counted(count, 'event');
  return (
    <div class="card scan">
      <strong role="status">
        {{ running: 'Searching', cancelled: 'Cancelled', done: `${events} ${done}` }[status]}
      </strong>
      {status === 'running' && <progress aria-label={`Events ${done}`} value={progress} />}
      <span class="note">
        {status === 'done' ? <Time of={startedAt} /> : `${Math.floor(100 * progress)} % searched, ${events} so far`}
      </span>
    </div>
  );
}
