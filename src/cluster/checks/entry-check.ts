/**
 * Checks the data of received entries before they reach the log. Data that cannot be decoded would
 * end every member that applies it, at each start again. Must not know the rest of the message:
 * `message-check.ts` has checked it.
 */
import type { Message } from '../../raft/messages.ts';
import { EntryType, messageTypeName } from '../../raft/messages.ts';
import type { EncodedGroup } from '../../storage/record/group.ts';
import { decodeGroup } from '../../storage/record/group.ts';
import type { Refusal } from './message-check.ts';
import { errorMessage } from '../../lib/error-message.ts';

/**
 * Returns null when all groups of appends can be decoded, and passes them to `decoded`, so that
 * they need not be decoded again. Invalid configuration changes are no reason to refuse: every
 * member ignores them alike.
 */
export function refuseEntryData(message: Message, decoded: (group: EncodedGroup) => void): Refusal | null {
  for (const { type, index, data } of message.entries) {
    if (type !== EntryType.Normal || data.length === 0) continue;
    try {
      decoded(decodeGroup(data));
    } catch (error) {
      const problem = errorMessage(error);
      return {
        kind: 'malformed',
        reason: `${messageTypeName(message.type)} has an entry ${index} that cannot be read: ${problem}`,
      };
    }
  }
  return null;
}
