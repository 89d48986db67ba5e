/**
 * The member's last hour. Each chart has its newest value, or that under the pointer, as text.
 */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { GiB } from '../../../lib/sizes.ts';
import { get } from '../core/api.ts';
import { localTime, measured } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { useLoad } from '../core/use-load.ts';
import { Await } from '../parts/states.tsx';
import { Text } from '../parts/text.tsx';
import { loneValues } from './lone-values.ts';

const POLL_MILLIS = 5_000;
const HEIGHT = 116;
/** A member that has just started shows at least this period. */
const SECONDS_MIN = 120;
/** These colours suit the light and the dark scheme. */
const COLOURS = { line: '#14a394', fill: '#14a39422', text: '#7b8794', grid: '#7b879426' };

/** The column of the history, the title, and what to divide the values by. */
const CHARTS = [
  ['eventsPerSecond', 'Events appended per second', 1],
  ['appendMillisP99', 'Append latency (p99), ms', 1],
  ['callsPerSecond', 'Calls per second', 1],
  ['errorsPerSecond', 'Errors per second', 1],
  ['lagEntries', 'Replication lag, entries', 1],
  ['diskFreeBytes', 'Disk free, GiB', GiB],
] as const;

type History = Record<(typeof CHARTS)[number][0], (number | null)[]> & { time: number[] };

/** Shows the charts of this member's last hour. */
export function Charts({ member }: { member: string }): VNode {
  const loaded = useLoad((signal) => get<History>('history', {}, signal), null, POLL_MILLIS);
  // Servers over a database have no disk.
  const hasDisk = useSession().storage !== 'cql';
  return (
    <>
      <h2>
        The last hour{' '}
        <span class="note">
          as <Text of={member} /> saw it
        </span>
      </h2>
      <Await on={{ ...loaded, ...(loaded.value && { error: undefined }) }}>
        {(history) => (
          <div class="charts">
            {CHARTS.filter(([name]) => hasDisk || name !== 'diskFreeBytes').map(([name, title, unit]) => (
              <Chart
                title={title}
                blank={name === 'appendMillisP99' ? 'Measured on the leader, while it appends' : 'No values yet'}
                time={history.time}
                values={history[name].map((value) => value && value / unit)}
              />
            ))}
          </div>
        )}
      </Await>
    </>
  );
}

interface ChartProps {
  title: string;
  /** Shown while there are no values. */
  blank: string;
  /** Seconds since 1970. */
  time: number[];
  values: (number | null)[];
}

/** Shows one series over time. */
export function Chart({ title, blank, time, values }: ChartProps): VNode {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  useEffect(() => {
    const { current: element } = box;
    if (element === null) return undefined;
    const created = new uPlot(optionsOf(setPointed), [[], []], element);
    const observer = new ResizeObserver(() => created.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    plot.current = created;
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, []);
  useEffect(() => plot.current?.setData([time, values]), [time]);
  const [value = null, at] = [values.at(pointed ?? -1), pointed === null ? undefined : time[pointed]];
  const known = values.filter((one) => one !== null);
  return (
    <figure class="card">
      <figcaption>
        <span class="note">{at === undefined ? title : `at ${localTime(at * 1000).slice(11)}`}</span>
        <strong>{value === null ? '–' : measured(value)}</strong>
      </figcaption>
      <div
        ref={box}
        class={known.length === 0 ? 'plot blank' : 'plot'}
        role="img"
        data-blank={blank}
        aria-label={`${title}: at most ${measured(Math.max(0, ...known))}`}
      />
    </figure>
  );
}

function optionsOf(point: (index: number | null) => void): uPlot.Options {
  const axis = { stroke: COLOURS.text, font: '11px Inter, system-ui, sans-serif', ticks: { show: false } };
  const points: uPlot.Series.Points = {
    show: false,
    size: 5,
    fill: COLOURS.line,
    filter: ({ data: [, values = []] }) => loneValues(values),
  };
  const minutes = [60, 120, 300, 600, 900, 1800];
  return {
    width: 0,
    height: HEIGHT,
    padding: [8, 14, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    hooks: { setCursor: [({ cursor }) => point(cursor.idx ?? null)] },
    scales: {
      x: {
        range: ({ data: [times] }, first) => [
          Math.min(first, (times[times.length - 1] ?? 0) - SECONDS_MIN),
          times[times.length - 1] ?? 0,
        ],
      },
      y: { range: (_, __, highest) => [0, highest > 0 ? highest * 1.1 : 1] },
    },
    series: [{}, { stroke: COLOURS.line, fill: COLOURS.fill, width: 1.5, points }],
    axes: [
      {
        ...axis,
        size: 22,
        space: 60,
        incrs: minutes,
        grid: { show: false },
        values: (_, times) => times.map((one) => localTime(one * 1000).slice(11, 16)),
      },
      {
        ...axis,
        size: 54,
        space: 28,
        grid: { stroke: COLOURS.grid, width: 1 },
        values: (_, steps) => steps.map(measured),
      },
    ],
  };
}
