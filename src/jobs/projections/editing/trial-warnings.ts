/**
 * What the steps of a trial do not show: why there are none, and how the saved projection differs.
 */
import { changesInit, INIT_CHANGED } from '../../../domain/projection-init.ts';
import { LINK_TYPE } from '../../../domain/query/derived-stream.ts';
import { Feed } from '../feed.ts';
import type { Round, RoundParts } from '../round.ts';
import type { RunnerParts } from '../runner-parts.ts';
import type { Runner } from '../runner.ts';
import { Selection } from '../sandbox/selection.ts';

/** The search for any event of the source takes at most about this long. */
const SEARCH_MILLIS = 1000;
const TYPES_SHOWN = 5;

/** Says why a trial that passes may still fail when its script is saved. */
export function editWarnings(saved: Runner | undefined, script: string, from: number, round: Round): string[] {
  if (saved === undefined) return [];
  const warnings = changesInit(saved.definition.script, script) ? [INIT_CHANGED] : [];
  const at = saved.fault?.position;
  if (at === undefined || round.fault !== null || (from <= at && at < round.end)) return warnings;
  return [
    ...warnings,
    `this trial did not include the event at position ${at}, where the saved projection is faulted; to test that event, resume the trial from the fault`,
  ];
}

/** Looks at the first events of the source, whatever their types, with the rights of the owner. */
export async function whyNoStep(
  { definition, feed: { script }, rights }: Pick<RoundParts, 'definition' | 'feed' | 'rights'>,
  from: number,
  parts: RunnerParts,
): Promise<string> {
  const { clock, store, signal } = parts;
  const deadline = clock.monotonicMillis() + SEARCH_MILLIS;
  const anyType = new Selection({ ...script.definition, types: null });
  const feed = new Feed(definition.name, { ...script, selects: (input) => anyType.has(input) }, parts);
  const end = store.appliedEnd;
  let range = from === 0 ? '' : ` from position ${from} on`;
  for await (const batch of feed.from(from, end, end)) {
    signal.throwIfAborted();
    const events = await rights.visible(batch.events);
    const selected = events.find((event) => script.selects(event));
    if (selected?.type === LINK_TYPE) return 'the source has links, but their events are gone or have no handler';
    if (selected !== undefined && script.definition.partitioning === 'custom') {
      return 'the source has events with a handler, but partitionBy() has given them no partition';
    }
    const types = [...new Set(events.map(({ type }) => JSON.stringify(type)))].slice(0, TYPES_SHOWN);
    if (types.length > 0)
      return `the script has no handler for any event that was found in the source; the first event types there are ${types.join(', ')}`;
    if (clock.monotonicMillis() < deadline || batch.end >= end) continue;
    range = ` between the positions ${from} and ${batch.end}`;
    break;
  }
  return `the source has no event${range} that you may read; check the name of its stream, category or type`;
}
