/**
 * An event that the server takes for the snapshot of a command handler.
 */
import type { NewEvent } from '../../../src/client/index.ts';
import { SNAPSHOT_TYPE } from '../../../src/domain/removal/command-snapshot.ts';

const REFERENCE = { id: '', revision: 0, position: 0 };

export function snapshotOf(state: string | number): NewEvent {
  return { type: SNAPSHOT_TYPE, data: { version: 1, first: REFERENCE, last: REFERENCE, state } };
}
