/**
 * The rows that append, import and remove.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { jsonEvent } from '@kurrent/kurrentdb-client';
import { calls, list, note, parcel } from './row.ts';
import type { Job, Parcel, Row } from './row.ts';
import type { Subject } from './subject.ts';

const tagged = (i: number): Parcel => ({ ...parcel(i), tags: list(30, (t) => `t${t}:${(i * 31 + t) % 20_000}`) });
const BULKY = list(10, (i) => ({
  ...parcel(i),
  data: { lines: list(150, (line) => ({ line, cents: i + line, note: note(line) })) },
}));
const PLAIN = list(100, () => ({ type: 'happened', data: Buffer.alloc(256, 'x') }));

type Append = (subject: Subject, stream: string, events: Parcel[]) => Promise<unknown>;
const APPENDS: Readonly<Record<string, Append>> = {
  SDK: ({ sdk }, stream, events) => sdk.append(stream, events),
  transaction: ({ sdk }, streamId, events) => sdk.transaction([{ streamId, events }]),
  HTTP: (subject, stream, events) => subject.http('POST', `/streams/${stream}/events`, { events }),
  KurrentDB: ({ theirs }, stream, events) =>
    theirs.appendToStream(
      stream,
      events.map(({ type, data, metadata }) => jsonEvent({ type, data, metadata })),
    ),
};

function written(name: string, unit: Row['unit'], prepare: Row['prepare']): Row {
  return { name, unit, store: 'empty', prepare };
}

function appendRows(via: string, append: Append): Row[] {
  const row = (name: string, share: number, each: number, make: (i: number) => Parcel): Row =>
    written(`${name}, ${via}`, 'event', ({ subject, events, id }) => [
      events * share,
      () => calls((events * share) / each, (i) => append(subject, `${id}-${i % 100}`, list(each, make, i * each))),
    ]);
  return [
    row('append 1', 0.1, 1, parcel),
    row('append 100', 1, 100, parcel),
    row('20 KB', 0.01, 1, (i) => BULKY[i % 10] ?? parcel(i)),
    ...(via === 'SDK' || via === 'HTTP' ? [row('30 tags', 0.4, 10, tagged)] : []),
    written(`one long append, ${via}`, 'event', (job) => [
      longCount(job),
      () => append(job.subject, `${job.id}-1`, list(longCount(job), parcel)),
    ]),
  ];
}

const longCount = ({ events }: Job): number => Math.min(events / 5, 10_000);
const line = (stream: string, i: number): string => `${JSON.stringify({ stream, ...parcel(i) })}\n`;

function conditionRow(via: 'SDK' | 'HTTP'): Row {
  return written(`condition, ${via}`, 'call', ({ subject, events, id }) => [
    events / 20,
    () =>
      calls(events / 20, (i) => {
        const tags = [`${id}:${i}`];
        const appends = list(3, (part) => ({ streamId: `${id}-${i}-${part}`, events: [{ ...parcel(i), tags }] }));
        const condition = { query: { items: [{ tags }] } };
        if (via === 'SDK') return subject.sdk.transaction(appends, { condition });
        return subject.http('POST', '/transactions', { appends, condition });
      }),
  ]);
}

/** Writes a file in which the streams take turns, and returns its path. */
function interleaved({ subject, events, streams, id }: Job, format: 'ndjson' | 'csv'): string {
  const path = join(subject.directory, `${id}.${format}`);
  const csv = (stream: string, i: number): string =>
    `${stream},${parcel(i).type},"${JSON.stringify(parcel(i).data).replaceAll('"', '""')}"\n`;
  const lines = list(events, (i) => (format === 'csv' ? csv : line)(`${id}-${i % streams}`, i));
  writeFileSync(path, (format === 'csv' ? 'stream,type,data\n' : '') + lines.join(''));
  return path;
}

function importRow(name: string, format: 'ndjson' | 'csv', flags: readonly string[] = []): Row {
  return written(`${name}, command`, 'event', async (job) => {
    const path = interleaved(job, format);
    if (flags.includes('--verify')) await job.subject.cli(['import', path]);
    return [job.events, () => job.subject.cli(['import', path, ...flags])];
  });
}

function removalRow(name: string, remove: (subject: Subject, id: string, count: number) => Promise<unknown>): Row {
  const prepare: Row['prepare'] = async ({ subject, events, streams, id }) => {
    const count = Math.ceil(streams * 0.4);
    const content = list(events / streams, (i) => ({ ...parcel(i), tags: [id] }));
    await calls(count, (i) => subject.sdk.append(`${id}-${i}`, content));
    return [count, () => remove(subject, id, count)];
  };
  return { name, unit: 'stream', store: 'empty', prepare };
}

const REASON = 'asked';

export const WRITING_ROWS: readonly Row[] = [
  ...Object.entries(APPENDS).flatMap(([via, append]) => appendRows(via, append)),
  written('append 100 without tags or JSON, SDK', 'event', ({ subject, events, id }) => [
    events * 4,
    () => calls(events / 25, (i) => subject.sdk.append(`${id}-${i % 100}`, PLAIN)),
  ]),
  written('one long append, command', 'event', (job) => {
    const input = list(longCount(job), (i) => line(`${job.id}-1`, i)).join('');
    return [longCount(job), () => job.subject.cli(['append', `${job.id}-1`], input)];
  }),
  conditionRow('SDK'),
  conditionRow('HTTP'),
  importRow('import', 'ndjson'),
  importRow('import --verify', 'ndjson', ['--verify']),
  importRow('import CSV', 'csv'),
  removalRow('delete, SDK', ({ sdk }, id, count) => calls(count, (i) => sdk.deleteStream(`${id}-${i}`))),
  removalRow('delete, HTTP', (subject, id, count) =>
    calls(count, (i) => subject.http('DELETE', `/streams/${id}-${i}`)),
  ),
  removalRow('delete, KurrentDB', ({ theirs }, id, count) => calls(count, (i) => theirs.deleteStream(`${id}-${i}`))),
  removalRow('erase each stream, SDK', async ({ sdk }, id, count) => {
    let last = 0;
    await calls(count, async (i) => (last = Math.max(await sdk.eraseStream(`${id}-${i}`, { reason: REASON }), last)));
    await sdk.untilErased(last);
  }),
  removalRow('erase by prefix, SDK', ({ sdk }, id) =>
    sdk.eraseMatching({ streamPrefix: `${id}-` }, { reason: REASON, wait: true }),
  ),
  removalRow('erase by tag, SDK', ({ sdk }, id) => sdk.eraseMatching({ tag: id }, { reason: REASON, wait: true })),
];
