/**
 * A seeded run of appends, retention, deletions, erasures, ACLs and disturbances. After each step,
 * concurrent loads on all nodes must equal {@link LifeModel}, and so must the conditions that
 * follow them. Throws if one does not.
 */
import { deepStrictEqual, ok } from 'node:assert/strict';
import type { Append, AppendResult } from '../../../src/domain/append.ts';
import { isStoreError, StoreError } from '../../../src/domain/errors.ts';
import type { Query } from '../../../src/domain/query/query.ts';
import { defined } from '../../../src/lib/assert.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import type { ComposedPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { CallerPipeline, Loaded, StreamRead } from '../../../src/pipeline/event-pipeline.ts';
import { GuardedPipeline } from '../../../src/security/guarded-pipeline.ts';
import { OpenOperations } from '../../../src/security/open-operations.ts';
import { ALL_STREAMS } from '../../../src/domain/access/role.ts';
import { ReadResponse } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { ANY, proposed } from '../events.ts';
import { SeededRandom } from '../seeded-random.ts';
import { LifeModel } from '../store/life-model.ts';
import { appendOfStep, applyStep } from '../store/life-steps.ts';
import type { LifeStep } from '../store/life-steps.ts';
import type { LoadSubject } from './load-subjects.ts';

const { signal } = new AbortController();
const NAMES = ['a', 'b', 'c', 'd'];
const LINEARIZABLE = { kind: 'linearizable' } as const;
const HIDING = new TextEncoder().encode('{"$acl":{"$r":["somebody"]}}');
const STEPS = 40;

/** Runs one seed, and closes the subject. */
export async function runLoads(open: () => Promise<LoadSubject>, seed: number): Promise<void> {
  const subject = await open();
  const run = new LoadRun(subject, new SeededRandom(seed));
  try {
    for (let step = 1; step <= STEPS; step += 1) {
      await run.change();
      if (step % 15 === 0) await subject.disturb();
      await run.compareCondition();
      await Promise.all(subject.readers().map((reader) => run.compare(reader)));
    }
  } catch (cause) {
    throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
  } finally {
    await subject.close();
  }
}

class LoadRun {
  readonly #subject: LoadSubject;
  readonly #random: SeededRandom;
  readonly #model = new LifeModel();
  readonly #hidden = new Set<string>();
  /** Of the events with a tag, by their number. */
  readonly #positions = new Map<number, number>();
  #ids = 1;

  constructor(subject: LoadSubject, random: SeededRandom) {
    this.#subject = subject;
    this.#random = random;
  }

