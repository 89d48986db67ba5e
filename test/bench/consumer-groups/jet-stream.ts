/**
 * Measures how fast consumers get the messages of a JetStream stream through one durable pull
 * consumer, and acknowledge each of them.
 */
import { eventually } from '../../support/eventually.ts';
import { repeat, upTo } from '../measure.ts';
import { NatsConnection, STREAM } from '../peers/nats.ts';

const CONSUMER = 'workers';
const PAYLOAD = 'x'.repeat(256);
const SUBJECTS = 1000;
/** Messages that one request asks for. */
const BATCH = 500;
/** Unacknowledged messages of one consumer, as in our own measurement. */
const IN_FLIGHT = 1000;
const EXPIRES_NANOS = 30_000_000_000;

/** Publishes messages, and waits until all are acknowledged. */
export async function fillStream(address: string, count: number): Promise<void> {
  const connection = await NatsConnection.open(address);
  await repeat(1024, upTo(count), async (n) => {
    const answer = await connection.request(`${STREAM}.${n % SUBJECTS}`, PAYLOAD, 30_000);
    if (!answer.includes('"seq"')) throw new Error(`NATS refused a message: ${answer}`);
  });
  connection.close();
}

/**
 * Returns the messages per second of all consumers together: until the last one was delivered, and
 * until the server had processed its acknowledgement.
 */
export async function consumeStream(
  address: string,
  count: number,
  consumers: number,
): Promise<Record<'delivered' | 'settled', number>> {
  const connections = await Promise.all(Array.from({ length: consumers }, () => NatsConnection.open(address)));
  const [first] = connections;
  if (first === undefined) throw new Error('there must be a consumer');
  await first.request(`$JS.API.CONSUMER.DELETE.${STREAM}.${CONSUMER}`, '', 10_000);
  const pending = consumers * IN_FLIGHT;
  const config = { durable_name: CONSUMER, ack_policy: 'explicit', deliver_policy: 'all', max_ack_pending: pending };
  const request = JSON.stringify({ stream_name: STREAM, config });
  const created = await first.request(`$JS.API.CONSUMER.DURABLE.CREATE.${STREAM}.${CONSUMER}`, request, 10_000);
  if (created.includes('"error"')) throw new Error(`NATS refused the consumer: ${created}`);
  const started = performance.now();
  await new Promise<void>((resolve) => {
    let acknowledged = 0;
    for (const connection of connections) {
      let [left, fetches] = [0, 0];
      const fetch = (): void => {
        left = BATCH;
        const wanted = JSON.stringify({ batch: BATCH, expires: EXPIRES_NANOS });
        connection.tell(`$JS.API.CONSUMER.MSG.NEXT.${STREAM}.${CONSUMER}`, `fetch.${fetches++}`, wanted);
      };
      connection.consumed = ({ reply }) => {
        connection.tell(reply, '', '+ACK');
        acknowledged += 1;
        if (acknowledged === count) resolve();
        if (--left === 0) fetch();
      };
      fetch();
    }
  });
  const rate = (): number => count / ((performance.now() - started) / 1000);
  const delivered = rate();
  // Our workers end only when the server has processed their acknowledgements, too.
  await eventually('NATS to process all acknowledgements', async () => {
    const info = await first.request(`$JS.API.CONSUMER.INFO.${STREAM}.${CONSUMER}`, '', 30_000);
    return info.includes('"num_ack_pending":0,');
  });
  const settled = rate();
  for (const connection of connections) connection.close();
  return { delivered, settled };
}
