/**
 * Checks that an export will be complete. The server silently leaves out what a user may not read,
 * so the file would lack streams, and all ACLs and retention.
 */
import { PermissionDeniedError, StreamNotFoundError } from '../../client/index.ts';
import type { GraveyarClient, ReadLimits } from '../../client/index.ts';
import { metadataStreamOf } from '../../domain/stream-metadata.ts';
import { EXIT } from '../../exit/exit-code.ts';
import { CommandFailure } from '../../exit/failure.ts';

/** Only `backup` reads metadata streams, and only the pattern `*` matches a stream called `*`. */
const PROBE = metadataStreamOf('*');

/** Rejects with {@link CommandFailure} unless the user has the action `backup` on all streams. */
export async function checkBackupRight(client: GraveyarClient, limits: ReadLimits): Promise<void> {
  try {
    await client.readStream(PROBE, { limit: 1, ...limits }).toArray();
  } catch (cause) {
    if (cause instanceof StreamNotFoundError) return;
    if (!(cause instanceof PermissionDeniedError)) throw cause;
    const message = 'a complete export needs the action "backup" on *; --partial exports what this user may read';
    throw new CommandFailure(message, EXIT.denied, { cause });
  }
}
