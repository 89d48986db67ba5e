/** The steps of the recorded programs that manage projections and ask for their states. */
import { ConcurrencyLimit } from '../../../../../src/lib/flow/concurrency-limit.ts';
import { ProjectionsService as Projections } from '../../../../../src/wire/gen/bigint/kurrent/v1/projectionmanagement.ts';
import type { Method } from '../../../../support/kurrent/json-client.ts';
import { failure, pick } from './notation.ts';
import type { Operations, ProgramRun } from './program-run.ts';

interface Definition {
  readonly script: string;
  readonly emit?: boolean;
  readonly mode?: 'transient';
}

/** EventStoreDB may never answer when projections are created or deleted at the same time. */
const oneAtATime = new ConcurrencyLimit(1);

export function projectionSteps({ client, cleanUp }: ProgramRun): Operations {
  async function change(method: Method<unknown>, options: object): Promise<void> {
    await client.one(method, options);
  }
  const disable = (name: string, { abort = false } = {}): Promise<void> =>
    change(Projections.disable, { name, writeCheckpoint: !abort });
  const drop = (name: string): Promise<void> =>
    oneAtATime.run(() => change(Projections.delete, { name, deleteStateStream: true, deleteCheckpointStream: true }));

  return {
    project(name: string, { script, emit = true, mode }: Definition) {
      cleanUp.defer(async () => {
        // The server refuses these calls if the program has left no such projection.
        await disable(name).catch(failure);
        await drop(name).catch(failure);
      });
      const kind = mode === undefined ? { continuous: { name, emitEnabled: emit } } : { [mode]: { name } };
      return oneAtATime.run(() => change(Projections.create, { query: script, ...kind }));
    },
    update(name: string, { script, emit }: Definition) {
      const emitOption = emit === undefined ? { noEmitOptions: {} } : { emitEnabled: emit };
      return change(Projections.update, { name, query: script, ...emitOption });
    },
    enable: (name: string) => change(Projections.enable, { name }),
    reset: (name: string) => change(Projections.reset, { name }),
    disable,
    drop,
    state: async (name: string, { partition }: { partition?: string }) => ({
      value: (await client.one(Projections.state, { name, partition })).state as unknown,
    }),
    result: async (name: string, { partition }: { partition?: string }) => ({
      value: (await client.one(Projections.result, { name, partition })).result as unknown,
    }),
    async status(name: string, { fields = [] }: { fields?: string[] }) {
      const { details = {} } = await client.one(Projections.statistics, { name });
      return pick(details, ['status', ...fields]);
    },
  };
}
