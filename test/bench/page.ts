/**
 * Measures the web page in Chromium, against one server. Prints one JSON object for each part:
 *
 * - the bytes of the first load;
 * - appends per second while the overview or the live tail is open, compared with no page. The
 *   rounds alternate, and the browser shares the machine with the server and its client;
 * - the page's memory and its longest task, while it tails a steady rate of events;
 * - with `--streams`, the time that a search takes among that many streams.
 *
 * Usage: `npm run bench -- page --rounds 12 --seconds 2 --minutes 10 --rate 5000 --streams 1000000`
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { launchBrowser } from '../support/page/browser.ts';
import { startSite } from '../support/page/site.ts';
import { forMillis, inTurns, median, medianRatio, repeat, upTo } from './measure.ts';

const IN_FLIGHT = 64;
const BATCH = 100;
const MEMORY_SAMPLES = 10;
const EVENT = { type: 'measured', tags: ['sensor:7'], data: { text: 'x'.repeat(245) } };
const WATCH_TASKS = `window.longest = 0; void new PerformanceObserver((list) => {
  for (const { duration } of list.getEntries()) longest = Math.max(longest, duration);
}).observe({ type: 'longtask' })`;

const option = (fallback: string) => ({ type: 'string', default: fallback }) as const;
const { values } = parseArgs({
  options: {
    rounds: option('12'),
    seconds: option('2'),
    minutes: option('1'),
    rate: option('5000'),
    streams: option('0'),
  },
});
const report = (part: string, figures: object): void => console.log(JSON.stringify({ part, ...figures }));

await using browser = await launchBrowser();
const page = await browser.newPage();
const site = await startSite(1, false);
const { client } = site;
const url = site.urlOf(await site.cluster.leader());
try {
  await client.append('first', [EVENT]);
  await measureFirstLoad();
  await measureAppends(Number(values.rounds), Number(values.seconds));
  await measureTail(Number(values.minutes), Number(values.rate));
  if (Number(values.streams) > 0) await measureSearch(Number(values.streams));
} finally {
  await site.stop();
}

/** Null closes the page. */
async function open(view: string | null): Promise<void> {
  await page.goto(view === null ? 'about:blank' : `${url}#/${view}`);
  if (view !== null) await page.getByRole('table').waitFor();
}

async function measureFirstLoad(): Promise<void> {
  await open('overview');
  await page.getByRole('figure').first().waitFor();
  const bytes = await page.evaluate(
    'performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0)',
  );
  report('first load', { bytes });
}

async function measureAppends(rounds: number, seconds: number): Promise<void> {
  const views = [null, 'overview', 'events'];
  await appendFor(2 * seconds);
  const ratesOf = await inTurns(views, { rounds }, async (view) => {
    await open(view);
    // Loading the page is not part of having it open.
    await appendFor(seconds / 4);
    return appendFor(seconds);
  });
  for (const view of views) {
    const rates = ratesOf(view);
    report('appends', { view, perSecond: Math.round(median(rates)), ratio: medianRatio(rates, ratesOf(null)) });
  }
}

/** Returns the appends per second. */
async function appendFor(seconds: number): Promise<number> {
  return (await repeat(IN_FLIGHT, forMillis(seconds * 1000), (n) => client.append(`s-${n % 1000}`, [EVENT]))).perSecond;
}

async function measureTail(minutes: number, rate: number): Promise<void> {
  await open('events');
  await page.evaluate(WATCH_TASKS);
  const devTools = await page.context().newCDPSession(page);
  const [heapKiB, nodes]: [number[], number[]] = [[], []];
  const batch = Array.from({ length: BATCH }, () => EVENT);
  const started = performance.now();
  let events = 0;
  for (let sample = 1; sample <= MEMORY_SAMPLES; sample++) {
    while (performance.now() < started + (minutes * 60_000 * sample) / MEMORY_SAMPLES) {
      await client.append('tailed', batch);
      events += BATCH;
      const ahead = started + (events / rate) * 1000 - performance.now();
      if (ahead > 0) await sleep(ahead);
    }
    await devTools.send('HeapProfiler.collectGarbage');
    heapKiB.push(Math.round((await devTools.send('Runtime.getHeapUsage')).usedSize / 1024));
    nodes.push((await devTools.send('Memory.getDOMCounters')).nodes);
  }
  const eventsPerSecond = Math.round(events / ((performance.now() - started) / 1000));
  // Browsers report only tasks of 50 ms or more.
  report('tail', { minutes, eventsPerSecond, heapKiB, nodes, longestTaskMillis: await page.evaluate('longest') });
}

async function measureSearch(streams: number): Promise<void> {
  await open(null);
  await repeat(1000, upTo(streams), (n) => client.append(`many-${n}`, [{ type: 'created' }]));
  await open('streams');
  const millis: number[] = [];
  for (let tenth = 1; tenth <= 10; tenth++) {
    const name = `many-${Math.ceil((streams * tenth) / 10) - 1}`;
    const started = performance.now();
    await page.getByLabel('Stream begins with').fill(name);
    await page.getByRole('link', { name, exact: true }).waitFor();
    millis.push(Math.round(performance.now() - started));
  }
  report('search', { streams, medianMillis: median(millis), longestMillis: Math.max(...millis) });
}
