/**
 * What the features of one story share: the servers, the markers, and the violations so far.
 *
 * Every event of a story has a marker, which is a text that occurs nowhere else. So the laws need
 * no model of the store: a marker shows where an event's content has gone.
 */
import { inspect, isDeepStrictEqual } from 'node:util';
import type { GraveyarClient, RecordedEvent } from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';
import type { Law, Rule, Violation } from './laws.ts';
import type { Product, Servers } from './servers.ts';

/** Applications write to these streams, and the projections read them. */
export const SOURCES = ['acct-1', 'acct-2'] as const;
/** Applications and projections both write to this stream. */
export const EMITTED = 'out-1';
export const WRITABLE = [...SOURCES, EMITTED] as const;
/** These include the results of projections. */
export const STREAMS = [...WRITABLE, 'card-acct-1', '$projections-lists-acct-1-result'] as const;

/** What follows the store in the background has this long to catch up. */
const CATCH_UP_MILLIS = 20_000;
/** Events are due within this time, so that later steps meet some that still wait. */
const DUE_MILLIS_MAX = 1_500;

export interface MarkedEvent {
  readonly type: 'noted';
  readonly data: { readonly marker: string; readonly person: string; readonly dueAt: string };
  readonly tags: readonly string[];
}

export class World {
  readonly product: Product;
  readonly servers: Servers;
  readonly admin: GraveyarClient;
  /** A directory for the files of the story. */
  readonly directory: string;
  /** The stream and the person of each marker. */
  readonly markers = new Map<string, { readonly stream: string; readonly person: string }>();
  /** The markers that are in custom metadata, which has no tags. */
  readonly inMetadata = new Set<string>();
  /** The markers whose events were erased. */
  readonly forgotten = new Set<string>();
  /** For each stream, how often it has been deleted. */
  readonly deletions = new Map<string, number>();
  /** For each id of an event that an undo has copied, the places that it has had. */
  readonly places = new Map<string, Pick<RecordedEvent, 'revision' | 'position'>[]>();
  /** The streams that may have lost events by a user's deletion, limit or erasure. */
  readonly thinned = new Set<string>();
  /** The end of the store before each step, as far as restores have kept it. */
  ends: number[] = [];
  readonly violations: Violation[] = [];
  /** The rules of the manual that the story has needed. */
  readonly rules = new Set<Rule>();
  /** The number of the current step. */
  step = 0;

  constructor(product: Product, servers: Servers, directory: string) {
    this.product = product;
    this.servers = servers;
    this.admin = servers.admin;
    this.directory = directory;
  }

  /** Returns an event with a new marker. Leaving out other steps does not change the marker. */
  newEvent(stream: string, person: string): MarkedEvent {
    const prefix = `MARK${this.step}x`;
    const marker = `${prefix}${[...this.markers.keys()].filter((known) => known.startsWith(prefix)).length}Z`;
    this.markers.set(marker, { stream, person });
    const dueAt = new Date(Date.now() + ((this.markers.size * 700) % DUE_MILLIS_MAX)).toISOString();
    return { type: 'noted', data: { marker, person, dueAt }, tags: [`person:${person}`] };
  }

  /** The readable events of a stream, which may be missing or tombstoned. */
  async events(stream: string): Promise<RecordedEvent[]> {
    return (await unless(['STREAM_NOT_FOUND', 'STREAM_TOMBSTONED'], this.admin.readStream(stream).toArray())) ?? [];
  }

  /** The position that the next event gets. */
  async end(): Promise<number> {
    const read = this.admin.readAll({ direction: 'backwards', limit: 1, includeSystem: true });
    return ((await read.toArray())[0]?.position ?? -1) + 1;
  }

  /** Returns `applies`, and notes that a rule of the manual has been needed. */
  allows(rule: Rule, applies = true): boolean {
    if (applies) this.rules.add(rule);
    return applies;
  }

  violate(law: Law, place: string, detail: string): void {
    this.violations.push({ law, place, detail, step: this.step });
  }

  expectEqual(law: Law, place: string, actual: unknown, expected: unknown): void {
    if (!isDeepStrictEqual(actual, expected)) this.violate(law, place, difference(actual, expected));
  }

  /** Waits until something that follows the store equals what it follows. */
  async expectToCatchUp(place: string, look: () => Promise<readonly [actual: unknown, expected: unknown]>) {
    const deadline = performance.now() + CATCH_UP_MILLIS;
    await eventually(place, async () => {
      const [actual, expected] = await look();
      const isOver = isDeepStrictEqual(actual, expected) || performance.now() > deadline;
      if (isOver) this.expectEqual('continued equals fresh', place, actual, expected);
      return isOver;
    });
  }

  expectForgotten(place: string, where: string, text: string): void {
    const kept = markersIn(text).filter((marker) => this.forgotten.has(marker));
    if (kept.length > 0) this.violate('forgotten is gone', place, `${where} has ${kept.join()}`);
  }
}

export function markersIn(text: string): string[] {
  return text.match(/MARK\d+x\d+Z/g) ?? [];
}

/** The content of an event. An erased event has none. */
export function textOf({ data, metadata }: RecordedEvent): string {
  return Buffer.concat([data, metadata]).toString();
}

export function codeOf(error: unknown): string | undefined {
  return (error as { code?: string } | null)?.code;
}

/** Resolves with undefined if the call is refused with one of the codes. */
export function unless<T>(codes: readonly string[], call: Promise<T>): Promise<T | undefined> {
  return call.catch((error: unknown) => {
    if (!codes.includes(codeOf(error) ?? '')) throw error;
    return undefined;
  });
}

function difference(actual: unknown, expected: unknown): string {
  const print = (value: unknown): string =>
    inspect(value, { breakLength: Infinity, maxStringLength: 300, maxArrayLength: 8, depth: 4 });
  if (Array.isArray(actual) && Array.isArray(expected)) {
    const beyond = (some: unknown[], others: unknown[]): unknown[] =>
      some.filter((item) => !others.some((other) => isDeepStrictEqual(item, other)));
    const [extra, missing] = [beyond(actual, expected), beyond(expected, actual)];
    if (extra.length + missing.length > 0) return `it has ${print(extra)} too many, and lacks ${print(missing)}`;
  }
  return `it is ${print(actual)} instead of ${print(expected)}`;
}
