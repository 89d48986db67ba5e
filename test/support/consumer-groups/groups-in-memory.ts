/**
 * Consumer groups over a store in memory, whose appends the test can delay and refuse.
 */
import { onTestFinished } from 'vitest';
import type { Append, StreamAppend } from '../../../src/domain/append.ts';
import { DEFAULT_GROUP_SETTINGS } from '../../../src/domain/consumer-group.ts';
import type { GroupSettings, GroupSource } from '../../../src/domain/consumer-group.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf } from '../../../src/domain/removal/stream-metadata.ts';
import { ConsumerGroups } from '../../../src/jobs/consumer-groups/consumer-groups.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { EventPipeline } from '../../../src/pipeline/event-pipeline.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import type { LogFields } from '../../../src/runtime/telemetry/logger.ts';
import { MemoryStore } from '../store/memory-store.ts';
import { reclaimerOf } from '../store/state-twins.ts';
import type { Store } from '../../../src/storage/ports/store.ts';
import { ANY, eventId, proposed } from '../events.ts';
import { ManualClock } from '../manual-clock.ts';

const { signal } = new AbortController();

/** See {@link openGroups}. */
export interface GroupsInMemory {
  readonly groups: ConsumerGroups;
  readonly store: Store;
  /** What the consumer groups read and write with. */
  readonly pipeline: EventPipeline;
  readonly memory: ByteBudget;
  /** The fields of the lines that were logged, with their `level`. */
  readonly logged: readonly LogFields[];
  /** Awaited before each append of the consumer groups. The append fails if it throws. */
  beforeAppend: (append: Append) => unknown;
  /** Creates a consumer group, by default for the stream `orders`. */
  create: (name: string, settings?: Partial<GroupSettings>, source?: GroupSource) => Promise<void>;
  /** Appends an event, by default to the stream `orders`. */
  appendOrder: (streamId?: string, data?: Uint8Array) => Promise<void>;
  /** Sets the metadata of a stream, by default so that it keeps 1,000 events. */
  limitStream: (streamId: string, limits?: object) => Promise<void>;
  /** Reclaims the space of all removed events. */
  reclaim: () => Promise<void>;
}

/** Opens them until the test has finished. */
export async function openGroups(clock = systemClock, storeClock = systemClock): Promise<GroupsInMemory> {
  const state = await EventState.open(new MemoryKeyValue(), undefined, undefined, { clock: storeClock });
  const store = MemoryStore.over(state);
  const pipeline = createPipeline(store, { clock: storeClock });
  const append = pipeline.append.bind(pipeline);
  pipeline.append = async (asked, aborted) => {
    await subject.beforeAppend(asked);
    return append(asked, aborted);
  };
  const memory = new ByteBudget('consumer groups', 64 * 1024 * 1024);
  const logged: LogFields[] = [];
  const log = (level: string) => (_: string, fields?: LogFields) => void logged.push({ level, ...fields });
  const logger = { ...silentLogger, warn: log('warn'), info: log('info') };
  const groups = new ConsumerGroups({ pipeline, store, clock, memory, logger });
  let ids = 0;
  const write = async (stream: StreamAppend): Promise<void> => {
    await append({ streams: [stream], condition: null }, signal);
  };
  const subject: GroupsInMemory = {
    groups,
    store,
    pipeline,
    memory,
    logged,
    beforeAppend: () => undefined,
    reclaim: async () => {
      await reclaimerOf(state, new ManualClock()).pass('full', signal);
    },
    create: async (name, settings = {}, source = { kind: 'stream', streamId: 'orders' }) => {
      const all = { ...DEFAULT_GROUP_SETTINGS, ...settings };
      await groups.create({ name, source, start: { kind: 'beginning' }, settings: all, id: eventId(ids++) }, signal);
    },
    appendOrder: (streamId = 'orders', data = new Uint8Array(0)) =>
      write({ streamId, events: [proposed(ids++, { data })], expectedVersion: ANY }),
    limitStream: (streamId, limits = { $maxCount: 1000 }) => {
      const data = new TextEncoder().encode(JSON.stringify(limits));
      const event = proposed(ids++, { type: METADATA_EVENT_TYPE, data });
      return write({ streamId: metadataStreamOf(streamId), events: [event], expectedVersion: ANY, change: 'set' });
    },
  };
  onTestFinished(async () => {
    subject.beforeAppend = () => undefined;
    await groups.stop();
    await pipeline.stop();
    await store.close();
  });
  return subject;
}
