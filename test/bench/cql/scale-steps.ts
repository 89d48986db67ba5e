/**
 * The steps of the benchmark of a large store that need no server. They run the engine in this
 * process, which spares them gRPC.
 */
import { randomUUID } from 'node:crypto';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { ProposedEvent } from '../../../src/domain/event.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { CqlTables } from '../../../src/storage/cql/control-table.ts';
import { INLINE_BYTES_MAX } from '../../../src/storage/cql/log/group-rows.ts';
import { encodeGroup } from '../../../src/storage/record/group.ts';
import type { CassandraNode } from '../../support/cql/cassandra-node.ts';
import { openPatientStore } from '../../support/cql/cql-subjects.ts';
import { appendOfStep } from '../../support/store/life-steps.ts';
import { repeat, upTo } from '../measure.ts';
import { EVENT_BYTES, someData } from './loads.ts';

const NOTHING = new Uint8Array(0);
/** What a record has for each event besides its data, rounded up. */
const EVENT_OVERHEAD = 80;
const NO_RECLAIMING = { removal: { bytesPerSecond: 0 } };
const DELETES_IN_FLIGHT = 1024;
const { signal } = new AbortController();

/** Neighbours in time are not neighbours in the order of ids. */
export function streamIdOf(stream: number): string {
  return `order-${(Math.imul(stream, 0x9e37_79b1) >>> 0).toString(16)}`;
}

function newEvent(): ProposedEvent {
  return { id: randomUUID(), type: 'bench', data: someData(), contentType: '', metadata: NOTHING, tags: [] };
}

/** Creates the streams from <= stream < to, each with one append of so many events. */
export async function fill(tables: CqlTables, from: number, to: number, events: number): Promise<void> {
  const store = await openPatientStore(tables, 1, NO_RECLAIMING);
  const { epoch, nextPosition } = await store.grant(signal);
  const perGroup = Math.max(1, Math.floor(INLINE_BYTES_MAX / (events * (EVENT_BYTES + EVENT_OVERHEAD))));
  await repeat(4, upTo((to - from) / perGroup), async (group) => {
    const next = from + group * perGroup;
    const createdAt = systemClock.nowMicros();
    const appends = Array.from({ length: Math.min(perGroup, to - next) }, (_, i) => {
      const firstPosition = nextPosition + (next + i - from) * events;
      const place = { streamId: streamIdOf(next + i), streamNumber: firstPosition, firstRevision: 0, firstPosition };
      return { ...place, createdAt, events: Array.from({ length: events }, newEvent) };
    });
    if ((await store.commit(encodeGroup(appends), epoch)) !== 'committed') throw new Error('another leader began');
  });
  await store.close();
}

/** Deletes nine of ten streams. */
export async function deleteMost(tables: CqlTables, streams: number): Promise<void> {
  const store = await openPatientStore(tables, 1, NO_RECLAIMING);
  await store.grant(signal);
  const pipeline = createPipeline(store);
  await repeat(DELETES_IN_FLIGHT, upTo(streams), async (stream) => {
    if (stream % 10 === 0) return;
    const step = { kind: 'soft', name: streamIdOf(stream), expected: 'any' } as const;
    await pipeline.append(appendOfStep(step, [0], newEvent), signal);
  });
  await pipeline.stop();
  await store.close();
}

/** The bytes of each table of a keyspace in the node's files. */
export async function tableBytes(node: CassandraNode, keyspace: string): Promise<Record<string, number>> {
  const bytes: Record<string, number> = {};
  const root = join(node.dataDirectory, keyspace);
  for (const folder of await readdir(root)) {
    const [table = ''] = folder.split('-');
    for (const file of await readdir(join(root, folder))) {
      // Cassandra removes compacted files in the background.
      const found = await stat(join(root, folder, file)).catch(() => null);
      bytes[table] = (bytes[table] ?? 0) + (found?.isFile() === true ? found.size : 0);
    }
  }
  return bytes;
}
