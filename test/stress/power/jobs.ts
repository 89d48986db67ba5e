/**
 * The background jobs of a busy store: an index, a projection that must count each fed event
 * exactly once, and a consumer group that must deliver each at least once.
 */
import type { GraveyarClient } from '../../../src/client/index.ts';
import { checkEvents } from './check-events.ts';
import type { Checking } from './check-events.ts';
import { EMITTED, FED } from './knowledge.ts';
import type { Knowledge } from './knowledge.ts';
import { connect } from './member.ts';
import type { Member } from './member.ts';
import { owed, Violation } from './violation.ts';

const [PROJECTION, GROUP] = ['counter', 'workers'];

const SCRIPT = `fromCategory('${FED.slice(0, -1)}').when({
  $init: () => ({ n: 0 }),
  noted(state, event) {
    emit('${EMITTED}' + (state.n % 3), 'counted', { n: state.n++, id: event.eventId });
  },
});`;

/** Creates the jobs. */
export async function createJobs(members: readonly Member[]): Promise<void> {
  using client = connect(members);
  await client.indexes.create('customer', { data: 'customers' });
  await client.serverProjections.create(PROJECTION, SCRIPT, { emit: true });
  await client.groups.create(GROUP, { filter: { kind: 'stream-prefix', prefix: FED } });
}

/** Takes events from the consumer group until the signal is aborted. */
export async function consume(client: GraveyarClient, { delivered }: Knowledge, signal: AbortSignal): Promise<void> {
  await client.consume(GROUP, ({ id }) => void delivered.add(id), { concurrency: 50, signal }).finished;
}

/** Waits for the jobs, and checks their results and all events of the member. */
export async function checkJobs(member: Member, members: readonly Member[], checking: Checking): Promise<void> {
  using client = connect(members);
  const projections = client.serverProjections;
  await owed('the end of the projection', async () => (await projections.get(PROJECTION)).lagPositions === 0);
  const events = await checkEvents(member, checking);
  const fed = events.filter(({ streamId }) => streamId.startsWith(FED));
  const output = events.flatMap(({ counted }) => counted ?? []).sort((a, b) => a.n - b.n);
  const { state } = await projections.state(PROJECTION);
  const counted = (state as { n: number } | null | undefined)?.n ?? 0;
  const isInOrder = output.every(({ n, id }, at) => n === at && id === fed[at]?.id);
  if (output.length !== fed.length || counted !== fed.length || !isInOrder) {
    const order = isInOrder ? 'in order' : 'out of order';
    throw new Violation(
      `of ${fed.length} events, the projection has counted ${counted}, and emitted ${output.length} ${order}`,
    );
  }

  const { knowledge } = checking;
  const stopping = new AbortController();
  const isDelivered = (): boolean => fed.every(({ id }) => knowledge.delivered.has(id));
  await Promise.all([
    consume(client, knowledge, stopping.signal),
    owed('the delivery of all events to the consumer group', isDelivered).finally(() => stopping.abort()),
  ]);
}
