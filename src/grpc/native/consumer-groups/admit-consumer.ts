/**
 * Checks the rights of a consumer, when it joins and for as long as its call lasts. A consumer
 * group that is left without consumers for lack of rights says so in its status.
 */
import type { ConsumerGroups } from '../../../jobs/consumer-groups/consumer-groups.ts';
import type { ServedCall } from '../../calls/identified-call.ts';

/** Rejects unless the caller may consume. Calls `end` when it no longer may. */
export async function admitConsumer(
  { admitted }: ServedCall,
  groups: ConsumerGroups,
  name: string,
  end: (error: unknown) => void,
): Promise<void> {
  if (admitted === null) return;
  try {
    await admitted.consumes(name, await groups.source(name), (error) => {
      end(error);
      void groups.refused(name, error);
    });
  } catch (error) {
    await groups.refused(name, error);
    throw error;
  }
}
