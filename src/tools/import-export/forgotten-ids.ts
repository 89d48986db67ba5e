/**
 * Finds the streams that cannot tell whether an import has appended an event before. A repeated
 * import would append old events there again, and a maximum count would then remove newer ones.
 */
import { FIND_FORGETTING } from '../../client/graveyar-client.ts';
import { GraveyarError } from '../../client/index.ts';
import type { GraveyarClient } from '../../client/index.ts';
import { forEachConcurrently } from '../../lib/flow/for-each-concurrently.ts';
import { readEdge, readNewest } from './read-streams.ts';

/**
 * The check ignores errors with these codes. The append reports them itself, or succeeds despite
 * them.
 */
const LEFT_TO_APPEND = new Set(['STREAM_TOMBSTONED', 'PERMISSION_DENIED', 'INVALID_ARGUMENT']);
/**
 * At most this many checked streams are remembered. Further streams are checked again for each
 * batch.
 */
const CHECKED_MAX = 200_000;

export class ForgottenIds {
  readonly #client: GraveyarClient;
  readonly #checked = new Set<string>();
  #wasEmpty: boolean | undefined;

  constructor(client: GraveyarClient) {
    this.#client = client;
  }

  /** Returns the streams with `forgetRemovedIds` and removed events, as far as the user may see. */
  async among(streams: readonly string[]): Promise<ReadonlySet<string>> {
    const found = new Set<string>();
    // An import into a new store saves the calls.
    this.#wasEmpty ??= await this.#isEmpty().catch(unlessLeftToAppend);
    if (this.#wasEmpty) return found;
    const unchecked = [...new Set(streams.filter((stream) => !this.#checked.has(stream)))];
    if (unchecked.length === 0) return found;
    for (const stream of unchecked) if (this.#checked.size < CHECKED_MAX) this.#checked.add(stream);
    // One invalid name fails the whole call, so each stream is then checked alone.
    const suspects = (await this.#client[FIND_FORGETTING](unchecked).catch(unlessLeftToAppend)) || unchecked;
    await forEachConcurrently(suspects, async (stream) => {
      if (await this.#hasForgotten(stream).catch(unlessLeftToAppend)) found.add(stream);
    });
    return found;
  }

  async #isEmpty(): Promise<boolean> {
    return (await readNewest(this.#client)) === undefined;
  }

  async #hasForgotten(stream: string): Promise<boolean> {
    if ((await this.#client.streamMetadata(stream)).metadata.forgetRemovedIds !== true) return false;
    const { state, event } = await readEdge(this.#client, stream, { direction: 'forwards' });
    return state === 'found' && event?.revision !== 0;
  }
}

function unlessLeftToAppend(error: unknown): false {
  if (error instanceof GraveyarError && LEFT_TO_APPEND.has(error.code)) return false;
  throw error;
}
