/**
 * Server projections over a store in memory, whose transactions a test can hold or break.
 */
import type { GraveyarClient } from '../../../src/client/index.ts';
import type { Append, AppendResult } from '../../../src/domain/append.ts';
import { Projections } from '../../../src/jobs/projections/projections.ts';
import type { ProjectionsOptions } from '../../../src/jobs/projections/projections.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { EventPipeline } from '../../../src/pipeline/event-pipeline.ts';
import type { Store } from '../../../src/storage/ports/store.ts';
import { InterruptedLeadership, UNSECURED } from '../consumer-groups/groups-subjects.ts';
import { startService } from '../grpc/grpc-service.ts';
import { MemoryStore } from '../store/memory-store.ts';

type Results = Promise<readonly AppendResult[]>;

/** A server that believes that it leads. */
export interface Leader {
  readonly client: GraveyarClient;
  readonly job: Projections;
  /** Gets each transaction of the job. */
  intercept: (store: () => Results, append: Append) => Results;
}

export class Scene extends AsyncDisposableStack {
  readonly store: Store;
  readonly pipeline: EventPipeline;

  private constructor(store: Store) {
    super();
    this.store = this.adopt(store, () => store.close());
    this.pipeline = this.adopt(createPipeline(store), (pipeline) => pipeline.stop());
  }

  static async open(store?: Store): Promise<Scene> {
    return new Scene(store ?? (await MemoryStore.open()));
  }

  /** Starts a leader. Earlier leaders go on, as if they did not know that they are deposed. */
  async lead(options: Partial<ProjectionsOptions> = {}): Promise<Leader> {
    const { store, pipeline } = this;
    const hooks: Pick<Leader, 'intercept'> = { intercept: (go) => go() };
    const append: EventPipeline['append'] = (one, signal) => hooks.intercept(() => pipeline.append(one, signal), one);
    const intercepted = Object.create(pipeline, { append: { value: append } }) as EventPipeline;
    const leadership = new InterruptedLeadership();
    const job = new Projections({ ...UNSECURED, store, leadership, pipeline: intercepted, ...options });
    const service = await startService({ pipeline, projections: job });
    this.defer(service.stop);
    this.defer(() => job.close());
    return Object.assign(hooks, { client: service.client(), job });
  }

  /** Returns whether any record has the text, even one that is deleted or superseded. */
  async holds(text: string): Promise<boolean> {
    for await (const chunk of this.store.records(0)) {
      if (chunk.some(({ bytes }) => Buffer.from(bytes).includes(text))) return true;
    }
    return false;
  }
}
