/**
 * Withholds events from a consumer whose user may not read them.
 */
import { isStoreError } from '../../../domain/errors.ts';
import type { Dispatched } from '../../../jobs/consumer-groups/dispatch/delivery.ts';
import type { GroupConsumer } from '../../../jobs/consumer-groups/group-consumer.ts';
import type { ServedCall } from '../../calls/identified-call.ts';

/** Rejects if there is an event among them that the caller may not read. Others get them then. */
export async function checkDeliveries(
  { admitted }: ServedCall,
  group: string,
  consumer: GroupConsumer,
  dispatched: readonly Dispatched[],
): Promise<void> {
  if (admitted === null) return;
  try {
    await admitted.groups.checkEvents(group, () => new Set(dispatched.map(({ streamId }) => streamId)));
    consumer.mayRead();
  } catch (error) {
    // The consumer has not seen them, so this does not count as an attempt.
    if (isStoreError(error) && error.is('PERMISSION_DENIED')) consumer.mayNotRead(error.message);
    else consumer.leave(true);
    throw error;
  }
}
