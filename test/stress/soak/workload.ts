/**
 * The load of a soak, in rounds of a fixed number of operations. A round ends when all followers
 * have its events, so a slow machine runs fewer rounds, and builds up no backlog.
 *
 * Invariant: the live data is the same after each round, once the retentions are full.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { NewEvent } from '../../../src/client/index.ts';
import { nth } from '../../support/nth.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import { Followers } from './followers.ts';
import type { Counts } from './judge.ts';
import { KurrentVisitor } from './kurrent-visitor.ts';
import { httpGet } from './soak-cluster.ts';
import type { SoakCluster } from './soak-cluster.ts';

const names = (prefix: string, length: number): string[] => Array.from({ length }, (_, n) => `${prefix}-${n}`);
const ORDERS = names('order', 20);
const METERS = names('meter', 40);
const READINGS_PER_METER = 4;
const KEPT_EVENTS = 3;

export class Workload {
  readonly counts: Counts = { events: 0, rememberedAppends: 0, deletions: 0, erasures: 0, changes: 0 };
  /** The position of the newest erasure. */
  erasure = 0;
  readonly #cluster: SoakCluster;
  readonly #random: SeededRandom;
  readonly #followers: Followers;
  #kurrent: KurrentVisitor | null = null;
  #round = 0;

  constructor(cluster: SoakCluster, random: SeededRandom) {
    this.#cluster = cluster;
    this.#random = random;
    this.#followers = new Followers(cluster.members.client());
  }

  async start(): Promise<void> {
    const { client } = this.#cluster;
    const byCount = [...ORDERS, 'links', 'person', 'tally', 'kurrent'];
    await Promise.all([
      ...byCount.map((id) => client.setStreamMetadata(id, { maxCount: KEPT_EVENTS, forgetRemovedIds: true })),
      ...METERS.map((id) => client.setStreamMetadata(id, { maxAgeSeconds: 1, forgetRemovedIds: true })),
      client.setStreamMetadata('claims', { maxCount: KEPT_EVENTS }),
      client.indexes.create('buyer', { data: 'buyer' }),
    ]);
    await this.#followers.start();
  }

  /** Runs a round of the operations that the SDK repeats by itself when a member goes away. */
  async round(): Promise<void> {
    const { client } = this.#cluster;
    this.#round += 1;
    const basket = `basket-${this.#round}`;
    await Promise.all([this.#order(), this.#meter(), this.#claim(basket), this.#command(), this.#erase()]);
    await this.#followers.untilCaughtUp();
    await client.deleteStream(basket);
    // The basket's partition in a projection is deleted too.
    this.counts.deletions += 2;
  }

  /** Lets clients of all APIs come and go, with a new token and a new group. Needs all members. */
  async visit(): Promise<void> {
    const { client, members } = this.#cluster;
    const node = nth(members.nodes, this.#random.below(members.nodes.length));
    const token = await client.access.createToken('admin');
    using visitor = new GraveyarClient(node.address, {
      ...members.clientOptions,
      credentials: { token: token.secret },
    });
    this.#kurrent ??= new KurrentVisitor(this.#cluster);
    const group = `visit-${token.id}`;
    await this.#kurrent.visit(group, () => httpGet(this.#cluster, node, '/metrics'));
    assert.notEqual((await visitor.readStream('kurrent').toArray()).length, 0);
    assert.match(await httpGet(this.#cluster, node, '/api/v1/streams/kurrent/events'), /visited/);
    await client.access.revokeToken(token.id);
    this.counts.events += 1;
    this.counts.changes += 4;
    // A consumer group has a stream of checkpoints.
    this.counts.deletions += 1;
  }

  async stop(): Promise<void> {
    this.#followers.stop();
    await this.#kurrent?.close();
  }

  #event(buyer = randomUUID()): NewEvent {
    this.counts.events += 1;
    const data = { buyer, note: 'n'.repeat(this.#random.between(100, 300)) };
    const metadata = { correlationId: buyer, dueAt: new Date(Date.now() + this.#random.between(-100, 500)) };
    return { id: buyer, type: 'placed', data, metadata, tags: [`buyer:${buyer}`] };
  }

  async #order(): Promise<void> {
    const { client } = this.#cluster;
    const place = async (streamId: string): Promise<string> => {
      const id = randomUUID();
      this.#followers.expect(id);
      await client.append(streamId, [this.#event(id)]);
      assert.equal((await client.readStream(streamId).toArray()).at(-1)?.id, id);
      return id;
    };
    const value = nth(await Promise.all(this.#random.shuffled(ORDERS).map(place)), 0);
    const found = await client.readAll({ filter: { kind: 'search', data: { key: 'buyer', value } } }).toArray();
    assert.equal(found.map(({ id }) => id).join(), value);
  }

  async #meter(): Promise<void> {
    const session = this.#cluster.client.session();
    const streams = this.#random.shuffled(METERS.flatMap((id) => Array<string>(READINGS_PER_METER).fill(id)));
    await Promise.all(streams.map((id) => session.append(id, [this.#event()])));
    await session.close();
  }

  async #claim(basket: string): Promise<void> {
    const id = randomUUID();
    const parts = [
      { streamId: 'claims', events: [this.#event(id)] },
      { streamId: basket, events: [this.#event()] },
    ];
    await this.#cluster.client.transaction(parts, {
      condition: { query: { items: [{ types: [], tags: [`buyer:${id}`] }] } },
    });
    this.counts.rememberedAppends += parts.length;
  }

  async #command(): Promise<void> {
    const tally = this.#cluster.client.typed<{ type: 'counted'; data: number }>().commandHandler({
      initialState: () => 0,
      evolve: (_, { data }) => data,
      decide: (step: number, count) => ({ type: 'counted', data: count + step }),
    });
    assert.equal((await tally.handle('tally', 1)).state, this.#round);
    this.counts.events += 1;
  }

  async #erase(): Promise<void> {
    const { client } = this.#cluster;
    const { lastRevision } = await client.append('person', [this.#event()]);
    this.erasure = await client.eraseEvents('person', [lastRevision], { reason: 'soak' });
    this.counts.erasures += 1;
  }
}
