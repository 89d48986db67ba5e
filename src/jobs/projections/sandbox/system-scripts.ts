/**
 * KurrentDB's system projections, and the scripts of those that are no filters here.
 */

/** The system projections that are filters here, and so always run. */
export const SYSTEM_FILTERS = ['$by_category', '$by_event_type'];

/** The scripts under our own rules, by the name of the projection. */
export const SYSTEM_SCRIPTS: ReadonlyMap<string, string> = new Map([
  [
    '$by_correlation_id',
    String.raw`fromAll().when({
  $any(state, event) {
    const id = event.metadata?.$correlationId;
    // An id that no stream can be named after must not stop the projection.
    if (typeof id === 'string' && /^[^\p{Cc}\p{Cs}]{1,255}$/u.test(id)) linkTo('$bc-' + id, event);
  },
});
`,
  ],
  [
    '$streams',
    `fromAll().when({
  $any(state, event) {
    if (event.sequenceNumber === 0) linkTo('$streams', event);
  },
});
`,
  ],
  [
    '$stream_by_category',
    `fromAll().when({
  $any(state, event) {
    const end = event.streamId.indexOf('-');
    if (event.sequenceNumber === 0 && end > 0 && end <= 255) linkTo('$category-' + event.streamId.slice(0, end), event);
  },
});
`,
  ],
]);

/**
 * These scripts need KurrentDB's rules, and replace those above in a new projection. A stored
 * projection keeps its script, so that its streams do not get events of two forms.
 */
export const KURRENT_SCRIPTS: ReadonlyMap<string, string> = new Map([
  [
    '$stream_by_category',
    `fromAll().when({
  $any(state, { streamId, sequenceNumber }) {
    const end = streamId.indexOf('-');
    if (sequenceNumber === 0 && end > 0 && end <= 255) linkStreamTo('$category-' + streamId.slice(0, end), streamId);
  },
});
`,
  ],
]);

/** The names of all system projections. */
export const SYSTEM_NAMES = [...SYSTEM_FILTERS, ...SYSTEM_SCRIPTS.keys()];
