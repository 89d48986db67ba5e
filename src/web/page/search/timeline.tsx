/**
 * One business process: the events with a correlation id across all streams, by time or as a tree
 * of causes.
 */
import type { VNode } from 'preact';
import { grouped } from '../core/format.ts';
import { here, link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import type { StoredEvent } from '../core/shapes.ts';
import { eventLink, EventTime, Preview, StreamLink, TIME_TITLE } from '../events/event-cells.tsx';
import { EventTable } from '../events/event-table.tsx';
import { duration, relativeTime } from '../events/event-text.ts';
import { useEventWindow } from '../events/event-window.ts';
import type { Shown, WindowOptions } from '../events/event-window.ts';
import { SearchProgress } from '../events/search-progress.tsx';
import { CopyButton } from '../parts/copy.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await, Empty } from '../parts/states.tsx';
import { Choice, Pager, PagerBelow } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { Facts, Text } from '../parts/text.tsx';
import { nowMillis } from '../time.ts';
import { belongsTo, byCause, byTime, causationId, PAYLOAD_BYTES, UUID } from './correlation.ts';
import type { TimelineStep } from './correlation.ts';

const EVENTS_MAX = 200;
/** Deeper events are not indented further, and show their depth as a number. */
const DEPTH_MAX = 8;

/** Shows the events with the correlation id that the URL names. */
export function Timeline({ params }: PageRoute): VNode {
  const id = params.get('name') ?? '';
  const loaded = useEventWindow({ ...searchFor(id), size: EVENTS_MAX, to: params.get('to') ?? '', since: '' });
  return (
    <>
      <Heading title={id || 'Timeline'} above="Correlation id">
        <CopyButton label="Copy id" text={() => id} />
      </Heading>
      <SearchProgress of={loaded} />
      <Await on={loaded}>
        {(shown) =>
          shown.events.length === 0 && shown.progress === null ? (
            <Empty title="No event that you may read has this correlation id">
              <a href={link('events', { text: id })}>Search for it as text</a>
            </Empty>
          ) : (
            <Process shown={shown} params={params} />
          )
        }
      </Await>
    </>
  );
}

/**
 * A UUID may be the id of the process's first event, which then has no correlation id itself.
 * Without the indexes, a search for text finds that event and the others in one scan.
 */
function searchFor(id: string): Pick<WindowOptions, 'source' | 'keeps' | 'uuid'> {
  return UUID.test(id)
    ? { source: { text: [id], payloadBytesMax: PAYLOAD_BYTES }, keeps: (event) => belongsTo(id, event), uuid: id }
    : { source: { correlationId: id, payloadBytesMax: PAYLOAD_BYTES } };
}

function Process({ shown, params }: { shown: Shown; params: URLSearchParams }): VNode | null {
  const events = shown.events.toReversed();
  const [first, last] = [events[0], events.at(-1)];
  if (first === undefined || last === undefined) return null;
  const streams = [...new Set(events.map(({ streamId }) => streamId))];
  const tree = byCause(events);
  const hasCauses = tree.some(({ depth }) => depth > 0);
  const isTree = hasCauses && params.has('tree');
  const pages = {
    Older: shown.hasMore && here({ to: first.position - 1 }),
    Newest: params.has('to') && here({ to: null }),
  };
  const part = pages.Older || pages.Newest ? 'on this page' : undefined;
  return (
    <>
      <Facts
        as="tiles"
        of={[
          ['Events', grouped(events.length), part && `${part}; there are more`],
          ['Streams', grouped(streams.length), part],
          ['Duration', duration(between(first.createdAt, last.createdAt)), part],
          ['Last event', relativeTime(last.createdAt, nowMillis()), pages.Newest ? part : undefined],
        ]}
      />
      <div class="toolbar">
        {hasCauses && (
          <Choice of={{ Timeline: here({ tree: null }), Tree: here({ tree: true }) }} chosen={isTree ? 1 : 0} />
        )}
        <Pager to={pages} />
      </div>
      <div class="timeline">
        <EventTable
          label="Timeline"
          rows={isTree ? tree : byTime(events)}
          columns={columnsOf(first, last, streams, isTree)}
        />
      </div>
      <PagerBelow rows={events.length} to={pages} />
    </>
  );
}

function columnsOf(
  first: StoredEvent,
  last: StoredEvent,
  streams: readonly string[],
  isTree: boolean,
): Column<TimelineStep>[] {
  const span = between(first.createdAt, last.createdAt) || 1;
  const share = (from: string, to: string): string => `${(100 * between(from, to)) / span}%`;
  // Steps of the golden angle keep the colours of any number of streams apart.
  const hueOf = ({ streamId }: TimelineStep): number => 180 + 137.5 * streams.indexOf(streamId);
  const name = (step: TimelineStep): VNode => (
    <div
      class={step.depth > 0 ? 'step caused' : 'step'}
      style={{ '--depth': Math.min(step.depth, DEPTH_MAX), '--hue': hueOf(step) }}
    >
      <p>
        <a class="type" href={eventLink(step)}>
          <Text of={step.type} />
        </a>
        {step.depth > 0 && <span class={step.depth > DEPTH_MAX ? 'note' : 'spoken'}>depth {step.depth}</span>}
        <StreamLink name={step.streamId} />
      </p>
      <Preview event={step} />
    </div>
  );
  const wait = (step: TimelineStep): VNode => {
    const { createdAt, after = createdAt } = step;
    const isOrphan = isTree && (causationId(step)?.toLowerCase() ?? step.id) !== step.id;
    const blank = isOrphan ? 'cause not shown' : '–';
    return (
      <>
        {step.after === undefined ? blank : `+${duration(between(after, createdAt))}`}
        <div class="track">
          <div style={{ left: share(first.createdAt, after), width: share(after, createdAt), '--hue': hueOf(step) }} />
        </div>
      </>
    );
  };
  return [
    ['Event', name, 'lead'],
    [isTree ? 'After its cause' : 'After the previous event', wait, 'wait'],
    [TIME_TITLE, ({ createdAt }) => <EventTime of={createdAt} />, 'when'],
  ];
}

function between(from: string, to: string): number {
  return Date.parse(to) - Date.parse(from);
}
