/**
 * Warns that an undo may bring a forgotten person back. The store keeps no tag or value of an
 * erasure, so only people can repeat one.
 *
 * Invariant: it names no stream, because an id may name the person.
 */
import { isParkedStream } from '../../domain/consumer-group.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { handlerNameIn } from '../../domain/removal/command-snapshot.ts';
import { fieldNames } from '../../domain/removal/erased-fields.ts';
import { decodeErasure } from '../../domain/removal/erasure.ts';
import { formatEventTime } from '../../lib/text/event-time.ts';
import { parseObject } from '../../lib/text/raw-members.ts';

const DANGER =
  'an erasure by tag or value searches only the continuous archive and no other backup, so the import may bring back personal data that was meant to be erased';
const NO_RECORD = 'an erasure that matched nothing leaves no record';

/** Returns the warning for a user who cannot list the erasures. */
export const UNLISTED_ERASURES = `warning: ${DANGER}; repeat the erasures that "graveyar backup extract" has listed; ${NO_RECORD}`;

/** Yields the lines of the warning, with one line for the neighbouring records of a request. */
export async function* erasureWarning(events: AsyncIterable<RecordedEvent>): AsyncGenerator<string> {
  let last: string | undefined;
  for await (const { data, metadata, createdAt } of events) {
    const erasure = decodeErasure(data);
    const origin = new TextDecoder().decode(metadata);
    const { requestedBy = '', beganAt = createdAt, projection } = parseObject(origin) ?? {};
    // The store erases snapshots, outdated states and parked reasons by itself.
    if (erasure === null || projection !== undefined) continue;
    if (handlerNameIn(erasure.streamId) !== null || isParkedStream(erasure.streamId)) continue;
    const requester = requestedBy === '' ? 'no requester' : `requested by ${JSON.stringify(requestedBy)}`;
    const only = erasure.fields === undefined ? '' : `, only the fields ${JSON.stringify(fieldNames(erasure.fields))}`;
    const request = `reason ${JSON.stringify(erasure.reason)}, ${requester}${only}`;
    if (last === undefined) yield `warning: ${DANGER}; after the import, repeat these erasures:`;
    const key = JSON.stringify([request, beganAt]);
    if (key !== last) yield `  ${formatEventTime(createdAt)}  ${request}`;
    last = key;
  }
  const finding = last === undefined ? 'no erasure is recorded since that time' : 'this list may be incomplete';
  yield `note: ${finding}; ${NO_RECORD}, so repeat such an erasure after the import`;
}
