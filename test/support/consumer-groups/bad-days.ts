/**
 * A seeded life of the real consumer groups over a store in memory, on a manual clock. It has a
 * tiny budget, events of mixed sizes, outages, large replays, seeks, stops and new leaders.
 *
 * It asserts that idle consumers get every event that may be delivered, in the order of its stream,
 * that they get no other event, and that each delivery takes a bounded number of reads.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { DEFAULT_GROUP_SETTINGS, isKeyed } from '../../../src/domain/consumer-group.ts';
import type { GroupSettings } from '../../../src/domain/consumer-group.ts';
import { notServing } from '../../../src/domain/errors.ts';
import { ConsumerGroups } from '../../../src/jobs/consumer-groups/consumer-groups.ts';
import type { Dispatched } from '../../../src/jobs/consumer-groups/dispatch/delivery.ts';
import type { GroupConsumer } from '../../../src/jobs/consumer-groups/group-consumer.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { messageEvent } from '../../../src/storage/record/wire-events.ts';
import { ANY, proposed } from '../events.ts';
import { ManualClock } from '../manual-clock.ts';
import { SeededRandom } from '../seeded-random.ts';
import { MemoryStore } from '../store/memory-store.ts';

const { signal } = new AbortController();
/** With a full budget, an event is read when its replay opens it, and again for its consumer. */
const READS_PER_DELIVERY = 3;
const IDLE_TURNS_MAX = 2_000;

interface Known {
  readonly position: number;
  readonly streamId: string;
  readonly revision: number;
  /** A held event counts as `due`. */
  state: 'due' | 'handled' | 'failed' | 'skipped';
}

/** Runs one seed. Throws if a promise is broken. */
export async function runBadDays(seed: number): Promise<void> {
  const life = new BadDays(await MemoryStore.open(), new SeededRandom(seed, 'bad days'));
  try {
    await life.run();
  } catch (cause) {
    throw new Error(`TEST_SEED=${seed}, ${life.story.join(', ')}: ${String(cause)}`, { cause });
  } finally {
    await life.close();
  }
}

class BadDays {
  readonly story: string[] = [];
  readonly #store: MemoryStore;
  readonly #random: SeededRandom;
  readonly #clock = new ManualClock();
  readonly #pipeline: ReturnType<typeof createPipeline>;
  readonly #memory: ByteBudget;
  readonly #settings: GroupSettings;
  readonly #streams: number;
  readonly #events = new Map<number, Known>();
  readonly #byStream = new Map<string, Known[]>();
  readonly #consumers = new Map<GroupConsumer, Dispatched[]>();
  #groups: ConsumerGroups;
  #isDown = false;
  /** Events that were on their way during a replay may overtake it. */
  #mayOvertake = new Set<number>();
  #deliveries = 0;
  #reads = 0;

