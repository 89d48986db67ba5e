/**
 * Nodes over one database in memory that erase and reclaim at once, with calls for single steps.
 * They are closed when the test ends.
 */
import { onTestFinished } from 'vitest';
import { systemClock } from '../../../src/lib/clock.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { ComposedPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { CqlTables } from '../../../src/storage/cql/control-table.ts';
import { CqlAdmin } from '../../../src/storage/cql/server/cql-admin.ts';
import type { CqlStore } from '../../../src/storage/cql/server/cql-store.ts';
import { openCqlStore } from '../../../src/storage/cql/server/open-cql-store.ts';
import type { CqlStoreOptions } from '../../../src/storage/cql/server/open-cql-store.ts';
import { ANY, proposed } from '../events.ts';
import { eventually } from '../eventually.ts';
import { collectEvents } from '../pipeline/decoded-batch.ts';
import { appendOfStep } from '../store/life-steps.ts';
import type { LifeStep } from '../store/life-steps.ts';
import { EAGER } from './cql-subjects.ts';

const { signal } = new AbortController();
let ids = 0;

export class RemovingNode {
  readonly store: CqlStore;
  readonly admin: CqlAdmin;
  readonly pipeline: ComposedPipeline;

  private constructor(store: CqlStore, admin: CqlAdmin) {
    this.store = store;
    this.admin = admin;
    this.pipeline = createPipeline(store);
  }

  /** Resolves when this node or another one leads. */
  static async open(tables: CqlTables, name: string, own: Partial<CqlStoreOptions> = {}): Promise<RemovingNode> {
    const node = { id: ++ids, name, endpoint: name };
    const times = { leaseMillis: 200_000, answerMillis: 200_000, followMillis: 2 };
    const { store, election } = await openCqlStore(tables, { node, ...times, ...EAGER, ...own });
    store.cacheEvents(new ByteBudget('hot-streams', 1024 * 1024));
    const opened = new RemovingNode(store, new CqlAdmin({ store, election, clock: systemClock, id: node.id }));
    onTestFinished(() => opened.close());
    await opened.admin.waitForLeader(signal);
    return opened;
  }

  /** Appends an event for each text, which is its data. A short one is also its tag. */
  async append(streamId: string, texts: readonly string[]): Promise<void> {
    const events = texts.map((text) =>
      proposed(++ids, { data: Buffer.from(text), tags: text.length < 20 ? [text] : [] }),
    );
    await this.pipeline.append({ streams: [{ streamId, events, expectedVersion: ANY }], condition: null }, signal);
  }

  /** Resolves with the position of the erasure. `count` null: all events. */
  erase(name: string, from = 0, count: number | null = null): Promise<number> {
    return this.#take({ kind: 'erase', name, from, count, expected: 'any' });
  }

  delete(name: string): Promise<number> {
    return this.#take({ kind: 'soft', name, expected: 'any' });
  }

  untilErased(position: number): Promise<void> {
    return eventually('the erasure', async () => (await this.admin.erasure(position, signal)).done);
  }

  /** The data of a stream's events, through the cache of events. */
  async texts(streamId: string, kind: 'local' | 'linearizable' = 'linearizable'): Promise<string[]> {
    const read = { streamId, direction: 'forwards', fromRevision: null, limit: null, consistency: { kind } } as const;
    return (await collectEvents(this.pipeline.readStream(read, signal))).map(({ data }) =>
      Buffer.from(data).toString(),
    );
  }

  async close(): Promise<void> {
    await this.pipeline.stop();
    await this.store.close();
  }

  async #take(step: LifeStep): Promise<number> {
    const [result] = await this.pipeline.append(appendOfStep(step, [++ids]), signal);
    return result?.firstPosition ?? NaN;
  }
}

/** The table, with the calls of the methods that `isHeld` names waiting for `released`. */
export function holding<T extends object>(
  table: T,
  isHeld: (method: keyof T) => boolean,
  released: Promise<unknown>,
): T {
  return new Proxy(table, {
    get: (target, name) => {
      const method: unknown = Reflect.get(target, name, target);
      if (typeof method !== 'function') return method;
      return async (...parameters: unknown[]): Promise<unknown> => {
        if (isHeld(name as keyof T)) await released;
        return Reflect.apply(method, target, parameters) as unknown;
      };
    },
  });
}
