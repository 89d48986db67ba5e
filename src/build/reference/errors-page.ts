/**
 * The reference of the error codes. It does not compile when a code has no advice.
 */
import { status } from '@grpc/grpc-js';
import { StoreError } from '../../domain/errors.ts';
import type { ErrorCode, ErrorDetails } from '../../domain/errors.ts';
import { canonicalCode } from '../../wire/error-details.ts';
import { code, page, table } from './markdown.ts';

const INTRODUCTION = `In the SDK, every error is a \`GraveyarError\` with one of these as its \`code\`. Most have a class of that name, such as
\`WrongExpectedVersionError\`. \`UnavailableError\` stands for \`OUTCOME_UNKNOWN\`, \`NOT_SERVING\` and \`UNAVAILABLE\` (no
member was reached). Other gRPC clients find the code and its details in the trailer \`grpc-status-details-bin\`, as a
\`graveyar.v1.ErrorInfo\`; texts lose their middle beyond 1,024 bytes. The last five codes appear only in the server's log and in
offline commands.`;

const ADVICE: Readonly<Record<ErrorCode, string>> = {
  INVALID_ARGUMENT: 'Correct the field that the message names. See the [limits](limits.md).',
  WRONG_EXPECTED_VERSION: 'The stream has changed. Read it, decide again, and append with the new revision.',
  EVENT_ID_CONFLICT: 'The stream has only some of the event ids. Repeat an append unchanged, or use new ids.',
  APPEND_CONDITION_FAILED: 'An event matches the condition. Read again, and decide again.',
  STREAM_NOT_FOUND: 'The stream has no events. Check its id, or treat it as empty.',
  BEYOND_END: 'The start does not exist yet. Check the address; if the store was restored, rebuild what you derived.',
  STORE_CHANGED: 'The saved position belongs to another store, or to this one before a restore. Start over.',
  STREAM_TOMBSTONED: 'The stream is deleted permanently. Use another id.',
  GROUP_NOT_FOUND: 'Check the name, or create the consumer group.',
  GROUP_EXISTS: 'Use the existing consumer group, or another name.',
  OVERLOADED: 'A queue is full, or the user has reached a limit. Nothing was done. Wait `retry_after_millis`, if set.',
  DISK_FULL: 'Nothing was appended. [Free space](../operating/recovery.md#a-disk-is-full), then retry.',
  CANCELLED: 'The caller gave up before the append was decided. Nothing was done.',
  DEADLINE_EXCEEDED: 'An append may have taken effect. Repeat it with the same event ids.',
  OUTCOME_UNKNOWN: 'The append may have taken effect. Repeat it with the same event ids.',
  NOT_SERVING: 'The member is starting, stopping or cut off. Nothing was done. Try another one.',
  NOT_LEADER: 'Nothing was done. Call the leader that the error names, or wait for the election.',
  UNAUTHENTICATED: 'Credentials are missing, wrong or expired. Supply valid ones.',
  PERMISSION_DENIED:
    'Grant the user the [action](../operating/security/roles.md) that the message names, or change the ACL that it names.',
  MEMBER_NOT_FOUND: 'Look up the member with `graveyar cluster members`.',
  MEMBER_OUTDATED: '[Upgrade](../operating/upgrading.md) or remove the member that the message names.',
  MEMBERSHIP_REFUSED: 'The change is unsafe, or another is in progress. The message says which.',
  STORAGE_CORRUPT: 'Data is damaged. [Repair the member](../operating/recovery.md#a-member-is-quarantined).',
  IDENTITY_CONFLICT:
    'The data directory is a copy, or belongs to another member. Use the right one, or `graveyar cluster fork`.',
  STORAGE_LOCKED: 'Stop the other process that uses the data directory.',
  STORAGE_FORMAT_TOO_NEW: 'Run the newer version that wrote the data.',
  STORAGE_IO: 'Remove the cause that the log names, and start the server again.',
};

export function errorsPage(): string {
  const rows = (Object.keys(ADVICE) as ErrorCode[]).map((name) => {
    const { retryable } = new StoreError(name, '', {} as ErrorDetails[ErrorCode]);
    return [code(name), code(status[canonicalCode(name)]), retryable ? 'yes' : 'no', ADVICE[name]];
  });
  return page('Errors', INTRODUCTION, table(['code', 'gRPC status', 'SDK retries', 'what to do'], rows));
}
