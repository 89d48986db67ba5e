/**
 * A client's call to a member over the simulated network. Either the answer arrives, or the client
 * times out and does not know the outcome.
 */
import { isStoreError, StoreError } from '../../../../../src/domain/errors.ts';
import type { ComposedPipeline } from '../../../../../src/pipeline/create-pipeline.ts';
import { Violation } from '../../virtual/violation.ts';
import type { WholeMachine } from '../machine.ts';
import { machineAt } from '../world.ts';
import type { WholeWorld } from '../world.ts';

/** No answer arrived in time. */
export class NoAnswer extends Error {
  override readonly name = 'NoAnswer';
}

/**
 * The machine that a client should try next, according to an error that leaves the outcome open;
 * null: any. Throws a {@link Violation} for errors that members must not return.
 */
export function machineAfter(world: WholeWorld, error: unknown, machine: WholeMachine): WholeMachine | null {
  if (error instanceof NoAnswer) return null;
  const harmless = ['CANCELLED', 'DEADLINE_EXCEEDED', 'STORAGE_IO'];
  if (!isStoreError(error) || !(error.retryable || harmless.includes(error.code))) {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    throw new Violation('members return only allowed errors', `${machine.run} returned ${text}`);
  }
  const endpoint = error.is('NOT_LEADER') ? error.details.endpoint : null;
  return endpoint === null ? null : machineAt(world, endpoint);
}

/** Calls the machine. Rejects with the member's error or with {@link NoAnswer}. */
export function callMember<T>(
  world: WholeWorld,
  client: number,
  machine: WholeMachine,
  timeoutMicros: number,
  work: (pipeline: ComposedPipeline, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { network, scheduler } = world;
  const over = new AbortController();
  let answered = false;
  return new Promise<T>((resolve, reject) => {
    network.call(client, machine.number, () => {
      const { process } = machine;
      if (process === null) return;
      machine.perform(process, () => {
        const { pipeline } = process;
        if (pipeline === null) return;
        const answer = (action: () => void): void => {
          network.call(machine.number, client, action);
        };
        work(pipeline, over.signal).then(
          (value) => {
            answer(() => {
              answered = true;
              resolve(value);
            });
          },
          (error: unknown) => {
            answer(() => {
              answered = true;
              reject(error instanceof Error ? error : new Error(String(error)));
            });
          },
        );
      });
    });
    scheduler.after(timeoutMicros, () => {
      if (!answered) reject(new NoAnswer('no answer arrived'));
      // The client closes the connection. The member notices unless the network loses that message.
      network.call(client, machine.number, () => {
        const { process } = machine;
        if (process === null) return;
        machine.perform(process, () => {
          over.abort(new StoreError('CANCELLED', 'the client is gone', { reason: 'gone' }));
        });
      });
    });
  });
}
