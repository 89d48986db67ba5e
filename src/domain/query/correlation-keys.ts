/**
 * The keys under which frameworks put correlation and causation ids into metadata. The web page
 * follows them, and a built-in index covers them. A change of these lists rebuilds that index.
 */

/** The spellings of the key, in the order of their precedence. */
export const CORRELATION_KEYS = [
  '$correlationId',
  'correlationId',
  'CorrelationId',
  'correlationID',
  'CorrelationID',
  'correlationid',
  'correlation_id',
  '_correlation_id',
  'correlation-id',
  'x-correlation-id',
  'X-Correlation-Id',
  'X-Correlation-ID',
];

/** The spellings of the causation id's key, which mirror {@link CORRELATION_KEYS}. */
export const CAUSATION_KEYS = CORRELATION_KEYS.map((key) => key.replace('orrelation', 'ausation'));
