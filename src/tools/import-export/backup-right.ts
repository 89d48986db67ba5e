/**
 * Checks that an export will be complete. The server silently leaves out what a user may not read,
 * so the file would lack streams, and all ACLs and retention.
 */
import { PermissionDeniedError, StreamNotFoundError, StreamTombstonedError } from '../../client/index.ts';
import type { GraveyarClient, ReadLimits } from '../../client/index.ts';
import { metadataStreamOf } from '../../domain/removal/stream-metadata.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';

/** Only `backup` reads metadata streams, and only the pattern `*` matches a stream called `*`. */
const PROBE = metadataStreamOf('*');

/** Whether the user has the action `backup` on all streams. */
export function hasBackupRight(client: GraveyarClient, limits: ReadLimits): Promise<boolean> {
  return mayRead(client, PROBE, limits);
}

/** Rejects with {@link CommandFailure} unless the user has the action `backup` on all streams. */
export async function checkBackupRight(client: GraveyarClient, limits: ReadLimits): Promise<void> {
  if (await hasBackupRight(client, limits)) return;
  const message = 'a complete export needs the action "backup" on *; --partial exports what this user may read';
  throw new CommandFailure(message, EXIT.denied);
}

/** Whether the user may read the stream, whether or not it exists. */
export async function mayRead(client: GraveyarClient, stream: string, limits: ReadLimits): Promise<boolean> {
  try {
    await client.readStream(stream, { limit: 1, ...limits }).toArray();
  } catch (error) {
    if (error instanceof PermissionDeniedError) return false;
    if (!(error instanceof StreamNotFoundError || error instanceof StreamTombstonedError)) throw error;
  }
  return true;
}
