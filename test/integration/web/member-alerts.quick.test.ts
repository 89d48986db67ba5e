// The overview knows every alert of the chart.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { MetricsRegistry } from '../../../src/runtime/telemetry/metrics/metrics-registry.ts';
import { memberAlerts } from '../../../src/web/member-alerts.ts';
import { ROOT } from '../../tooling/source-tree.ts';

/** `overview/problems.ts` derives these from the status. */
const OF_STATUS =
  /NoLeader|Member(Down|Quarantined|Stuck|Behind)|Disk(Slow|Full)|Certificate|Archive|ConsumerLag|Parked|Projection/;
const steady = (value: number, length: number): number[] => Array<number>(length).fill(value);
const errors = (percent: number, length: number) => ({
  errorsPerSecond: steady(percent, length),
  callsPerSecond: steady(100, length),
});
const shrinking = (first: number, length: number) => ({ diskFreeBytes: [first, ...steady(240, length - 1)] });

const CASES: [Record<string, number>, Record<string, number[]>, string | null][] = [
  [{}, {}, null],
  [{ damaged_reads_total: 1 }, {}, 'DamagedData'],
  [{ store_reclaim_lag_seconds: 43_200 }, {}, null],
  [{ store_reclaim_lag_seconds: 43_201 }, {}, 'ReclaimingBehind'],
  [{ clock_ahead_seconds: 1 }, { eventsPerSecond: [0] }, null],
  [{ clock_ahead_seconds: 1 }, { eventsPerSecond: [1] }, 'ClockWrong'],
  [{ store_event_time_ahead_seconds: 60 }, {}, null],
  [{ store_event_time_ahead_seconds: 61 }, {}, 'ClockWrong'],
  [{ store_clock_doubt_seconds: 1 }, {}, 'ClockWrong'],
  [{}, errors(5, 120), null],
  [{}, errors(6, 60), null],
  [{}, errors(6, 61), 'Errors'],
  [{}, shrinking(250, 720), null],
  [{}, shrinking(251, 719), null],
  [{}, shrinking(251, 720), 'DiskFillingUp'],
];

it.each(CASES)('case %#, with the gauges %j', async (gauges, columns, expected) => {
  const registry = new MetricsRegistry();
  registry.addSource('', () => Promise.resolve(new Map(Object.entries(gauges))));
  const alerts = await memberAlerts(registry, { columns: () => columns });
  expect(alerts.map(({ name }) => name)).toEqual(expected === null ? [] : [`Graveyar${expected}`]);
});

it('leaves out no alert of the chart', () => {
  const names = readFileSync(`${ROOT}/charts/graveyar-db/files/alerts.yaml`, 'utf8').match(/(?<=alert: Graveyar)\w+/g);
  const own = new Set(CASES.flatMap(([, , name]) => name ?? []));
  expect(new Set(names?.filter((name) => !OF_STATUS.test(name)))).toEqual(own);
});
