/**
 * What follows the orders of a soak: a subscription, a read model, two consumer groups, a webhook
 * and two server projections. They all live through restarts of members.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { DatabaseSync } from 'node:sqlite';
import { sqliteDatabase } from '../../../src/client/index.ts';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';
import { SECRET, verified } from '../../support/webhooks/verify.ts';
import { WAIT_MILLIS } from './soak-cluster.ts';

const filter = { kind: 'stream-prefix', prefix: 'order-' } as const;
const FOLLOWERS = ['subscription', 'read model', 'group', 'group with due times', 'webhook'] as const;
const COUNT = '$init: () => ({ n: 0 })';
const SCRIPTS = {
  total: `fromCategory('order').when({ ${COUNT}, placed(s, e) { s.n++; linkTo('links', e) } })`,
  each: `fromCategories('order', 'basket').foreachStream().when({ ${COUNT}, placed(s) { s.n++ } })`,
};

export class Followers {
  readonly #client: GraveyarClient;
  readonly #stopped = new AbortController();
  /** The deliveries that are still due, each as a follower's name and an event id. */
  readonly #due = new Set<string>();
  #orders = 0;
  readonly #receiver = createServer((request, response) => {
    let body = '';
    request.setEncoding('utf8').on('data', (text: string) => (body += text));
    request.on('end', () => {
      for (const { data } of verified(body, request.headers))
        this.#received('webhook', { id: (data as { buyer: string }).buyer });
      response.writeHead(204).end();
    });
  });

  constructor(client: GraveyarClient) {
    this.#client = client;
  }

  async start(): Promise<void> {
    const client = this.#client;
    const { signal } = this.#stopped;
    await once(this.#receiver.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(this.#receiver.address() as AddressInfo).port}/`;
    await client.groups.create('pushed', {
      filter,
      settings: { delayMillis: 200 },
      webhook: { url, secret: SECRET, batchMax: 20 },
    });
    await client.groups.create('pulled', { filter });
    await client.groups.create('timed', { filter, settings: { dueAt: { metadata: 'dueAt' } } });
    for (const [name, script] of Object.entries(SCRIPTS))
      await client.serverProjections.create(name, script, { emit: true });
    const model = client.typed<{ type: 'placed' }>().readModel({
      name: 'orders',
      version: 1,
      database: sqliteDatabase(new DatabaseSync(':memory:')),
      filter,
      reset: () => undefined,
      handle: (event) => this.#received('read model', event),
    });
    const worker = client.consume('pulled', (event) => this.#received('group', event), { concurrency: 20, signal });
    const timed = client.consume('timed', (event) => this.#received('group with due times', event), { signal });
    const subscribe = async (): Promise<void> => {
      for await (const event of client.subscribe({ filter }, { signal })) this.#received('subscription', event);
    };
    Promise.all([model.run({ signal }), worker.finished, timed.finished, subscribe()]).catch((error: unknown) => {
      this.#stopped.abort(error);
    });
  }

  /** Notes the event id of an order before it is appended. */
  expect(id: string): void {
    this.#orders += 1;
    for (const name of FOLLOWERS) this.#due.add(`${name} ${id}`);
  }

  /** Resolves when every follower has every order. Rejects if one has failed or has miscounted. */
  async untilCaughtUp(): Promise<void> {
    const { signal } = this.#stopped;
    await eventually('the followers', () => this.#due.size === 0 || signal.aborted, WAIT_MILLIS).catch(
      (cause: unknown) => {
        throw new Error(`these deliveries are missing: ${[...this.#due].join(', ')}`, { cause });
      },
    );
    signal.throwIfAborted();
    await this.#client.serverProjections.state('each', { partition: 'order-0', atLeast: 'end' });
    const { state } = await this.#client.serverProjections.state('total', { atLeast: 'end' });
    assert.deepEqual(state, { n: this.#orders });
  }

  stop(): void {
    this.#stopped.abort();
    this.#receiver.close().closeAllConnections();
  }

  #received(name: (typeof FOLLOWERS)[number], { id }: { readonly id: string }): void {
    this.#due.delete(`${name} ${id}`);
  }
}
