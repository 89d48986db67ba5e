/**
 * The data of the comparison of loads: a shop whose streams are interleaved, so that the events of
 * a stream lie far apart. Filling takes minutes, so the filled directories are kept in the
 * temporary one.
 */
import { execFile } from 'node:child_process';
import { randomInt, randomUUID } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

export const ORDER_EVENTS = 30;
export const ACCOUNT_EVENTS = 990;
const ORDERS_PER_ACCOUNT = 80;
const TENANTS = 20;
/** The number of orders. `npm run bench -- peers --streams N` sets it before any system starts. */
export const size = { streams: 24_000 };

export interface ShopEvent {
  readonly stream: string;
  readonly revision: number;
  readonly type: string;
  readonly tags: readonly string[];
  readonly data: object;
  readonly metadata: object;
}

export const accountCount = (): number => Math.ceil(size.streams / ORDERS_PER_ACCOUNT);
/** About one event in a hundred is a refund. */
export const refundCount = (): number => ORDER_EVENTS * accountCount();
export const tagsOf = (order: number): string[] => [`tenant:${order % TENANTS}`, `customer:${order}`];

/** Warm reads choose among this share of the streams, which the default cache can hold. */
export const WARM_SHARE = 1 / 20;
/**
 * Of five orders, commands lengthen the first, the last has {@link lateEvents}, and reads have the
 * others.
 */
export const anyOrderOfCommands = (): number => 5 * randomInt(Math.floor(size.streams / 5));
export const anyOrder = (share: number): number =>
  5 * randomInt(Math.floor((share * size.streams) / 5)) + randomInt(1, 4);
const anyAccount = (share: number): string => `account-${randomInt(Math.ceil(share * accountCount()))}`;

/** Returns an event with about 250 bytes of JSON. */
export function shopEvent(stream: string, revision: number, type: string, tags: readonly string[] = []): ShopEvent {
  const lines = [1, 2].map((line) => ({ line, article: randomInt(100_000), amount: randomInt(50_000) / 100 }));
  const address = { street: `${randomInt(200)} Harbour Road`, city: 'Rotterdam' };
  const data = { receipt: randomUUID(), time: new Date().toISOString(), lines, address };
  return { stream, revision, type, tags, data, metadata: { correlationId: randomUUID() } };
}

/** Yields all events in order, in short lists. */
export function* shopEvents(): Generator<readonly ShopEvent[]> {
  const accounts = accountCount();
  let bookings = 0;
  for (let step = 0; step < ORDER_EVENTS; step++) {
    console.error(`filling: event ${step + 1} of ${ORDER_EVENTS} of each order`);
    for (let first = 0; first < size.streams; first += ORDERS_PER_ACCOUNT) {
      const list = [shopEvent(`refund-${step}-${first}`, 0, 'refunded')];
      for (let order = first; order < first + ORDERS_PER_ACCOUNT; order++) {
        list.push(shopEvent(`order-${order}`, step, `step-${step % 10}`, tagsOf(order)));
        if (order - first >= ACCOUNT_EVENTS / ORDER_EVENTS) continue;
        list.push(shopEvent(`account-${bookings % accounts}`, Math.floor(bookings / accounts), 'booked'));
        bookings += 1;
      }
      yield list;
    }
  }
}

/**
 * Returns two more events for every fifth order. They come after our store has bundled its streams.
 */
export function lateEvents(): ShopEvent[] {
  const orders = Array.from({ length: Math.floor(size.streams / 5) }, (_, n) => 5 * n + 4);
  return [0, 1].flatMap((n) => orders.map((order) => shopEvent(`order-${order}`, ORDER_EVENTS + n, 'noted')));
}

/** Chooses among the orders with {@link lateEvents}. */
export const anyGrownOrder = (): ShopRead => ({ stream: `order-${anyOrderOfCommands() + 4}`, count: ORDER_EVENTS + 2 });

/** Returns a function that chooses each order once. Neighbours share their pages, so it leaps. */
export function eachOrderOnce(): () => ShopRead {
  let chosen = 0;
  return () => {
    if (chosen === size.streams) throw new Error('all orders were loaded: raise --streams, or lower --seconds');
    return { stream: `order-${(7919 * chosen++) % size.streams}`, count: ORDER_EVENTS };
  };
}

/** What a read selects, and how many events it must find. */
export interface ShopRead {
  readonly stream?: string;
  readonly isLastOnly?: boolean;
  readonly type?: string;
  readonly tags?: readonly string[];
  readonly count: number;
}

/** Each chooses among a share of the streams. */
export const SHAPES = {
  'a stream of 30': (share) => ({ stream: `order-${anyOrder(share)}`, count: ORDER_EVENTS }),
  'a stream of 990': (share) => ({ stream: anyAccount(share), count: ACCOUNT_EVENTS }),
  'the last event': (share) => ({ stream: `order-${anyOrder(share)}`, isLastOnly: true, count: 1 }),
  'one tag': (share) => ({ tags: tagsOf(anyOrder(share)).slice(1), count: ORDER_EVENTS }),
  'a type and two tags': (share) => ({ type: 'step-3', tags: tagsOf(anyOrder(share)), count: 3 }),
  'a rare type': () => ({ type: 'refunded', count: refundCount() }),
} satisfies Record<string, (share: number) => ShopRead>;

/** Yields the reads that bring the working set of warm reads and of commands into a cache. */
export function* warmReads(): Generator<ShopRead> {
  for (let order = 0; order < size.streams; order++) {
    const isWarm = order < WARM_SHARE * size.streams;
    if (isWarm || order % 5 === 0) yield { stream: `order-${order}`, count: ORDER_EVENTS };
    if (isWarm) yield { tags: tagsOf(order).slice(1), count: ORDER_EVENTS };
  }
  for (let account = 0; account < WARM_SHARE * accountCount(); account++) {
    yield { stream: `account-${account}`, count: ACCOUNT_EVENTS };
  }
}

/** Returns the directory of a filled store. `fill` makes it once, and stops its server. */
export async function keepFilled(name: string, fill: (directory: string) => Promise<void>): Promise<string> {
  // PostgreSQL's user cannot reach a cache in the home directory.
  const kept = join(tmpdir(), `graveyar-filled-${name}`);
  if (!existsSync(kept)) {
    console.error(`filling ${kept}, once; this takes minutes`);
    rmSync(`${kept}.partial`, { recursive: true, force: true });
    mkdirSync(`${kept}.partial`);
    chmodSync(`${kept}.partial`, 0o755);
    await fill(`${kept}.partial`);
    renameSync(`${kept}.partial`, kept);
  }
  return kept;
}

/** Copies the filled shop of a system into `directory`. */
export async function copyFilled(
  system: string,
  directory: string,
  fill: (directory: string) => Promise<void>,
): Promise<void> {
  const kept = await keepFilled(`shop-${system}-${size.streams}`, fill);
  await promisify(execFile)('cp', ['-a', `${kept}/.`, directory]);
  await promisify(execFile)('sync', ['-f', directory]);
}

/** The last of the events of a load. Throws if some are missing. */
export function checked<T>(events: readonly T[], count = ORDER_EVENTS): T {
  const last = events.at(-1);
  if (last === undefined || events.length < count) throw new Error(`a load found ${events.length} events`);
  return last;
}
