/**
 * Runs an erasure by selection, or its dry run, page by page. It goes on in a hidden tab, and
 * stops when its component leaves the screen.
 */
import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { addFindings, findingWarnings } from '../../../domain/query/search-findings.ts';
import type { SearchFindings } from '../../../domain/query/search-findings.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { send } from '../core/api.ts';
import { TOAST } from '../parts/dialog.tsx';
import { Text } from '../parts/text.tsx';

/** Pages may repeat a stream, so counting streams means keeping their ids. */
export const STREAMS_MAX = 100_000;
const INCOMPLETE = 'The erasure may be incomplete, so repeat it';

/** The answer for one page, or the sum of all pages so far. */
export interface Matches {
  readonly events: number;
  readonly streamIds: readonly string[];
  readonly warnings: readonly string[];
  readonly nextPageToken: string;
  readonly position?: number;
  readonly appendedMeanwhile: boolean;
  readonly progress?: { examined: number; remaining: number; advice?: string; findings?: SearchFindings };
}

interface Runner {
  /** Rejects if a page fails, or if it is stopped. */
  readonly run: (request: object) => Promise<Matches>;
  /** The progress with the button that stops it, or null while nothing runs. */
  readonly progress: VNode | null;
}

/** Returns a runner for one request at a time. */
export function useErasure(dryRun: boolean): Runner {
  const [sum, setSum] = useState<Pick<Matches, 'events' | 'progress'> | null>(null);
  const running = useRef<AbortController | null>(null);
  const stop = (): void => running.current?.abort(new Error('you have stopped it'));
  useLayoutEffect(
    () => () => {
      if (running.current !== null && !dryRun) document.dispatchEvent(new CustomEvent(TOAST, { detail: INCOMPLETE }));
      stop();
    },
    [],
  );
  const run = async (request: object): Promise<Matches> => {
    running.current = new AbortController();
    const { signal } = running.current;
    if (!dryRun) addEventListener('beforeunload', (event) => event.preventDefault(), { signal });
    setSum({ events: 0 });
    try {
      return await sumPages({ ...request, dryRun }, signal, setSum);
    } catch (cause) {
      throw new Error(`${dryRun ? 'The dry run has no result' : INCOMPLETE}: ${(cause as Error).message}`, { cause });
    } finally {
      stop();
      running.current = null;
      setSum(null);
    }
  };
  const { examined = 0, remaining = 0, advice } = sum?.progress ?? {};
  const progress = sum && (
    <div class="erasing">
      <progress aria-label="Searched" {...(examined > 0 && { value: examined / (examined + remaining) })} />
      <span role="status">
        {counted(sum.events, 'event')} {dryRun ? 'found' : 'erased'}
      </span>
      <button type="button" onClick={stop}>
        Stop
      </button>
      <p class="note">
        Stay in this view until it has finished. <Text of={advice ?? ''} />
      </p>
    </div>
  );
  return { run, progress };
}

async function sumPages(request: object, signal: AbortSignal, show: (sum: Matches) => void): Promise<Matches> {
  const streamIds = new Set<string>();
  const warnings = new Set<string>();
  let findings: SearchFindings | undefined;
  let sum: Matches | undefined;
  do {
    const page: Matches = await send('POST', 'erasures', {}, { ...request, pageToken: sum?.nextPageToken });
    signal.throwIfAborted();
    for (const streamId of page.streamIds) if (streamIds.size < STREAMS_MAX) streamIds.add(streamId);
    for (const warning of page.warnings) warnings.add(warning);
    findings = addFindings(findings, page.progress?.findings);
    sum = { ...page, events: (sum?.events ?? 0) + page.events };
    show(sum);
  } while (sum.nextPageToken !== '');
  const hints = findingWarnings(findings, sum.events === 0);
  return { ...sum, streamIds: [...streamIds], warnings: [...new Set([...hints, ...warnings])] };
}
