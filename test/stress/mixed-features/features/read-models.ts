/**
 * A read model of all streams, including the output of projections. It follows removals as the
 * manual says, and must equal one that is built anew.
 */
import type { Feature } from '../feature.ts';
import { codeOf, markersIn } from '../world.ts';
import type { World } from '../world.ts';

type Rows = Map<string, { readonly stream: string; readonly revision: number; readonly markers: string[] }>;

function define(world: World, rows: Rows) {
  return world.admin.typed<{ type: string; data: object }>().readModel({
    name: 'rows',
    version: 1,
    database: world.product.sdk.memoryDatabase(rows),
    filter: { kind: 'query', query: { items: [{ types: ['noted', 'Result'] }] } },
    expiryCheckMillis: 250,
    reset: () => rows.clear(),
    handle({ type, streamId: stream, revision, data }) {
      if (type === '$erased') return;
      rows.set(`${stream}@${revision}`, { stream, revision, markers: markersIn(JSON.stringify(data)) });
    },
    handleRemoval({ streamId, fromRevision, toRevision, fields }) {
      for (const [key, { stream, revision }] of rows) {
        if (stream !== streamId || revision < fromRevision || revision > toRevision) continue;
        if (fields === undefined) rows.delete(key);
        else rows.set(key, { stream, revision, markers: [] });
      }
    },
  });
}

export function readModels(world: World): Feature {
  const rows: Rows = new Map();
  const model = define(world, rows);
  let instance: { readonly stop: AbortController; readonly ended: Promise<void> } | null = null;
  let hasFailed = false;

  async function run(signal: AbortSignal): Promise<void> {
    try {
      await model.run({ signal });
    } catch (error) {
      if (!world.allows('a read model is rebuilt after a restore', codeOf(error) === 'STORE_CHANGED')) throw error;
      await model.rebuild();
      await run(signal);
    }
  }

  function start(): void {
    const stop = new AbortController();
    const ended = run(stop.signal).catch((error: unknown) => {
      hasFailed = true;
      world.violate('continued equals fresh', 'running read model', String(error));
    });
    instance = { stop, ended };
  }

  async function close(): Promise<void> {
    instance?.stop.abort();
    await instance?.ended;
  }

  return {
    operations: {
      'run a read model': {
        weight: 2,
        async run() {
          await close();
          start();
          return '';
        },
      },
      'pause the read model': {
        weight: 0.7,
        async run() {
          // If a pause needed an earlier start, it would seldom meet other rare operations.
          if (instance === null) {
            await model.run({ untilCaughtUp: true });
            start();
          }
          await close();
          return '';
        },
      },
    },

    async check() {
      if (instance === null) return;
      if (instance.stop.signal.aborted) start();
      const fresh: Rows = new Map();
      await define(world, fresh).run({ untilCaughtUp: true });
      await world.expectToCatchUp('read model', () => Promise.resolve([[...(hasFailed ? fresh : rows)], [...fresh]]));
      if (!hasFailed) world.expectForgotten('read model', 'a row', JSON.stringify([...rows]));
    },

    close,
  };
}
