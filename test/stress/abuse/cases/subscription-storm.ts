/** More subscriptions at once than a small server has memory for, by clients that read them. */
import { GraveyarClient } from '../../../../src/client/index.ts';
import { memoryCase } from '../memory-case.ts';
import type { Attack } from '../memory-case.ts';

const CONNECTIONS = 10;
const SUBSCRIPTIONS = 5_000;
const STORED_MB = 20;

/** Subscribes, and reads until the time is over. */
export const subscribeMany: Attack = async (context, address, millis) => {
  const clients = Array.from({ length: CONNECTIONS }, () => new GraveyarClient(address));
  const over = new AbortController();
  context.defer(() => over.abort());
  context.defer(() => {
    for (const client of clients) client.close();
  });
  let messages = 0;
  let failed = 0;
  const subscriptions = Array.from({ length: SUBSCRIPTIONS }, async (_, index) => {
    const target = index % 2 === 0 ? { after: 'end' as const } : {};
    try {
      for await (const message of clients[index % CONNECTIONS]?.subscribe(target, { signal: over.signal }) ?? []) {
        messages += message.position >= 0 ? 1 : 0;
      }
    } catch {
      if (!over.signal.aborted) failed += 1;
    }
  });
  await new Promise((resolve) => setTimeout(resolve, millis));
  over.abort();
  await Promise.all(subscriptions);
  for (const client of clients) client.close();
  return `${SUBSCRIPTIONS} subscriptions, ${failed} failed, ${messages} messages`;
};

/** Half of the subscriptions then have much to catch up with, and wait for memory. */
const fillAndSubscribe: Attack = async (context, address, millis) => {
  const client = new GraveyarClient(address);
  context.defer(() => client.close());
  for (let round = 0; round < STORED_MB; round++) {
    await Promise.all(
      Array.from({ length: 250 }, () => client.append('stored', [{ type: 't', data: Buffer.alloc(4_000) }])),
    );
  }
  return subscribeMany(context, address, millis);
};

export default memoryCase(
  'subscription-storm',
  `${SUBSCRIPTIONS} subscriptions at once, over ${STORED_MB} MB.`,
  fillAndSubscribe,
);
