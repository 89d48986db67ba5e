/**
 * Finds which events of a stream can still be read.
 */
import { firstOf } from '../../client/commands/stream-events.ts';
import type { GraveyarClient } from '../../client/index.ts';
import type { Terminal } from '../terminal.ts';

/** The readable events of a stream. */
export interface KeptEvents {
  readonly firstRevision: number;
  readonly lastRevision: number;
}

/**
 * Returns the first and last readable revision; null when the stream does not exist or has no
 * events left.
 */
export async function keptEvents(client: GraveyarClient, name: string, terminal: Terminal): Promise<KeptEvents | null> {
  const signal = terminal.interrupted;
  const [first, last] = await Promise.all([
    firstOf(client, name, { signal }),
    firstOf(client, name, { direction: 'backwards', signal }),
  ]);
  return first && last ? { firstRevision: first.revision, lastRevision: last.revision } : null;
}
