/**
 * Appends to `$settings`, and to the metadata of `$all`, `$ce-` and `$et-`, which set the default
 * ACL.
 *
 * Invariant: the client's events are stored as they came, in one transaction with the change of the
 * default ACL. So they read back, and expected versions and retries work as for any stream. Rights
 * come only from the change, never from these events.
 */
import type { AppendResult, StreamAppend } from '../../../domain/append.ts';
import { isStoreError } from '../../../domain/errors.ts';
import { subjectOf } from '../../../domain/removal/stream-metadata.ts';
import { invalidArgument } from '../../../domain/validate/validate-text.ts';
import { defined } from '../../../lib/assert.ts';
import { isView, SETTINGS } from '../../../domain/access/default-acl.ts';
import type { ServedCall } from '../../calls/identified-call.ts';
import type { StoreParts } from '../parts.ts';

/** Returns whether an append to the stream sets the default ACL. */
export function setsDefaultAcl(streamId: string): boolean {
  return streamId === SETTINGS || isView(subjectOf(streamId) ?? '');
}

/** Like the pipeline's `append`, for such a stream. It needs the action `users`, and is audited. */
export async function appendDefaultAcl(
  { accounts }: StoreParts,
  part: StreamAppend,
  signal: AbortSignal,
  { admitted }: ServedCall,
): Promise<readonly AppendResult[]> {
  if (accounts === null) throw invalidArgument('stream_id', 'sets the default ACL, but this server has no users');
  const stream = subjectOf(part.streamId) ?? part.streamId;
  const document = defined(part.events.at(-1), 'an append with events').data;
  const by = admitted?.caller?.user ?? null;
  const set = (): Promise<readonly AppendResult[]> =>
    accounts.setDefaultAcl({ stream, document, copy: part }, by, signal);
  try {
    return await (admitted === null ? set() : admitted.administer('users', `default ACL ${stream}`, set));
  } catch (error) {
    // For other streams, this API reports such a change of metadata as a success.
    if (!isStoreError(error) || !error.is('STREAM_TOMBSTONED')) throw error;
    throw invalidArgument('stream_id', `stream "${stream}" is tombstoned; use graveyar roles set-default-acl`);
  }
}
