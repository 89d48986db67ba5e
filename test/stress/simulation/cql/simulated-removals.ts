/**
 * Erasures and deletions in a simulated store over a CQL database, and what the database must look
 * like when the leader has carried them out.
 */
import type { Append } from '../../../../src/domain/append.ts';
import { isStoreError } from '../../../../src/domain/errors.ts';
import { chunkLocations } from '../../../../src/storage/cql/log/group-rows.ts';
import { itemsOfPage } from '../../../../src/storage/record/page.ts';
import { RemovedRange } from '../../../../src/storage/record/removed-records.ts';
import { keyKinds } from '../../../../src/storage/state/keys.ts';
import type { Death, MortalAccess } from '../../../support/client/mortal-streams.ts';
import type { MemoryTables } from '../../../support/cql/memory-tables.ts';
import { ANY, at, proposed } from '../../../support/events.ts';
import { collectEvents } from '../../../support/pipeline/decoded-batch.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { appendOfStep } from '../../../support/store/life-steps.ts';
import type { LifeStep } from '../../../support/store/life-steps.ts';
import type { SimulatedClients } from './simulated-clients.ts';
import type { SimulatedNodes } from './simulated-nodes.ts';

const REJECTIONS = ['WRONG_EXPECTED_VERSION', 'STREAM_NOT_FOUND', 'STREAM_TOMBSTONED'];

/** Calls the nodes until one answers. */
export function mortalAccess(
  clients: SimulatedClients,
  nodes: SimulatedNodes,
  { log }: MemoryTables,
  random: SeededRandom,
): MortalAccess {
  const pause = (): Promise<void> => nodes.wait(random.between(20_000, 150_000));
  const append = async (change: Append): Promise<number> => {
    for (;;) {
      const answer = await clients.ask(nodes.pick(random, 0.9), (pipeline, signal) => {
        return pipeline.append(change, signal).catch(nothingIfRejected);
      });
      if (typeof answer !== 'string') return answer[0]?.firstPosition ?? 0;
      await pause();
    }
  };
  return {
    append: async (streamId, events, after) => {
      const part = { streamId, events: events.map((event) => ({ ...proposed(0), ...event })) };
      await append({ streams: [{ ...part, expectedVersion: after === null ? ANY : at(after) }], condition: null });
    },
    kill: (stream, death, id) => append(appendOfStep(stepOf(stream, death), [id])),
    untilErased: async (position) => {
      for (;;) {
        const node = nodes.pick(random, 1);
        const status = await clients.ask(node, async (_, signal) => node?.admin?.erasure(position, signal));
        if (typeof status === 'object' && status.done) return;
        await pause();
      }
    },
    read: async (streamId, { direction, consistency: kind }) => {
      const read = { streamId, direction, fromRevision: null, limit: null, consistency: { kind } };
      const answer = await clients.ask(nodes.pick(random, 0), (pipeline, signal) => {
        return collectEvents(pipeline.readStream(read, signal)).catch(nothingIfRejected);
      });
      return typeof answer === 'string' ? null : answer;
    },
    stored: (texts) => {
      const { content } = log;
      return Promise.resolve(texts.filter((text) => content.includes(text)));
    },
  };
}

/** What the database has although nothing needs it. Null: nothing. */
export function surplusIn({ log, state }: MemoryTables, secrets: readonly string[]): string | null {
  const { content, log: rows, filledChunks } = log;
  const secret = secrets.find((text) => content.includes(text));
  if (secret !== undefined) return secret;
  const chunks = filledChunks.length - rows.flatMap((row) => (row.data === null ? chunkLocations(row) : [])).length;
  if (chunks !== 0) return `${chunks} chunks`;
  const records = rows.flatMap(({ data }) => {
    // A page in chunks has one record.
    return data === null ? [1] : itemsOfPage(data).flatMap((item) => (item instanceof RemovedRange ? [] : [1]));
  });
  const entries = state.count(keyKinds.streamIndex).rows - records.length;
  if (entries !== 0) return `${entries} entries of the stream index`;
  return state.count(keyKinds.erasure).rows === 0 ? null : 'entries of erasures';
}

function stepOf(name: string, death: Death): LifeStep {
  if (death.kind === 'erase') {
    return { kind: 'erase', name, from: death.from, count: death.to - death.from + 1, expected: 'any' };
  }
  if (death.kind === 'truncate') {
    return { kind: 'metadata', name, maxCount: null, maxAgeSeconds: null, truncateBefore: death.before };
  }
  return { kind: death.kind === 'delete' ? 'soft' : 'tombstone', name, expected: death.last };
}

function nothingIfRejected(error: unknown): readonly never[] {
  if (isStoreError(error) && REJECTIONS.includes(error.code)) return [];
  throw error;
}
