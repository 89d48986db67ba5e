/**
 * Clients and subscribers of a simulated store over a CQL database. They call any node, try another
 * one after a failure, and record the history.
 */
import { isStoreError, StoreError } from '../../../../src/domain/errors.ts';
import type { ComposedPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import { RecordingClient } from '../../../support/client/recording-client.ts';
import type { HistoryRecorder } from '../../../support/client/recording-client.ts';
import type { AppendIntent, Workload } from '../../../support/client/workload.ts';
import type { Answer, HistoryLine } from '../../../support/history/history.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { NoAnswer } from '../whole/clients/client-call.ts';
import { appendAt, appendOf, eventsOf, readAt } from '../whole/clients/pipeline-calls.ts';
import type { SimulatedNode } from './simulated-node.ts';
import type { SimulatedNodes } from './simulated-nodes.ts';

const DATA_BYTES_MAX = 100;
const ATTEMPTS = 3;
/** Errors that promise that nothing was done. */
const REFUSALS = ['NOT_LEADER', 'NOT_SERVING', 'OVERLOADED'];
const GONE = new StoreError('CANCELLED', 'the client is gone', { reason: 'gone' });

export class SimulatedClients implements HistoryRecorder {
  readonly lines: HistoryLine[] = [];
  /** Ids of events with an attempt that was not refused. No others may be stored. */
  readonly possible = new Set<string>();
  /** Position of the next event that the subscriber expects. */
  delivered = 0;
  readonly #nodes: SimulatedNodes;
  readonly #random: SeededRandom;
  #clients = 0;

  constructor(nodes: SimulatedNodes, random: SeededRandom) {
    this.#nodes = nodes;
    this.#random = random;
  }

  now(): number {
    return this.#nodes.world.scheduler.now;
  }

  newClient(): number {
    return ++this.#clients;
  }

  add(line: HistoryLine): void {
    this.lines.push(line);
  }

  /** A client that sends an append to a leader with the probability `leader`. */
  client(workload: Workload, leader: number): RecordingClient {
    return new RecordingClient(
      {
        append: (intent) => this.#append(intent, leader),
        read: async (intent) => {
          const node = this.#nodes.pick(this.#random, 0);
          const answer = await this.ask(node, (pipeline, signal) => readAt(pipeline, intent, DATA_BYTES_MAX, signal));
          return typeof answer === 'string' ? null : answer;
        },
      },
      workload,
      this,
    );
  }

  /** Follows all events, at one node after the other. Never resolves. */
  async subscribe(): Promise<never> {
    for (;;) {
      await this.ask(this.#nodes.pick(this.#random, 0), async (pipeline, signal, isAwaited) => {
        const value = this.delivered - 1;
        const start = value < 0 ? ({ kind: 'beginning' } as const) : ({ kind: 'after', value } as const);
        for await (const message of pipeline.subscribe({ kind: 'all', filter: null, start }, signal)) {
          if (message.kind !== 'events' || !isAwaited()) continue;
          const events = eventsOf(message.batch, DATA_BYTES_MAX);
          const [now, from, ids] = [this.now(), events[0]?.position ?? 0, events.map(({ id }) => id)];
          if (ids.length > 0)
            this.add({ client: 'subscriber', call: now, ret: now, op: 'deliver', stream: null, from, ids });
          this.delivered = message.batch.lastPosition + 1;
        }
      });
      await this.#nodes.wait(30_000);
    }
  }

  async #append(intent: AppendIntent, leader: number): Promise<Answer | null> {
    const append = appendOf(intent, DATA_BYTES_MAX);
    for (let left = this.#random.between(1, ATTEMPTS); left > 0; left -= 1) {
      const node = this.#nodes.pick(this.#random, leader);
      const answer = await this.ask(node, (pipeline, signal) => appendAt(pipeline, append, intent, signal));
      if (answer !== 'refused') for (const id of intent.parts.flatMap(({ ids }) => ids)) this.possible.add(id);
      if (typeof answer !== 'string') return answer;
      await this.#nodes.wait(this.#random.between(1000, 150_000));
    }
    return null;
  }

  /** Calls a node. Damage and defects are violations. */
  ask<T>(
    node: SimulatedNode | undefined,
    work: (pipeline: ComposedPipeline, signal: AbortSignal, isAwaited: () => boolean) => Promise<T>,
  ): Promise<T | 'refused' | 'unknown'> {
    const { scheduler, violated } = this.#nodes.world;
    const pipeline = node?.pipeline ?? null;
    if (node === undefined || pipeline === null) return Promise.resolve('refused');
    const controller = new AbortController();
    let isAwaited = true;
    return new Promise((resolve) => {
      const answer = (value: T | 'refused' | 'unknown'): void => {
        isAwaited = false;
        scheduler.after(500, () => resolve(value));
      };
      scheduler.after(this.#random.between(200_000, 900_000), () => {
        if (!isAwaited) return;
        answer('unknown');
        node.later(0, () => controller.abort(GONE));
      });
      node.later(500, () => {
        work(pipeline, controller.signal, () => isAwaited).then(answer, (error: unknown) => {
          if (error instanceof NoAnswer) answer('unknown');
          else if (!isStoreError(error) || error.code.startsWith('STORAGE_')) violated(error);
          else answer(REFUSALS.includes(error.code) ? 'refused' : 'unknown');
        });
      });
    });
  }
}
