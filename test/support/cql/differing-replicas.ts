/**
 * A model of how ScyllaDB reads one partition whose replicas differ, with its four faults. It gives
 * the answers that ScyllaDB 6.2.3 gave in `integration/cql/fixtures`, and takes the rounds that
 * 2025.1.14 took. Keys are small numbers, and a deletion is newer than every row.
 */
import { nth } from '../nth.ts';

export interface Replica {
  readonly rows: Set<number>;
  /** Ranges of keys, with both ends. */
  readonly deleted: Set<readonly [number, number]>;
}

export interface ModelQuery {
  readonly selects: (key: number) => boolean;
  readonly descends: boolean;
  readonly limit: number;
  /** A replica ends its page after this many rows and tombstones. Null: paging is off. */
  readonly pageItems: number | null;
  readonly hasStaticRow?: boolean;
  /** Called whenever the coordinator asks the replicas again. */
  readonly onExtraRound?: () => void;
}

export interface ModelPage {
  readonly keys: readonly number[];
  /** The paging state, which is the key after which the next page begins. */
  readonly after?: number;
}

/** What one replica sends. `last` is the key at which it has stopped, if it has. */
interface Reply extends Replica {
  last?: number;
}

/** The keys that are live on these replicas together, in ascending order. */
export function liveKeys(replicas: readonly Replica[]): number[] {
  const deleted = replicas.flatMap((replica) => [...replica.deleted]);
  return [...new Set(replicas.flatMap(({ rows }) => [...rows]))]
    .filter((key) => !deleted.some(([from, to]) => from <= key && key <= to))
    .sort((a, b) => a - b);
}

/** Reads a page from these replicas, and repairs what they sent. Throws ScyllaDB's read timeout. */
export function readReplicas(replicas: readonly Replica[], query: ModelQuery): ModelPage {
  const { selects, descends, limit } = query;
  const inOrder = (keys: number[]): number[] => (descends ? keys.reverse() : keys);
  const pageItems = limit === 1 ? null : query.pageItems;
  const replies = replicas.map((replica) => replyOf(replica, query, pageItems ?? Infinity));
  const merged = inOrder(liveKeys(replies));
  const stopped = replies.filter(({ last }) => last !== undefined);
  // The first fault: in a descending read, it cuts the merged rows at the wrong end.
  const highest = Math.min(...stopped.flatMap(({ rows }) => (descends ? [...rows].slice(0, 1) : [])));
  // An empty page is sent only if a live row was cut off, or the static row counts as live.
  const isDead = merged.length === 0 && query.hasStaticRow !== true && stopped.some(({ rows }) => rows.size > 0);
  if (pageItems === null || isDead) {
    if (merged.some((key) => key > highest)) throw Object.assign(new Error('read timeout'), { code: 0x1200 });
    return { keys: descends ? inOrder(liveKeys(replicas).filter(selects)).slice(0, limit) : inRounds(replicas, query) };
  }
  for (const { rows, deleted } of replicas) {
    for (const key of merged) rows.add(key);
    for (const range of replies.flatMap((reply) => [...reply.deleted])) deleted.add(range);
  }
  const ends = stopped.flatMap(({ last }) => last ?? []);
  const end = Math.min(...ends);
  const keys = merged.filter((key) => key <= (descends ? highest : end)).slice(0, limit);
  if (keys.length === limit || ends.length === 0) return { keys };
  if (descends || replies.every(({ last }) => last === end)) return { keys, after: end };
  // The second fault: a shortened page keeps the deleted ranges behind its end, and goes on there.
  const ranges = replies.flatMap(({ deleted }) => [...deleted]).filter(([from, to]) => from < to);
  return { keys, after: Math.max(end, ...ranges.map(([, to]) => to)) };
}

/** Asks the replicas for more and more rows, until an ascending answer is complete. */
function inRounds(replicas: readonly Replica[], query: ModelQuery): number[] {
  const { limit, hasStaticRow = false, onExtraRound } = query;
  for (let asked = limit; ; onExtraRound?.()) {
    const replies = replicas.map((replica) => replyOf(replica, { ...query, limit: asked }, Infinity));
    const end = Math.min(...replies.flatMap(({ last }) => last ?? []));
    const keys = liveKeys(replies).slice(0, limit);
    // The third fault: the static row counts as a row if no other is live.
    const live = Math.max(liveKeys(replies).length, Number(hasStaticRow));
    if (end === Infinity || (live >= limit && keys.every((key) => key <= end))) return keys;
    // The fourth fault: without a live row, each round asks for only one more row.
    asked = live === 0 ? asked + 1 : Math.max(asked, Math.floor(asked ** 2 / live)) + 1;
  }
}

function replyOf(replica: Replica, { selects, descends, limit }: ModelQuery, pageItems: number): Reply {
  const reply: Reply = { rows: new Set(), deleted: new Set() };
  const items: { key: number; range?: readonly [number, number] }[] = liveKeys([replica])
    .filter(selects)
    .map((key) => ({ key }));
  for (const range of replica.deleted) {
    const keys = Array.from({ length: range[1] - range[0] + 1 }, (_, at) => range[0] + at).filter(selects);
    if (keys.length > 0) items.push({ key: nth(keys, descends ? keys.length - 1 : 0), range });
  }
  for (const { key, range } of items.sort((a, b) => (descends ? b.key - a.key : a.key - b.key))) {
    if (range === undefined) reply.rows.add(key);
    else reply.deleted.add(range);
    if (reply.rows.size === limit || reply.rows.size + reply.deleted.size >= pageItems) return { ...reply, last: key };
  }
  return reply;
}
