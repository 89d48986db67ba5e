/**
 * Fills a store through the SDK until it refuses events because of a full disk.
 */
import { randomUUID } from 'node:crypto';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { DiskFullError } from '../../../src/client/index.ts';

const EVENT_BYTES = 64 * 1024;
const APPENDS_MAX = 20_000;

/** A full store. */
export interface FullStore {
  /** Ids of all acknowledged events, in order. */
  readonly ids: readonly string[];
  readonly refusal: DiskFullError;
}

/** Appends events to `streamId`, one after the other. Rejects with any other error. */
export async function fillStore(client: GraveyarClient, streamId: string): Promise<FullStore> {
  const ids: string[] = [];
  for (let n = 0; n < APPENDS_MAX; n++) {
    const id = randomUUID();
    try {
      await client.append(streamId, [{ id, type: 't', data: Buffer.alloc(EVENT_BYTES, n) }]);
      ids.push(id);
    } catch (error) {
      if (error instanceof DiskFullError) return { ids, refusal: error };
      throw error;
    }
  }
  throw new Error(`${APPENDS_MAX} appends have not filled the disk`);
}

/** Appends one event, as soon as the member has noticed that there is room. Returns its id. */
export async function appendWhenThereIsRoom(client: GraveyarClient, streamId: string): Promise<string> {
  const id = randomUUID();
  const end = performance.now() + 60_000;
  for (;;) {
    try {
      await client.append(streamId, [{ id, type: 't' }]);
      return id;
    } catch (error) {
      if (!(error instanceof DiskFullError) || performance.now() > end) throw error;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}

/** Ids of all events of a stream, in order. */
export async function idsIn(client: GraveyarClient, streamId: string): Promise<string[]> {
  const ids: string[] = [];
  for await (const { id } of client.readStream(streamId)) ids.push(id);
  return ids;
}
