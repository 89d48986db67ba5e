/**
 * Runs an erasure by selection, or its dry run, page by page. It goes on in a hidden tab, and
 * stops when its component leaves the screen.
 */
import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ErasureSum } from '../../../domain/removal/erasure-sum.ts';
import type { ErasurePage } from '../../../domain/removal/erasure-sum.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { send } from '../core/api.ts';
import { Text } from '../parts/text.tsx';

/** Pages may repeat a stream, so counting streams means keeping their ids. */
export const STREAMS_MAX = 100_000;
const INCOMPLETE = 'The erasure may be incomplete, so repeat it';

/** The answer for one page. */
interface Page extends ErasurePage {
  readonly nextPageToken: string;
  readonly erasureToken?: string;
  readonly position?: number;
  readonly earlierPosition?: number;
  readonly progress?: ErasurePage['progress'] & { examined: number; remaining: number; advice?: string };
}

/** The sum of all pages. */
export interface Matches extends Page {
  readonly isUnscanned: boolean;
}

interface Runner {
  /** Rejects if a page fails, or if it is stopped. `onPage` gets the events of each page. */
  readonly run: (request: object, onPage?: (events: number) => void) => Promise<Matches>;
  /** The progress with the button that stops it, or null while nothing runs. */
  readonly progress: VNode | null;
}

/** Returns a runner for one request at a time. */
export function useErasure(dryRun: boolean): Runner {
  const [sum, setSum] = useState<Pick<Matches, 'events' | 'progress'> | null>(null);
  const running = useRef<AbortController | null>(null);
  const stop = (): void => running.current?.abort(new Error('you have stopped it'));
  useLayoutEffect(() => stop, []);
  const run: Runner['run'] = async (request, onPage) => {
    running.current = new AbortController();
    const { signal } = running.current;
    if (!dryRun) addEventListener('beforeunload', (event) => event.preventDefault(), { signal });
    setSum({ events: 0 });
    try {
      return await sumPages({ ...request, dryRun }, signal, (page, events) => {
        onPage?.(page.events);
        setSum({ ...page, events });
      });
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

async function sumPages(
  request: { readonly dryRun: boolean },
  signal: AbortSignal,
  show: (page: Page, events: number) => void,
): Promise<Matches> {
  const sum = new ErasureSum(STREAMS_MAX);
  const onDoubt = request.dryRun ? undefined : sum.onDoubt;
  let page: Page | undefined;
  do {
    page = await send<Page>(
      'POST',
      'erasures',
      {},
      { ...request, ...(page && { pageToken: page.nextPageToken }) },
      onDoubt,
    );
    show(page, sum.add(page).events);
    signal.throwIfAborted();
  } while (page.nextPageToken !== '');
  const { events, streamIds, hasHiddenStreams, mayHaveErasedMore, isUnscanned, types, warnings, near } = sum;
  return { ...page, events, streamIds, hasHiddenStreams, mayHaveErasedMore, isUnscanned, types, warnings, near };
}
