/**
 * The rules of `import --keep-revisions`. It keeps about 100 bytes for each stream of the file.
 *
 * Invariant: no import destroys. A stream that skips revisions loses its earlier events, so it may
 * skip only if it has none, or if the exported store has removed them too.
 */
import { WrongExpectedVersionError } from '../../client/index.ts';
import type { GraveyarClient } from '../../client/index.ts';
import { placeholderAt } from '../../domain/removal/decide-jump.ts';
import { EventLineError } from './event-line.ts';
import type { EventLine } from './event-line.ts';
import { checkRevision } from './empty-streams.ts';
import type { EmptyStream } from './empty-streams.ts';
import type { MetadataLine } from './metadata-line.ts';
import { probe } from './probes.ts';

export class KeptRevisions {
  readonly #client: GraveyarClient;
  readonly #isDryRun: boolean;
  /** By stream: the revision after its last line. */
  readonly #next = new Map<string, number>();
  /** The streams whose events may have expired while they were exported. */
  readonly #expiring = new Set<string>();

  constructor(client: GraveyarClient, isDryRun: boolean) {
    this.#client = client;
    this.#isDryRun = isDryRun;
  }

  /** Takes the file's next line of metadata or event. Rejects with EventLineError. */
  async take(line: EventLine | MetadataLine): Promise<void> {
    const { stream } = line;
    if ('metadata' in line) {
      if ((line.metadata.maxCount ?? line.metadata.maxAgeSeconds) !== undefined) this.#expiring.add(stream);
      return;
    }
    const revision = checkRevision(line.revision, 'revision', 0);
    const next = this.#next.get(stream);
    this.#next.set(stream, Math.max(next ?? 0, revision + 1));
    if (next === undefined) {
      // The server itself refuses a revision that the stream has passed.
      if (revision > 0 || this.#isDryRun) await this.#checkStart(stream, line.event.id, revision);
    } else if (revision > next && !this.#expiring.has(stream)) {
      throw new EventLineError(
        `stream "${stream}" skips from revision ${next - 1} to ${revision}, which would remove its earlier events; export whole streams, or import without --keep-revisions`,
      );
    }
  }

  /** Gives an empty stream its revision. All earlier lines must be stored. Idempotent. */
  async leaveEmpty({ stream, nextRevision, deleted }: EmptyStream): Promise<void> {
    const last = nextRevision - 1;
    const next = this.#next.get(stream);
    if (next !== undefined && next > last) return;
    if (next === undefined) await this.#checkStart(stream, placeholderAt(last).id, null);
    if (this.#isDryRun) return;
    const expectedVersion = next === undefined ? 'no-stream' : next - 1;
    const part = { streamId: stream, events: [], firstRevision: nextRevision, expectedVersion } as const;
    try {
      await this.#client.transaction([part], { sequence: true });
    } catch (error) {
      // An earlier run has deleted the stream, which has forgotten its placeholder.
      if (deleted && error instanceof WrongExpectedVersionError && error.actualRevision === last) return;
      throw error;
    }
    if (deleted) await this.#client.deleteStream(stream, { expectedVersion: last });
  }

  /** The stream must have the event, or end just before its revision, or not exist. */
  async #checkStart(stream: string, id: string, revision: number | null): Promise<void> {
    const { lastRevision = null } = await probe(this.#client, stream, [id]);
    if (lastRevision === null || lastRevision + 1 === revision) return;
    throw new EventLineError(
      `stream "${stream}" is at revision ${lastRevision} here, so it cannot get the revisions of the file; import into a store that lacks the stream`,
    );
  }
}
