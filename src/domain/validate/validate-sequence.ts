/**
 * Validates the sequences of imports. Their parts may have what other appends may not: a time, an
 * erased event, the same stream twice, and the streams in which a move keeps its record.
 */
import type { Sequence } from '../append.ts';
import { FIELD_ERASURE_LEVEL } from '../feature-level.ts';
import { limits } from '../limits.ts';
import { isMoveStream } from '../removal/stream-metadata.ts';
import { NONE_CHECKED, onlyOutsideTransaction, validateContent } from './validate-append.ts';
import { validateCount, validateStreamId, validateUserStreamId } from './validate-text.ts';

/** Like `validateTransaction`. The result has the feature level that its events need. */
export function validateSequence(sequence: Sequence, checked = NONE_CHECKED): Sequence {
  validateCount(sequence.streams.length, 1, limits.appendsPerSequence, 'appends', () => 'appends');
  const totals = { events: 0, bytes: 0 };
  const streams = sequence.streams.map((part, index) => {
    if (part.missedEvents === true) throw onlyOutsideTransaction(index, 'missed_events');
    const validateId = isMoveStream(part.streamId) ? validateStreamId : validateUserStreamId;
    validateId(part.streamId, () => `appends[${index}].stream_id`);
    return validateContent(part, `appends[${index}].`, totals, checked);
  });
  const hasErasedFields = streams.some((part) => part.events[0]?.erasedFields !== undefined);
  return { ...sequence, streams, ...(hasErasedFields && { level: FIELD_ERASURE_LEVEL }) };
}