  constructor(store: MemoryStore, random: SeededRandom) {
    this.#store = store;
    this.#random = random;
    this.#pipeline = createPipeline(store);
    const readAll = this.#pipeline.readAll.bind(this.#pipeline);
    this.#pipeline.readAll = (read, aborted) => {
      this.#reads += 1;
      return readAll(read, aborted);
    };
    this.#memory = new ByteBudget('consumer groups', random.pick([1, 30_000, 300_000, 2_000_000]) ?? 1);
    const strategy = random.weighted({ ordered: 4, 'round-robin': 1, single: 1 });
    this.#streams = random.pick([1, 7, 60, 5000]) ?? 1;
    this.#settings = {
      ...DEFAULT_GROUP_SETTINGS,
      strategy,
      parkedPolicy: strategy === 'ordered' && random.chance(0.5) ? 'hold' : 'continue',
      bufferEvents: random.pick([1, 20, 100, 1000]) ?? 1,
      inFlightMax: random.pick([1, 10, 100]) ?? 1,
      acknowledgeMillis: 3_600_000,
    };
    this.story.push(JSON.stringify({ ...this.#settings, streams: this.#streams, memory: this.#memory.limit }));
    this.#groups = this.#newLeader();
  }

  async run(): Promise<void> {
    const source = { kind: 'all', filter: null, includeSystem: false } as const;
    const group = { name: 'g', source, settings: this.#settings, id: randomUUID() };
    await this.#groups.create({ ...group, start: { kind: 'beginning' } }, signal);
    await this.#outage(this.#random.between(100, 700));
    const steps = {
      append: () => this.#append(this.#random.between(1, 60)),
      outage: () => this.#outage(this.#random.between(1, 100)),
      replay: () => this.#replay(),
      seek: () => this.#seek(),
      stop: () => this.#stopAndStart(),
      lead: () => this.#changeLeader(),
    };
    for (let count = 0; count < 10; count++) {
      const step = this.#random.weighted({ append: 3, outage: 1, replay: 3, seek: 1, stop: 1, lead: 2 });
      this.story.push(step);
      await steps[step]();
      for (let turns = this.#random.below(20); turns > 0; turns--) await this.#turn();
    }
    await this.#replay();
    await this.#catchUp();
    const status = await this.#during(this.#groups.status('g', signal));
    assert.partialDeepStrictEqual(status, { lagEvents: 0, parked: 0, replaying: 0, stall: null });
    for (const event of this.#random.shuffled([...this.#events.values()]).slice(0, 20)) {
      const { fates } = await this.#groups.fates({ ...event, after: '', limit: 1 }, signal, () =>
        Promise.resolve(true),
      );
      assert([event.state, 'unknown'].includes(fates[0]?.state ?? ''), `${JSON.stringify([event, fates])} differ`);
    }
  }

  async close(): Promise<void> {
    this.#leaveAll();
    await this.#during(this.#groups.stop());
    assert.equal(this.#memory.used, 0);
    await this.#pipeline.stop();
    await this.#store.close();
  }

  #newLeader(): ConsumerGroups {
    const parts = { pipeline: this.#pipeline, store: this.#store, clock: this.#clock, memory: this.#memory };
    return new ConsumerGroups({ ...parts, random: () => this.#random.fraction() });
  }

  async #append(count: number): Promise<void> {
    for (let n = 0; n < count; n++) {
      const streamId = `s-${this.#random.below(this.#streams)}`;
      const data = new Uint8Array(Number(this.#random.weighted({ '200': 300, '5000': 50, '500000': 1 })));
      const streams = [{ streamId, events: [proposed(this.#events.size, { data })], expectedVersion: ANY }];
      const [result] = await this.#pipeline.append({ streams, condition: null }, signal);
      assert(result !== undefined);
      const event: Known = { streamId, position: result.lastPosition, revision: result.lastRevision, state: 'due' };
      this.#events.set(event.position, event);
      this.#byStream.set(streamId, [...(this.#byStream.get(streamId) ?? []), event]);
    }
  }

  async #outage(events: number): Promise<void> {
    this.#isDown = true;
    await this.#append(events);
    await this.#catchUp();
    this.#isDown = false;
  }

  async #replay(): Promise<void> {
    await this.#during(this.#groups.unpark('g', { reason: 'replayed' }));
    const all = [...this.#events.values()];
    const due = this.#settings.parkedPolicy === 'hold' ? [] : all.filter(({ state }) => state === 'due');
    this.#mayOvertake = new Set(due.map(({ position }) => position));
    for (const event of all) if (event.state === 'failed') event.state = 'due';
  }

  async #seek(): Promise<void> {
    // The model does not know which held events are parked already, and so would stay.
    if (this.#settings.parkedPolicy === 'hold') await this.#replay();
    const all = [...this.#events.values()];
    const after = this.#random.pick(all)?.position ?? 0;
    const request = { name: 'g', id: randomUUID(), to: { kind: 'after', value: after } } as const;
    const outcome = await this.#during(this.#groups.seek(request));
    const skipped = all.filter(({ position, state }) => position <= after && state === 'due');
    const again = all.filter(({ position, state }) => position > after && state !== 'due');
    assert.equal(outcome.skippedMax, skipped.length);
    assert(outcome.repeatedMax >= again.length);
    assert.equal(outcome.parkedAgain, again.filter(({ state }) => state === 'failed').length);
    for (const event of skipped) event.state = 'skipped';
    for (const event of again) event.state = 'due';
    // Late acknowledgements change nothing.
    for (const [consumer, held] of this.#consumers) consumer.acknowledge(held.map(({ delivery }) => delivery));
    this.#consumers.clear();
  }

  async #stopAndStart(): Promise<void> {
    await this.#during(this.#groups.setStopped('g', true));
    for (let turns = 0; turns < 5; turns++) await this.#turn(1);
    const before = this.#deliveries;
    await this.#append(3);
    if (this.#random.chance(0.5)) await this.#changeLeader();
    for (let turns = 0; turns < 20; turns++) await this.#turn();
    assert.equal(this.#deliveries, before, 'a stopped consumer group has delivered');
    await this.#during(this.#groups.setStopped('g', false));
  }

  async #changeLeader(): Promise<void> {
    this.#leaveAll();
    await this.#during(this.#groups.stop());
    this.#groups = this.#newLeader();
  }

  #leaveAll(): void {
    for (const consumer of this.#consumers.keys()) consumer.leave(true, notServing('it has left'));
    this.#consumers.clear();
  }

  /** Runs until no event is left that may be delivered. */
  async #catchUp(): Promise<void> {
    const [reads, deliveries, events] = [this.#reads, this.#deliveries, this.#count('due')];
    for (let idle = 0; this.#hasDeliverable(); idle++) {
      const before = this.#deliveries;
      await this.#turn();
      if (this.#deliveries > before) idle = 0;
      assert(idle < IDLE_TURNS_MAX, `no progress with ${this.#count('due')} events`);
    }
    const used = this.#reads - reads;
    assert(used <= READS_PER_DELIVERY * events + 10, `${used} reads for ${this.#deliveries - deliveries} deliveries`);
  }

  #count(wanted: Known['state']): number {
    return [...this.#events.values()].filter(({ state }) => state === wanted).length;
  }

  #hasDeliverable(): boolean {
    return [...this.#byStream.values()].some((events) => this.#firstOpen(events)?.state === 'due');
  }

  #firstOpen(events: readonly Known[] = []): Known | undefined {
    const holds = this.#settings.parkedPolicy === 'hold';
    return events.find(({ state }) => state === 'due' || (holds && state === 'failed'));
  }

  /** Lets time pass, and lets each consumer settle its events with this probability. */
  async #turn(diligence = 0.7): Promise<void> {
    if (this.#consumers.size === 0) for (let n = this.#random.between(1, 3); n > 0; n--) await this.#join();
    await this.#tick();
    for (const [consumer, held] of this.#consumers) {
      if (!this.#random.chance(diligence)) continue;
      for (const { delivery, content } of held.splice(0)) {
        const event = this.#events.get(messageEvent(content).position);
        assert.equal(event?.state, 'due', `${JSON.stringify(event)} was delivered`);
        const hasOrder = isKeyed(this.#settings) || this.#settings.strategy === 'single';
        const first = this.#firstOpen(this.#byStream.get(event.streamId));
        if (hasOrder && !this.#mayOvertake.has(event.position)) assert.equal(event, first);
        this.#deliveries += 1;
        event.state = this.#isDown ? 'failed' : 'handled';
        if (this.#isDown) consumer.refuse(delivery, { kind: 'park' }, 'down');
        else consumer.acknowledge([delivery]);
        consumer.request(1);
      }
    }
  }

  async #join(): Promise<void> {
    const consumer = await this.#during(this.#groups.join('g', ''));
    const held: Dispatched[] = [];
    this.#consumers.set(consumer, held);
    consumer.request(this.#random.pick([1, 5, 100]) ?? 1);
    const slowness = this.#random.below(3);
    const receive = async (): Promise<never> => {
      for (;;) {
        held.push(...(await consumer.next()));
        for (let turns = slowness; turns > 0; turns--) await new Promise(setImmediate);
      }
    };
    receive().catch((error: unknown) => assert.match(String(error), /it has left|is being set/));
  }

  async #tick(): Promise<void> {
    this.#clock.advance(20);
    await new Promise(setImmediate);
  }

  /** Lets time pass until the work has ended. */
  async #during<T>(work: Promise<T>): Promise<T> {
    const ended = work.then(() => true);
    while ((await Promise.race([ended, this.#tick()])) !== true);
    return work;
  }
}
