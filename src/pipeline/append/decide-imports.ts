/**
 * What `decide-group.ts` needs only for imports: sequences of appends, their times, and the cost of
 * revision jumps. Decides synchronously, and keeps no state.
 */
import type { Append, AppendResult, DecidedAppend } from '../../domain/append.ts';
import { StoreError } from '../../domain/errors.ts';
import { withSubcode } from '../../domain/subcode.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { defined } from '../../lib/assert.ts';
import { AHEAD_MICROS } from '../../lib/checked-clock.ts';
import { MiB } from '../../lib/sizes.ts';
import { formatEventTime } from '../../lib/text/event-time.ts';
import type { Answer } from './pending-append.ts';

/**
 * A revision jump copies its stream's metadata, which the size of the request does not account for.
 * This limits the bytes that one group copies.
 */
const COPIED_BYTES_MAX = 4 * MiB;

/** Decides the parts as single appends until one is refused. Fails only if the first one is. */
export function decideSequence({ streams, level }: Append, decideOne: (append: Append) => Answer | null): Answer {
  const answers: Answer[] = [];
  for (const part of streams) {
    const answer = defined(decideOne({ streams: [part], condition: null, level }), 'an answer without a condition');
    if (!(answer instanceof StoreError)) answers.push(answer);
    else if (answers.length === 0) return answer;
    else break;
  }
  return joinAnswers(answers);
}

async function joinAnswers(answers: readonly Answer[]): Promise<Awaited<Answer>> {
  const results: AppendResult[] = [];
  for (const answer of await Promise.all(answers.map((one) => Promise.resolve(one)))) {
    if (answer instanceof StoreError) return answer;
    results.push(...answer);
  }
  return results;
}

/** An import must learn that an event cannot have its time before the event is stored. */
export function refusalOfOtherTime(asked: number, possible: number): StoreError | null {
  if (possible <= asked && asked <= possible + AHEAD_MICROS) return null;
  const time = formatEventTime(possible);
  if (asked > possible) return invalidArgument('created_at', `is ahead of the server's clock, ${time}`);
  const tooOld = invalidArgument('created_at', `is before the time of the newest event, ${time}`);
  return withSubcode(tooOld, 'TIME_BEFORE_NEWEST');
}

/** Counts the metadata that a jump copies, and refuses the jump if its group has too much. */
export function refusalOfCopy(jump: DecidedAppend | null, copies: { bytes: number }): StoreError | null {
  if (jump === null) return null;
  copies.bytes += jump.events[0]?.data.length ?? 0;
  if (copies.bytes <= COPIED_BYTES_MAX) return null;
  const message = `appends that skip revisions may copy ${COPIED_BYTES_MAX} bytes of stream metadata at once; nothing was appended: try again`;
  return new StoreError('OVERLOADED', message, { queue: 'copied stream metadata, in bytes', limit: COPIED_BYTES_MAX });
}
