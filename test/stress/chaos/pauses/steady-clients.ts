/**
 * A writer, a reader and a subscriber for each member. They have default settings and all
 * addresses, with that member's first. Each makes one kind of call, so no other kind hides a pause.
 */
import { GraveyarClient } from '../../../../src/client/index.ts';
import { isUnknown } from '../../../support/client/sdk-clients.ts';
import { pause } from '../../../support/within.ts';
import type { Pauses } from './pauses.ts';

/** The checker of histories leaves out streams that begin with `life-`. */
const STREAM = 'life-steady';
const REST_MILLIS = 250;

type Work = (client: GraveyarClient, progress: () => void, signal: AbortSignal) => Promise<void>;

const WORKS: Readonly<Record<string, Work>> = {
  writer: repeated((client) => client.append(STREAM, [{ type: 'tested' }])),
  reader: repeated((client) => client.readAll({ direction: 'backwards', limit: 1 }).toArray()),
  subscriber: async (client, progress, signal) => {
    try {
      for await (const _ of client.subscribe({ stream: STREAM }, { signal })) progress();
    } catch (error) {
      if (error !== signal.reason) throw error;
    }
  },
};

/** Works until the signal is aborted. Rejects when a client gets an unexpected error. */
export async function runSteadyClients(
  addresses: readonly string[],
  pauses: Pauses,
  signal: AbortSignal,
): Promise<void> {
  const running = addresses.flatMap((_, first) =>
    Object.entries(WORKS).map(async ([kind, work]) => {
      using client = new GraveyarClient([...addresses.slice(first), ...addresses.slice(0, first)]);
      const progress = (): void => pauses.progress(`${kind} ${first + 1}`);
      progress();
      await work(client, progress, signal);
    }),
  );
  await Promise.all(running);
}

function repeated(call: (client: GraveyarClient) => Promise<unknown>): Work {
  return async (client, progress, signal) => {
    while (!signal.aborted) {
      try {
        await call(client);
        progress();
      } catch (error) {
        if (!isUnknown(error)) throw error;
      }
      await pause(REST_MILLIS, signal);
    }
  };
}
