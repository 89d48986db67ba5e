/**
 * A page of events with its controls. Without `to` or `since` in the URL, it is the live tail;
 * pausing puts the newest place there.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Command } from '../core/command.ts';
import { parseCount } from '../core/format.ts';
import { go, here } from '../core/route.ts';
import type { StoredEvent } from '../core/shapes.ts';
import { useFeed } from '../core/use-load.ts';
import { valuesOf } from '../parts/form.tsx';
import { Await, Empty, Notice } from '../parts/states.tsx';
import { Pager, Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { Badge, Text } from '../parts/text.tsx';
import { follow, hasQuery, PAGE_EVENTS, placeAt, placeOf, readSince, readUpTo } from './read-events.ts';
import type { Shown, Source } from './read-events.ts';

interface EventListProps {
  source: Source;
  params: URLSearchParams;
  columns: readonly Column<StoredEvent>[];
  /** Events below this place have been removed, perhaps since they were shown. */
  firstKept?: number | undefined;
  /** What to show while the source has no events. */
  children: ComponentChildren;
}

const at = (place: { to?: number; since?: number }): string => here({ to: null, since: null, ...place });

/** Shows a page of events with its controls. */
export function EventList({ source, params, columns, firstKept = 0, children }: EventListProps): VNode {
  const to = params.get('to') ?? '';
  const since = params.get('since') ?? '';
  const isLive = to === '' && since === '';
  const loaded = useFeed<Shown>(
    async (signal, show) => {
      const first = parseCount(since, 'since');
      if (isLive) await follow(source, signal, show);
      else
        show(
          await (first === undefined
            ? readUpTo(source, parseCount(to, 'to'), signal)
            : readSince(source, first, signal)),
        );
    },
    [source, to, since],
  );
  const { events: all = [], hasOlder = false, skips = false } = loaded.value ?? {};
  const events = all.filter((event) => placeOf(source, event) >= firstKept);
  const [newest, oldest] = [events[0], events.at(-1)].map((event) => event && placeOf(source, event));
  const pages = {
    Newer: !isLive && newest !== undefined && at({ since: newest + 1 }),
    Older: hasOlder && oldest !== undefined && at({ to: oldest - 1 }),
    Oldest: hasOlder && at({ since: 0 }),
  };
  const state = !isLive ? 'Paused' : loaded.error ? 'Interrupted' : 'Live';
  return (
    <>
      <div class="toolbar">
        <button disabled={isLive && newest === undefined} onClick={() => go(at(isLive ? { to: newest ?? 0 } : {}))}>
          {isLive ? 'Pause' : 'Go live'}
        </button>
        <Badge tone={state === 'Live' ? 'good' : 'plain'}>{state}</Badge>
        {skips && <span class="note">Too fast to show all: pause to page through them</span>}
        <Jump source={source} />
        <Pager to={pages} />
      </div>
      <Await on={loaded}>
        {() => {
          if (events.length > 0)
            return <Table label="Events" rows={events} keyOf={({ position }) => position} columns={columns} />;
          if (to === '') return children;
          return (
            <Empty title="There are no events this early">
              <a href={at({ since: 0 })}>Show the oldest ones</a>
            </Empty>
          );
        }}
      </Await>
    </>
  );
}

/** Returns the command that shows the same events. */
export function listCommand(source: Source, params: URLSearchParams): Command {
  const { streamId: name, streamPrefix, type, tag, includeSystem: system } = source;
  const filter = { 'stream-prefix': !hasQuery(source) && streamPrefix, type, tag, system };
  const to = params.get('to');
  const since = params.get('since');
  if (to === null && since === null) return { verb: 'tail', name, flags: filter };
  const range = { from: since ?? to, backwards: since === null, limit: PAGE_EVENTS };
  return { verb: 'read', name, flags: { all: name === undefined, ...filter, ...range } };
}

function Jump({ source }: { source: Source }): VNode {
  const [problem, setProblem] = useState<Error | null>(null);
  const label = `Jump to ${source.streamId === undefined ? 'position' : 'revision'} or time`;
  const jump = async (text: string): Promise<void> => {
    if (/^[\d,]*$/.test(text)) {
      go(at({ to: parseCount(text, 'the number') ?? 0 }));
      return;
    }
    // Without a time of day, a date would begin at midnight UTC.
    const millis = /^\d{4}-\d\d-\d\d/.test(text)
      ? Date.parse(text.length === 10 ? `${text}T00:00` : text.replace(' ', 'T'))
      : NaN;
    if (Number.isNaN(millis)) throw new Error('type a number, or a time like 2026-12-01 10:00');
    const place = await placeAt(source, new Date(millis).toISOString());
    if (place === undefined) throw new Error(`no event was appended at or after ${text}`);
    go(at({ to: place }));
  };
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    setProblem(null);
    jump(valuesOf(new FormData(event.target as HTMLFormElement))('place').trim()).catch(setProblem);
  };
  return (
    <form class="jump" onSubmit={onSubmit}>
      <input
        name="place"
        aria-label={label}
        placeholder={label}
        autocomplete="off"
        required
        onInput={() => setProblem(null)}
      />
      {problem && <Notice tone="bad" title={<Text of={problem.message} />} />}
    </form>
  );
}
