/**
 * The writes of the load. Each has an expected version that must hold, and tells the knowledge what
 * it has sent before the store can have it.
 */
import { randomUUID } from 'node:crypto';
import type { GraveyarClient, NewEvent } from '../../../src/client/index.ts';
import { nth } from '../../support/nth.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import { pause } from '../../support/within.ts';
import type { Counts } from './counts.ts';
import { DOOMED_EVENTS, FED, REMOVALS } from './knowledge.ts';
import type { Fate, Knowledge } from './knowledge.ts';

/** One of the load's loops. */
export interface Caller {
  readonly client: GraveyarClient;
  readonly random: SeededRandom;
  readonly signal: AbortSignal;
}

/** An event names customers below this number, and has the first of them as a tag. */
export const CUSTOMERS = 500;

type Event = NewEvent & { readonly id: string };

/** The writes to one store, through all of its power losses. */
export class Writes {
  readonly #knowledge: Knowledge;
  readonly #counts: Counts;
  readonly #customersPerEvent: number;
  readonly #streams = new Map<string, { next: number; unconfirmed?: Event[] }>();

  constructor(knowledge: Knowledge, counts: Counts, customersPerEvent: number) {
    this.#knowledge = knowledge;
    this.#counts = counts;
    this.#customersPerEvent = customersPerEvent;
  }

  /** Appends once. An append whose outcome is unknown is repeated, also after a power loss. */
  async append(caller: Caller, streamId: string): Promise<void> {
    const { random } = caller;
    const stream = this.#streams.get(streamId) ?? { next: 0 };
    this.#streams.set(streamId, stream);
    const bytes = streamId.startsWith(FED) ? random.between(0, 300) : drawBytes(random);
    const length = bytes > 6000 ? 1 : random.between(1, 4);
    const events = (stream.unconfirmed ??= Array.from({ length }, () => this.#event(random, bytes)));
    await this.#send(caller, streamId, events, stream.next);
    this.#streams.set(streamId, { next: stream.next + events.length });
  }

  /** Fills a new stream, and removes it or a part of it. */
  async remove(caller: Caller, kind: Fate['kind']): Promise<Fate> {
    const { client, random, signal } = caller;
    const stream = `doomed-${this.#knowledge.doomed.size}`;
    const fate: Fate = { kind, marker: `SECRET-${randomUUID()}`, step: 'appending' };
    const { hides, erases } = REMOVALS[kind];
    this.#knowledge.doomed.set(stream, fate);
    for (let revision = 0; revision < DOOMED_EVENTS; revision++) {
      const bytes = nth([100, 100, 3000, 40_000], random.below(4));
      const event = this.#event(random, bytes, revision < erases ? fate.marker : undefined);
      await this.#send(caller, stream, [event], revision);
    }
    // Meanwhile, the events may reach a table, the index or the archive.
    await pause(random.between(0, 150), signal);
    fate.step = 'sent';
    const options = { signal, reason: 'trial' };
    if (kind === 'truncate') await client.setStreamMetadata(stream, { truncateBefore: hides }, { signal });
    else if (kind === 'erase-events') fate.erasure = await client.eraseEvents(stream, [[0, erases - 1]], options);
    else if (kind === 'erase-stream') fate.erasure = await client.eraseStream(stream, options);
    else await client.deleteStream(stream, { tombstone: kind === 'tombstone', signal });
    fate.step = 'acknowledged';
    this.#counts.removals++;
    return fate;
  }

  /** Waits until the store reports an acknowledged erasure as done. Ignores any other fate. */
  async finishErasure(client: GraveyarClient, fate: Fate, signal: AbortSignal): Promise<void> {
    if (fate.erasure === undefined || fate.step !== 'acknowledged') return;
    await client.untilErased(fate.erasure, { signal });
    fate.step = 'erased';
    this.#counts.erasuresDone++;
  }

  #event(random: SeededRandom, bytes: number, marker?: string): Event {
    const id = randomUUID();
    const customers = Array.from({ length: this.#customersPerEvent }, () => random.below(CUSTOMERS));
    const data = Buffer.from(JSON.stringify({ customers, marker, text: id.repeat(Math.ceil(bytes / id.length)) }));
    this.#knowledge.sent(id, data);
    return {
      id,
      type: 'noted',
      contentType: 'application/json',
      data,
      tags: [marker ?? `customer:${nth(customers, 0)}`],
    };
  }

  async #send({ client, signal }: Caller, streamId: string, events: readonly Event[], next: number): Promise<void> {
    const expectedVersion = next === 0 ? 'no-stream' : next - 1;
    const { lastPosition } = await client.append(streamId, events, { expectedVersion, signal });
    const first = lastPosition - events.length + 1;
    for (const [at, { id }] of events.entries()) {
      this.#knowledge.placed({ id, streamId, revision: next + at, position: first + at });
    }
    this.#counts.acknowledged += events.length;
  }
}

/** Some events span sectors, some span blocks of RocksDB's log, and a few get their own file. */
function drawBytes(random: SeededRandom): number {
  const kind = random.weighted({ small: 700, sectors: 260, blocks: 39, file: 1 });
  if (kind === 'file') return 2_200_000;
  if (kind === 'blocks') return random.between(33_000, 200_000);
  return kind === 'sectors' ? random.between(1000, 6000) : random.between(0, 300);
}