  get #now(): number {
    return this.#subject.clock?.micros ?? 0;
  }

  async change(): Promise<void> {
    this.#subject.clock?.advance(1000 * this.#random.below(2));
    const step = this.#step();
    const hides = step.kind === 'metadata' && this.#random.chance(0.3);
    const ids = Array.from({ length: step.kind === 'append' ? step.count : 1 }, () => this.#ids++);
    const { streams } = appendOfStep(step, ids, (id) =>
      proposed(id, { tags: step.kind === 'append' ? [step.name] : [] }),
    );
    const parts = streams.map((part) => ({
      ...part,
      events: part.events.map((one) => (hides ? { ...one, data: HIDING } : one)),
    }));
    const modelled = hides ? { ...step, maxCount: null, maxAgeSeconds: null, truncateBefore: null } : step;
    const outcome = applyStep(this.#model, modelled, ids, this.#now);
    const found = await this.#append({ streams: parts, condition: null });
    deepStrictEqual(typeof found === 'string' ? found : 'done', outcome);
    if (typeof found === 'string') return;
    if (step.kind === 'metadata') this.#hidden[hides ? 'add' : 'delete'](step.name);
    if (step.kind === 'append') ids.forEach((id, i) => this.#positions.set(id, found.firstPosition + i));
  }

  /**
   * The last load by its query was any part of it, or the whole before the last change. Whoever
   * made it, the condition fails for exactly the matches that remain.
   */
  async compareCondition(): Promise<void> {
    const random = this.#random;
    const name = defined(random.pick(NAMES), 'a name');
    const matches = this.#tagged(name).map((id) => defined(this.#positions.get(id), 'a position'));
    const near = (): number | null => {
      const position = (random.chance(0.5) ? matches.at(-1) : random.pick([...this.#positions.values()])) ?? -1;
      return position < 1 ? null : position - random.below(2);
    };
    if (random.chance(0.5)) {
      const [leader, position] = [await this.#subject.leader(), near()];
      const { direction, limit, consistency } = this.#read(name);
      const from = position === null ? null : ({ kind: 'position', position } as const);
      const read = { direction, from, limit, filter: { kind: 'query', query: queryOf(name) }, consistency } as const;
      await (random.chance(0.5) ? leader : guarded(leader)).loadAll(read, signal);
    }
    const afterPosition = near();
    const streams = [{ streamId: 'decisions', events: [proposed(this.#ids++)], expectedVersion: ANY }];
    const found = await this.#append({ streams, condition: { query: queryOf(name), afterPosition } });
    const fails = (matches.at(-1) ?? -1) > (afterPosition ?? -1);
    deepStrictEqual(typeof found === 'string' ? found : 'done', fails ? 'APPEND_CONDITION_FAILED' : 'done');
  }

  /** The first loads also make the node apply the newest ACLs, which are checked before a load. */
  async compare(reader: ComposedPipeline): Promise<void> {
    for (const [pipeline, hidden] of [
      [reader, new Set<string>()],
      [guarded(reader), this.#hidden],
    ] as const) {
      const loads = NAMES.flatMap((name) => [
        this.#compareStream(pipeline, hidden, {
          ...this.#read(name),
          direction: 'forwards',
          fromRevision: null,
          limit: null,
        }),
        this.#compareStream(pipeline, hidden, this.#read(name)),
        this.#compareTag(pipeline, hidden, name),
      ]);
      await Promise.all(loads);
    }
  }

  /** The result for its first stream, or the code of its error. */
  async #append(append: Append): Promise<AppendResult | string> {
    for (;;) {
      const leader = await this.#subject.leader();
      const found = await leader.append(append, signal).then(([first]) => defined(first, 'a result'), codeOf);
      if (found !== 'NOT_LEADER' && found !== 'NOT_SERVING' && found !== 'OUTCOME_UNKNOWN') return found;
    }
  }

  /** The events that have this tag. The tag of an event is the name of its stream. */
  #tagged(name: string): number[] {
    const visible = this.#model.read(name, this.#now);
    return typeof visible === 'string' ? [] : visible.filter((id) => id > 0);
  }

  #step(): LifeStep {
    const random = this.#random;
    const [name, expected] = [defined(random.pick(NAMES), 'a name'), 'any'] as const;
    const maybe = (max: number): number | null => (random.chance(0.4) ? random.between(1, max) : null);
    const kind = random.weighted({
      append: 30,
      metadata: 6,
      soft: 2,
      tombstone: 1,
      erase: 5,
    });
    if (kind === 'append')
      return { kind, name, expected, count: random.chance(0.1) ? 34 : random.between(1, 3), alone: false };
    if (kind === 'erase') return { kind, name, expected, from: random.below(4), count: maybe(3) };
    if (kind !== 'metadata') return { kind, name, expected };
    const maxAgeSeconds = this.#subject.clock === null ? null : maybe(6);
    return { kind, name, maxCount: maybe(6), maxAgeSeconds, truncateBefore: maybe(8) };
  }

  #read(streamId: string): StreamRead {
    const random = this.#random;
    return {
      streamId,
      direction: random.chance(0.5) ? 'forwards' : 'backwards',
      fromRevision: random.chance(0.3) ? null : random.between(0, this.#model.length(streamId)),
      limit: random.chance(0.3) ? null : random.between(1, 5),
      consistency: LINEARIZABLE,
    };
  }

  async #compareStream(pipeline: CallerPipeline, hidden: ReadonlySet<string>, read: StreamRead): Promise<void> {
    const { streamId, direction, fromRevision, limit } = read;
    const visible = hidden.has(streamId) ? 'PERMISSION_DENIED' : this.#model.read(streamId, this.#now);
    const length = this.#model.length(streamId);
    const found = await pipeline.loadStream(read, signal).catch(codeOf);
    if (typeof visible === 'string' || typeof found === 'string') {
      deepStrictEqual(found, visible);
      return;
    }
    const first = length - visible.length;
    const rest =
      direction === 'forwards'
        ? visible.slice(Math.max(0, (fromRevision ?? 0) - first))
        : visible.slice(0, Math.max(0, (fromRevision ?? length) + 1 - first)).reverse();
    const wanted = rest.slice(0, limit ?? Infinity);
    if (found !== null) {
      deepStrictEqual([idsOf(found), found.lastRevision], [wanted, length - 1]);
      return;
    }
    const mayBeExpired = this.#subject.clock !== null && limit !== null && direction === 'forwards';
    ok(length > 128 || mayBeExpired, `${JSON.stringify(read)} fits into a load`);
    const batches = await Array.fromAsync(pipeline.readStream(read, signal));
    deepStrictEqual(
      batches.flatMap((batch) => idsOf({ batch })),
      wanted,
    );
  }

  async #compareTag(pipeline: CallerPipeline, hidden: ReadonlySet<string>, name: string): Promise<void> {
    const wanted = hidden.has(name) ? [] : this.#tagged(name);
    const { direction, limit, consistency } = this.#read(name);
    const filter = { kind: 'query', query: queryOf(name) } as const;
    const batches = await Array.fromAsync(
      pipeline.readAll({ direction, from: null, limit, filter, consistency }, signal),
    );
    const ordered = direction === 'forwards' ? wanted : wanted.reverse();
    deepStrictEqual(
      batches.flatMap((batch) => idsOf({ batch })),
      ordered.slice(0, limit ?? Infinity),
    );
  }
}

/** The pipeline of a user who may read all streams that no ACL hides. */
export function guarded(pipeline: ComposedPipeline): CallerPipeline {
  const caughtUp = (own: AbortSignal): Promise<void> | null => pipeline.reads.catchUp(own);
  const operations = new OpenOperations(systemClock, () => 0, caughtUp);
  return new GuardedPipeline(
    { pipeline, acls: pipeline.acls, operations, caughtUp },
    {
      spend: () => undefined,
      expiresAt: Infinity,
      rights: () => ({ user: 'reader', roles: new Set(), grants: [{ actions: ['read'], streams: ALL_STREAMS }] }),
      refuse: (action, target) => new StoreError('PERMISSION_DENIED', 'refused', { action, target }),
    },
  );
}

function queryOf(tag: string): Query {
  return { items: [{ types: [], tags: [tag] }] };
}

function codeOf(error: unknown): string {
  if (isStoreError(error)) return error.code;
  throw error;
}

/** The numbers of the events; negative for those without content. */
function idsOf({ batch }: Loaded): number[] {
  const events = batch === null ? [] : ReadResponse.decode(batch.wire).events;
  return events.map(({ id, data }) => Number.parseInt(id.slice(-8), 16) * (data.length === 0 ? -1 : 1));
}
