/**
 * Validates which parked events a call selects. Pure. The SDK checks this too, because the last
 * release discards all events for an empty selection.
 */

/** Returns the problem of a selection and the rule that it breaks, or null if it is valid. */
export function selectionProblem(given: {
  readonly all: boolean;
  readonly hasCondition: boolean;
  readonly discard: boolean;
}): readonly [problem: string, rule: string] | null {
  if (given.all && given.hasCondition)
    return ['sets "all" together with ids, a time or a filter', 'either "all" or a selection'];
  if (given.all || given.hasCondition || !given.discard) return null;
  return ['is empty', 'ids, a time or a filter; to discard all parked events, set all to true'];
}
