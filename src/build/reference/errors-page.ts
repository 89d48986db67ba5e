/**
 * The reference of the error codes. It does not compile when a server's code has no advice.
 */
import { status } from '@grpc/grpc-js';
import { StoreError } from '../../domain/errors.ts';
import type { ErrorCode, ErrorDetails } from '../../domain/errors.ts';
import { canonicalCode } from '../../wire/error-details.ts';
import { code, page, table } from './markdown.ts';

const INTRODUCTION = `Every error has a stable code. Look it up here to see what to do.

In the SDK, the code is the field \`code\` of a \`GraveyarError\`. Most codes have their own class, such as
\`WrongExpectedVersionError\`. The class \`UnavailableError\` covers \`OUTCOME_UNKNOWN\`, \`NOT_SERVING\` and \`UNAVAILABLE\`.

Other gRPC clients find the code and its details in the trailer \`grpc-status-details-bin\`, as a
\`graveyar.v1.ErrorInfo\`. The server shortens a text of more than 1,024 bytes by cutting out its middle.`;

const HIDDEN_CAUSES = `The last five codes appear mainly in the server's log, and in commands that open a data directory.
A client that gets such a code sees only a reference, under which the server's log has the cause.`;

const PLAIN_STATUS = `If a call fails with a gRPC status that has no details, for example from a proxy, the SDK may
also use the name of that status as the code, such as \`UNKNOWN\`.`;

/**
 * The codes that are no `ErrorCode`. test/acceptance/docs checks that none of the SDK's codes is
 * missing.
 */
const OTHER_ADVICE = {
  UNAVAILABLE:
    'No member was reached, or the connection broke. The SDK retries. An append may have taken effect, so repeat it with the same event ids.',
  UNIMPLEMENTED:
    'A member is too old for the call, or for one of its options. [Upgrade](../operating/upgrading.md) all members.',
  CLOSED:
    'The client or the session was closed. Create a new one. If the error is an `UnavailableError`, the write may have taken effect.',
  UNREADABLE_EVENT:
    'The named event has invalid JSON, fails its [schema](../applications/sdk.md#validate-events) or [upcast](../applications/changing-events.md), or is [erased](../applications/commands.md#removed-events). Let your code accept it.',
  PROJECTION_FAILED:
    'A read model could not apply the named event. Correct the handler, or [skip the event](../applications/read-models.md#skip-bad-events).',
  PROJECTION_CONFLICT:
    'The read model has a higher version or another filter. [Raise the version](../applications/read-models.md#change-a-read-model), or use another name.',
  ERASURE_INCOMPLETE:
    'The events are erased, but the store may still have their data. [Remove or accept](../applications/deleting.md#when-a-wait-fails) what the error names.',
  INTERNAL: "The server failed unexpectedly, or sent an invalid answer. Look at the server's log, and report the bug.",
};

const ADVICE: Readonly<Record<ErrorCode, string>> = {
  INVALID_ARGUMENT: 'Correct the field that the message names. See the [limits](limits.md).',
  WRONG_EXPECTED_VERSION: 'The stream has changed. Read it, decide again, and append with the new revision.',
  EVENT_ID_CONFLICT:
    'The stream has only some of the event ids, or has them in another order. Repeat an append unchanged, or use new ids.',
  APPEND_CONDITION_FAILED: 'An event matches the condition. Read again, and decide again.',
  STREAM_NOT_FOUND: 'The stream has no events. Check its id, or treat it as empty.',
  BEYOND_END:
    'The position or revision does not exist yet. Check that you call the right store. If it was restored, rebuild your read model.',
  STORE_CHANGED:
    'Your position or revision belongs to another store, or was lost in a restore. Read again, or rebuild your read model.',
  STREAM_TOMBSTONED: 'The stream is deleted permanently. Use another id.',
  GROUP_NOT_FOUND: 'Check the name, or create the consumer group.',
  GROUP_EXISTS: 'Use the existing consumer group, or another name.',
  PROJECTION_NOT_FOUND: 'Check the name, or create the server projection.',
  PROJECTION_EXISTS: 'Update the existing server projection, or use another name.',
  PROJECTION_CHANGED: 'Get the server projection again, and repeat your edit with its new etag.',
  PROJECTION_NOT_READY: 'The server projection needs a start, a correction or a reset. Its status says which.',
  OVERLOADED:
    'A queue is full, or the user has reached a limit. Nothing was done. Retry later, after `retry_after_millis` if that is set.',
  DISK_FULL: 'Nothing was appended. [Free space](../operating/recovery.md#a-disk-is-full), then retry.',
  CANCELLED: 'The caller gave up before the append was decided. Nothing was done.',
  DEADLINE_EXCEEDED: 'An append may have taken effect. Repeat it with the same event ids.',
  OUTCOME_UNKNOWN: 'The append may have taken effect. Repeat it with the same event ids.',
  NOT_SERVING: 'The member is starting, stopping or cut off. Nothing was done. Try another member.',
  NOT_LEADER: 'Nothing was done. Call the leader that the error names, or wait for the election.',
  UNAUTHENTICATED: 'Credentials are missing, wrong or expired. Supply valid ones.',
  PERMISSION_DENIED:
    'Grant the user the [action](../operating/security.md#roles) that the message names, or change the ACL that it names.',
  MEMBER_NOT_FOUND: 'Look up the member with `graveyar cluster members`.',
  MEMBER_OUTDATED: '[Upgrade](../operating/upgrading.md) or remove the member that the message names.',
  MEMBERSHIP_REFUSED: 'The change is unsafe, or another change is in progress. The message says which.',
  STORAGE_CORRUPT: 'Data is damaged. [Repair the member](../operating/recovery.md#a-member-is-quarantined).',
  IDENTITY_CONFLICT:
    'The data directory is a copy, or belongs to another member. Use the right directory, or make a new cluster from the copy with `graveyar cluster fork`.',
  STORAGE_LOCKED: 'Stop the other process that uses the data directory.',
  STORAGE_FORMAT_TOO_NEW: 'Run the newer version that wrote the data.',
  STORAGE_IO: 'Remove the cause that the log names, and start the server again.',
};

export function errorsPage(): string {
  const names = Object.keys(ADVICE) as ErrorCode[];
  const retried = names.filter((name) => new StoreError(name, '', {} as ErrorDetails[ErrorCode]).retryable);
  const rows = names.map((name) => [code(name), code(status[canonicalCode(name)]), ADVICE[name]]);
  const otherRows = Object.entries(OTHER_ADVICE).map(([name, advice]) => [code(name), advice]);
  return page(
    'Errors',
    INTRODUCTION,
    '## Codes of the store',
    `Of these codes, the SDK retries only ${new Intl.ListFormat('en-GB').format(retried.map(code))}.`,
    table(['code', 'gRPC status', 'what to do'], rows),
    HIDDEN_CAUSES,
    '## Further codes in the SDK',
    table(['code', 'what to do'], otherRows),
    PLAIN_STATUS,
  );
}
