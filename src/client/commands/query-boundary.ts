/**
 * The events that match a query, as a consistency boundary.
 *
 * Every attempt reads all of them. A condition notices only added events, so a kept state would
 * miss that a deletion or an erasure has freed a name.
 */
import { CompiledQuery } from '../../domain/query/compiled-query.ts';
import { fieldTexts } from '../../domain/query/query.ts';
import type { Query } from '../../domain/query/query.ts';
import { defined } from '../../lib/assert.ts';
import { checkKeys, checkText } from '../arguments.ts';
import { StoreChangedError } from '../errors.ts';
import { eventMessage } from '../new-event.ts';
import type { QueryInput } from '../read/request-fields.ts';
import { suggestIndex } from '../read/search.ts';
import type { DomainEvent } from '../typed/typed-event.ts';
import type { UntypedClient } from '../typed/untyped-client.ts';
import type { Boundary, FoldedState, NextCall } from './boundary.ts';
import type { DeciderRunner } from './decider.ts';
import type { TurnKeys } from './turns.ts';

/** Decides on the events of all streams that match `query`, and appends to `streamId`. */
export interface QueryTarget {
  readonly streamId: string;
  readonly query: QueryInput;
}

/** Throws InvalidArgumentError. */
export function queryBoundary<State, E extends DomainEvent>(
  client: UntypedClient,
  runner: DeciderRunner<State, never, E>,
  target: QueryTarget,
  nextCall: NextCall,
): Boundary<State> {
  checkKeys(target, ['streamId', 'query'], 'target');
  const streamId = checkText(target.streamId, 'target.streamId');
  const query = runner.storedQuery(target.query, 'target.query');
  const compiled = new CompiledQuery(query);
  let folded: FoldedState<State> | null = null;
  const load = async (): Promise<FoldedState<State>> => {
    const read = client.readAll({ ...nextCall(), filter: { kind: 'query', query } });
    folded = { held: runner.initial(), last: null, store: null };
    try {
      for await (const batch of read.batches()) {
        folded = { held: runner.evolveStored(folded.held, batch), last: batch.at(-1) ?? null, store: read.store };
      }
    } catch (error) {
      if (error instanceof StoreChangedError) return load();
      throw suggestIndex(error, () => query);
    }
    return folded;
  };
  return {
    streamId,
    isStream: false,
    query,
    keys: keysOf(streamId, query),
    cached: () => null,
    load,
    includes: (event) => {
      const content = compiled.hasFields ? eventMessage(event, '', 0) : {};
      return compiled.test({ ...content, type: event.type, tags: [...new Set(event.tags)] });
    },
    async append(events) {
      const condition = { query, afterPosition: folded?.last?.position };
      const [result] = await client.transaction([{ streamId, events }], {
        ...nextCall(),
        condition,
        store: folded?.store,
      });
      return defined(result, 'a result for the only part');
    },
  };
}

/** Subsets are formed of at most this many tags, because more tags have too many subsets. */
const COMBINED_TAGS_MAX = 6;

/**
 * Two queries overlap if an item of one has all tags of an item of the other. A common tag is not
 * enough, because all commands of a tenant may have one. A field counts as a tag here.
 */
function keysOf(streamId: string, { items }: Query): TurnKeys {
  const keyOf = (tags: readonly string[]): string => `tags ${JSON.stringify(tags)}`;
  const sets = items.map((item) => [...new Set([...item.tags, ...fieldTexts(item)])].sort());
  return { exclusive: sets.map(keyOf), shared: [`stream ${streamId}`, ...sets.flatMap(subsetsOf).map(keyOf)] };
}

function subsetsOf(tags: readonly string[]): string[][] {
  if (tags.length > COMBINED_TAGS_MAX) return [[], ...tags.map((tag) => [tag])];
  return tags.reduce<string[][]>((subsets, tag) => subsets.flatMap((subset) => [subset, [...subset, tag]]), [[]]);
}
