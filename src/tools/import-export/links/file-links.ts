/**
 * Gives the links of an imported file the revisions that their targets have in this store. Links
 * that people wrote have neither `revision` nor `linkTarget`, and stay as they are.
 *
 * Invariant: a link is sent only after its target is stored, because only the store knows the
 * revision. Where that is impossible, the revision is a guess, and a note counts the doubtful ones.
 */
import { StreamTombstonedError } from '../../../client/index.ts';
import type { GraveyarClient } from '../../../client/index.ts';
import { NO_REVISION, relinked, targetOf } from '../../../domain/query/relink.ts';
import type { LinkTarget } from '../../../domain/query/relink.ts';
import { counted } from '../../../lib/text/quantities.ts';
import type { EventLine } from '../event-line.ts';
import { probe } from '../probes.ts';
import type { ProbeResult } from '../probes.ts';

type Line = Omit<EventLine, 'createdAt'>;

/** Consecutive revisions in the file, which are lower by `shift` in the store. */
interface Renumbered {
  readonly first: number;
  last: number;
  readonly shift: number;
}

export class FileLinks {
  readonly #client: GraveyarClient;
  /** By id and stream: what the store has said about the targets of the current batch. */
  readonly #targets = new Map<string, ProbeResult>();
  /** By revision, id and stream: how many links expect a later event at that revision. */
  readonly #awaited = new Map<string, number>();
  /** By stream: the newest revisions that have changed, for links without `linkTarget`. */
  readonly #renumbered = new Map<string, Renumbered>();
  #missing = 0;
  #unchecked = 0;

  constructor(client: GraveyarClient) {
    this.#client = client;
  }

  /** What the user must know after the import. */
  get notes(): readonly string[] {
    const doubtful = this.#awaited.values().reduce((sum, count) => sum + count, this.#unchecked);
    const notes: string[] = [];
    if (this.#missing > 0) {
      notes.push(
        `${counted(this.#missing, 'link leads', 'links lead')} to no event: the target is neither in the file nor in the store`,
      );
    }
    if (doubtful > 0) {
      notes.push(
        `${counted(doubtful, 'link')} may lead to another event than in the source: the line has no "linkTarget", or the import could not look the target up`,
      );
    }
    return notes;
  }

  /** Yields the lines in parts. The caller must store each part before it asks for the next. */
  async *translate<T extends Line>(lines: readonly T[]): AsyncGenerator<readonly T[]> {
    await this.#lookUp(lines);
    const part: T[] = [];
    const streams = new Set<string>();
    for (const line of lines) {
      const target = line.revision === undefined && line.linkTarget === undefined ? null : targetOf(line.event);
      if (target !== null && streams.has(target.streamId) && !this.#isKnown(line, target)) {
        yield part.splice(0);
        streams.clear();
      }
      part.push(
        target === null ? line : { ...line, event: relinked(line.event, target, this.#revisionFor(line, target)) },
      );
      streams.add(line.stream);
    }
    yield part;
  }

  /** Takes each line with its revision in the store. */
  stored({ stream, event, revision: original }: Line, revision: number): void {
    const key = event.id + stream;
    if (this.#targets.size > 0) this.#targets.set(key, { exists: true, revision });
    if (this.#awaited.size > 0) this.#awaited.delete(`${revision} ${key}`);
    if (original === undefined || original === revision) return;
    const shift = original - revision;
    const known = this.#renumbered.get(stream);
    if (known?.shift === shift && known.last === original - 1) known.last = original;
    else this.#renumbered.set(stream, { first: original, last: original, shift });
  }

  async #lookUp(lines: readonly Line[]): Promise<void> {
    this.#targets.clear();
    const lookUps = lines
      .filter(({ linkTarget }) => linkTarget != null)
      .map(async ({ event, linkTarget }) => {
        const stream = targetOf(event)?.streamId;
        const id = linkTarget?.id ?? '';
        if (stream !== undefined) this.#targets.set(id + stream, await probe(this.#client, stream, [id]));
      });
    await Promise.all(lookUps);
  }

  #isKnown({ linkTarget }: Line, { streamId }: LinkTarget): boolean {
    return (
      linkTarget === null || (linkTarget !== undefined && this.#targets.get(linkTarget.id + streamId)?.exists === true)
    );
  }

  #revisionFor({ linkTarget }: Line, target: LinkTarget): number {
    if (linkTarget === null) return NO_REVISION;
    if (linkTarget === undefined) return this.#withoutId(target);
    const key = linkTarget.id + target.streamId;
    const { revision, refusal } = this.#targets.get(key) ?? {};
    if (revision !== undefined) return revision;
    if (refusal !== undefined && !(refusal instanceof StreamTombstonedError)) return this.#withoutId(target);
    if (linkTarget.index === undefined) {
      this.#missing += 1;
      return NO_REVISION;
    }
    const awaited = `${linkTarget.index} ${key}`;
    this.#awaited.set(awaited, (this.#awaited.get(awaited) ?? 0) + 1);
    return linkTarget.index;
  }

  #withoutId({ streamId, revision }: LinkTarget): number {
    const known = this.#renumbered.get(streamId);
    if (known !== undefined && revision <= known.last) {
      if (revision >= known.first) return revision - known.shift;
      // These revisions begin the stream in this store, so the earlier events are gone.
      if (known.first === known.shift) return NO_REVISION;
    }
    this.#unchecked += 1;
    return revision;
  }
}
