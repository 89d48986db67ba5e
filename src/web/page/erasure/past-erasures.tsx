/**
 * The erasures of the store, from the stream `$erasures`, with one row for the neighbouring records
 * of a request.
 *
 * Invariant: it shows no stream id, because an id may name the person.
 */
import type { VNode } from 'preact';
import { isParkedStream } from '../../../domain/consumer-group.ts';
import { fieldNames, readFields } from '../../../domain/removal/erased-fields.ts';
import { ERASURE_EVENT_TYPE, ERASURES_STREAM, RECLAIMED_EVENTS } from '../../../domain/removal/erasure.ts';
import { subjectOf } from '../../../domain/removal/stream-metadata.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import { get } from '../core/api.ts';
import { grouped, parseCount } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { link } from '../core/route.ts';
import { useFeed, useLoad } from '../core/use-load.ts';
import { readPage } from '../events/read-events.ts';
import { Await, Empty } from '../parts/states.tsx';
import { Pager, Table } from '../parts/table.tsx';
import { Text, Time } from '../parts/text.tsx';
import { sleep } from '../time.ts';
import { mayKeepCopies } from './erasure-progress.tsx';
import type { Erasure } from './erasure-progress.tsx';

const SOURCE = { streamId: ERASURES_STREAM, payloadBytesMax: Number.MAX_SAFE_INTEGER };
const READ = { direction: 'backwards', limit: 1000 };
const ROWS_MAX = 20;
const READS_MAX = 20;
/** Records that do not name their request belong together if they are at most this far apart. */
const GAP_MILLIS = 10_000;
const POLL_MILLIS = 3_000;

interface Row {
  readonly origin: string;
  readonly reason: string;
  readonly requester: string;
  /** The position of the newest record, and the time of the oldest. */
  readonly position: number;
  time: string;
  readonly streams: Set<string>;
  /** The names of the erased fields. It is empty if the request has erased whole events. */
  readonly fields: Set<string>;
}

/** Shows a page of requests, from the revision `to` backwards. */
export function PastErasures({ to }: { to: string }): VNode {
  const loaded = useLoad((signal) => readRows(parseCount(to, 'to'), signal), to);
  const { next } = loaded.value ?? {};
  return (
    <>
      <div>
        <h2>Past erasures</h2>
        <p class="note">
          The state covers the events that a request has erased. The store does not record how they were selected, so
          only a new dry run shows whether matching events are left. The requester is the name that the caller has
          given, and the audit trail has the signed-in user.
        </p>
      </div>
      <Await on={loaded}>
        {({ rows }) =>
          rows.length === 0 ? (
            <Empty title={next === undefined && to === '' ? 'Nothing was erased yet' : 'This page has no requests'} />
          ) : (
            <Table
              label="Past erasures"
              rows={rows}
              keyOf={({ position }) => position}
              columns={[
                ['Reason', (row) => <Text of={describeRow(row)} />, 'lead'],
                ['Time', ({ time }) => <Time of={time} />, 'time'],
                ['Requester', ({ requester }) => <Text of={requester || 'not given'} />],
                ['Streams', ({ streams }) => grouped(streams.size), 'number'],
                ['State', ({ position }) => <State position={position} />],
              ]}
            />
          )
        }
      </Await>
      <Pager to={{ Newest: to !== '' && link('forget'), Older: next !== undefined && link('forget', { to: next }) }} />
    </>
  );
}

function describeRow({ reason, fields }: Row): string {
  return fields.size === 0 ? reason : `${reason} (fields: ${[...fields].join(', ')})`;
}

async function readRows(
  from: number | undefined,
  signal: AbortSignal,
): Promise<{ rows: Row[]; next: number | undefined }> {
  const rows: Row[] = [];
  for (let [next, reads] = [from, 1]; ; reads++) {
    const page = await readPage(SOURCE, next, READ, signal);
    for (const { type, dataText = '', metadataText: origin = '', createdAt: time, position, revision } of page.events) {
      const { streamId, fields, reason, requestedBy, beganAt, projection } = {
        ...parseObject(dataText),
        ...parseObject(origin),
      };
      const id = String(streamId);
      // The store erases outdated states and parked reasons by itself.
      if (type !== ERASURE_EVENT_TYPE || typeof reason !== 'string' || projection !== undefined || isParkedStream(id))
        continue;
      const streams = id === RECLAIMED_EVENTS ? [] : [subjectOf(id) ?? id];
      const names = fieldNames(readFields(fields));
      const last = rows.at(-1);
      const isClose = (row: Row): boolean =>
        beganAt !== undefined || Date.parse(row.time) - Date.parse(time) <= GAP_MILLIS;
      const request = JSON.stringify([requestedBy, beganAt]);
      if (last?.origin === request && last.reason === reason && isClose(last)) {
        last.time = time;
        for (const one of streams) last.streams.add(one);
        for (const name of names) last.fields.add(name);
      } else if (rows.length === ROWS_MAX) return { rows, next: revision };
      else
        rows.push({
          origin: request,
          reason,
          requester: String(requestedBy),
          position,
          time,
          streams: new Set(streams),
          fields: new Set(names),
        });
    }
    next = page.next;
    if (next === undefined || reads === READS_MAX) return { rows, next };
  }
}

function State({ position }: { position: number }): VNode {
  const { lineage } = useSession();
  const { value, error } = useFeed<string>(async (signal, show) => {
    for (;;) {
      const erasure = await get<Erasure>(`erasures/${position}`, {}, signal);
      const end = mayKeepCopies(erasure) ? 'copies may remain' : 'removed from the disks';
      show(erasure.done ? end : 'in progress');
      if (erasure.done) return;
      await sleep(POLL_MILLIS, signal);
    }
  }, position);
  return <a href={link('forget', { position, lineage })}>{error ? 'unknown' : (value ?? 'asking')}</a>;
}
