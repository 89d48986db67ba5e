/**
 * The events that match a query, as a consistency boundary.
 *
 * Every attempt reads all of them. A condition notices only added events, so a kept state would
 * miss that a deletion or an erasure has freed a name.
 */
import { defined } from '../../lib/assert.ts';
import { checkKeys, checkText } from '../arguments.ts';
import { queryMessage } from '../read/read-requests.ts';
import type { DomainEvent } from '../typed/typed-event.ts';
import type { UntypedClient } from '../typed/untyped-client.ts';
import type { Boundary, Mark, NextCall } from './boundary.ts';
import type { Rules } from './decider.ts';
import { hold } from './held-state.ts';

/** Decides on the events of all streams that match `query`, and appends to `streamId`. */
export interface QueryTarget {
  readonly streamId: string;
  readonly query: {
    readonly items: readonly { readonly types?: readonly string[]; readonly tags?: readonly string[] }[];
  };
}

/** Throws InvalidArgumentError. */
export function queryBoundary<State, E extends DomainEvent>(
  client: UntypedClient,
  rules: Rules<State, never, E>,
  target: QueryTarget,
  nextCall: NextCall,
): Boundary<State> {
  checkKeys(target, ['streamId', 'query'], 'target');
  const streamId = checkText(target.streamId, 'target.streamId');
  const query = queryMessage(target.query, 'target.query');
  let last: Mark | null = null;
  return {
    streamId,
    key: `query ${JSON.stringify(query)}`,
    cached: () => null,
    async load() {
      let state = rules.initial();
      last = null;
      for await (const batch of client.readAll({ ...nextCall(), filter: { kind: 'query', query } }).batches()) {
        state = rules.afterStored(state, batch);
        last = batch.at(-1) ?? last;
      }
      return { held: hold(state), last };
    },
    includes: ({ type, tags = [] }) =>
      query.items.some(
        (item) =>
          (item.types.length === 0 || item.types.includes(type)) && item.tags.every((tag) => tags.includes(tag)),
      ),
    async append(events) {
      const condition = { query, afterPosition: last?.position };
      const [result] = await client.transaction([{ streamId, events }], { ...nextCall(), condition });
      return defined(result, 'a result for the only part');
    },
  };
}
