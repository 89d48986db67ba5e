/**
 * A page of events with its controls. Without `to` or `since` in the URL, it is the live tail;
 * pausing puts the newest place there.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Command } from '../core/command.ts';
import { parseCount, parseTime } from '../core/format.ts';
import { go, here } from '../core/route.ts';
import type { StoredEvent } from '../core/shapes.ts';
import { valuesOf } from '../parts/form.tsx';
import { Await, Empty, Notice } from '../parts/states.tsx';
import { Choice, Pager, PagerBelow } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { Badge, Text } from '../parts/text.tsx';
import { EventTable } from './event-table.tsx';
import { useEventWindow } from './event-window.ts';
import type { Shown } from './event-window.ts';
import { PAGE_EVENTS, placeAt, placeOf, placeOfNumber } from './read-events.ts';
import type { Source } from './read-events.ts';
import { SearchProgress } from './search-progress.tsx';

interface EventListProps {
  source: Source;
  params: URLSearchParams;
  columns: readonly Column<StoredEvent>[];
  /** What to show above the controls, given what the list has found so far. */
  summary?: (shown: Shown | undefined) => ComponentChildren;
  /** What to show while the source has no events. */
  children: ComponentChildren;
}

const at = (place: { to?: number; since?: number }): string => here({ to: null, since: null, ...place });

/** Shows a page of events with its controls. */
export function EventList({ source, params, columns, summary, children }: EventListProps): VNode {
  const to = params.get('to') ?? '';
  const since = params.get('since') ?? '';
  const isLive = to === '' && since === '';
  const isAscending = params.get('order') === 'oldest';
  const loaded = useEventWindow({ source, size: PAGE_EVENTS, to, since });
  const { events = [], hasMore = false, skips = false, isHeld = false } = loaded.value ?? {};
  const [newest, oldest] = [events[0], events.at(-1)].map((event) => event && placeOf(source, event));
  const [hasOlder, hasNewer] = since === '' ? [hasMore, !isLive] : [since !== '0', hasMore];
  const pages = pageLinks(hasNewer, hasOlder, newest, oldest);
  const state = isLive ? liveState(loaded.error, isHeld) : 'Paused';
  return (
    <>
      {summary?.(loaded.isStale ? undefined : loaded.value)}
      <div class="toolbar">
        <button disabled={isLive && newest === undefined} onClick={() => go(at(isLive ? { to: newest ?? 0 } : {}))}>
          {isLive ? 'Pause' : 'Go live'}
        </button>
        <span class="list-state">
          <Badge tone={state === 'Live' ? 'good' : 'plain'}>{state}</Badge>
          {skips && state === 'Live' && <span class="note"> Events arrive too fast to show them all</span>}
        </span>
        <Jump key={JSON.stringify(source)} source={source} edge={isAscending ? 'since' : 'to'} />
        <Choice of={orderLinks(since, isLive)} chosen={isAscending ? 1 : 0} />
        <Pager to={pages} />
      </div>
      <SearchProgress of={loaded} />
      <Await on={loaded}>
        {({ progress }) => {
          if (events.length > 0)
            return <EventTable label="Events" rows={isAscending ? events.toReversed() : events} columns={columns} />;
          if (progress !== null) return null;
          if (isLive || since === '0') return children;
          return since === '' ? (
            <Empty title="There are no events this early">
              <a href={at({ since: 0 })}>Show the oldest ones</a>
            </Empty>
          ) : (
            <Empty title="There are no newer events">
              <a href={at({})}>Show the newest ones</a>
            </Empty>
          );
        }}
      </Await>
      <PagerBelow rows={events.length} to={pages} />
    </>
  );
}

function pageLinks(
  hasNewer: boolean,
  hasOlder: boolean,
  newest?: number,
  oldest?: number,
): Record<string, string | false> {
  return {
    Newer: hasNewer && newest !== undefined && at({ since: newest + 1 }),
    Older: hasOlder && oldest !== undefined && at({ to: oldest - 1 }),
    Oldest: hasOlder && at({ since: 0 }),
  };
}

/** At one end of the list, the other order begins at the other end. Elsewhere the page stays. */
function orderLinks(since: string, isLive: boolean): Record<string, string> {
  return {
    'Newest first': here({ order: null, since: since !== '0' && since }),
    'Oldest first': here({ order: 'oldest', since: isLive ? 0 : since }),
  };
}

function liveState(error: unknown, isHeld: boolean): string {
  if (error) return 'Interrupted';
  return isHeld ? 'Holding still' : 'Live';
}

/** Returns the flags with which a command selects the events of the source. */
export function filterFlags(source: Source): NonNullable<Command['flags']> {
  const { stream, streamPrefix, type, tag, text, where, whereMetadata, since, before, includeSystem: system } = source;
  return {
    stream,
    'stream-prefix': streamPrefix,
    type,
    tag,
    where,
    'where-metadata': whereMetadata,
    text,
    since,
    before,
    system,
  };
}

/** Returns the command that shows the same events. */
export function listCommand(source: Source, params: URLSearchParams): Command {
  const { streamId: name, text = [], where = [], whereMetadata = [] } = source;
  const filter = filterFlags(source);
  const isSearch = text.length + where.length + whereMetadata.length > 0 || [source.since, source.before].some(Boolean);
  const to = params.get('to');
  const since = params.get('since');
  if (to === null && since === null && !isSearch) return { verb: 'tail', name, flags: filter };
  const range = { from: since ?? to, backwards: since === null, limit: PAGE_EVENTS };
  return { verb: 'read', name, flags: { all: name === undefined, ...filter, ...range } };
}

/** The event that is found becomes the first row, which is the `edge` of the page. */
function Jump({ source, edge }: { source: Source; edge: 'to' | 'since' }): VNode {
  const running = useRef<AbortController | null>(null);
  useEffect(() => () => running.current?.abort(), []);
  const [state, setState] = useState<Error | 'busy' | null>(null);
  const label = `Jump to ${(source.streamId ?? source.stream) === undefined ? 'position' : 'revision'} or time`;
  const jump = async (text: string, signal: AbortSignal): Promise<void> => {
    if (/^[\d,]*$/.test(text)) {
      go(at({ [edge]: await placeOfNumber(source, parseCount(text, 'the number') ?? 0, signal) }));
      return;
    }
    const place = await placeAt(source, parseTime(text), signal);
    if (place === undefined) throw new Error(`no event of this list was appended at or after ${text}`);
    go(at({ [edge]: place }));
  };
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    running.current?.abort();
    running.current = new AbortController();
    const { signal } = running.current;
    setState('busy');
    jump(valuesOf(new FormData(event.target as HTMLFormElement))('place').trim(), signal).then(
      () => setState(null),
      (error: unknown) => signal.aborted || setState(error as Error),
    );
  };
  return (
    <form class="jump" aria-busy={state === 'busy'} onSubmit={onSubmit}>
      <input
        name="place"
        aria-label={label}
        placeholder={label}
        autocomplete="off"
        required
        onInput={() => setState(null)}
      />
      {state instanceof Error && <Notice tone="bad" title={<Text of={state.message} />} />}
    </form>
  );
}
