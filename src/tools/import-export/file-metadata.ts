/**
 * Sets the metadata of a file's streams. It sets who may read a stream before the import appends to
 * it. The rest follows the events, because it may remove them, or forbid the importing user to
 * append.
 *
 * Invariants:
 * - If the readers of a stream cannot be set first, the import stops before the stream's events.
 * - No list of an ACL in the store is removed or gains a name, unless the user has allowed that.
 */
import type { DatabaseSync } from 'node:sqlite';
import { isDeepStrictEqual } from 'node:util';
import { BACKDATES } from '../../client/graveyar-client.ts';
import {
  PermissionDeniedError,
  StreamNotFoundError,
  StreamTombstonedError,
  WrongExpectedVersionError,
} from '../../client/index.ts';
import type { GraveyarClient, StreamAcl, StreamMetadata } from '../../client/index.ts';
import { commonLists, hasLists, isWider } from '../../domain/removal/acl-lists.ts';
import { ACL_LISTS } from '../../domain/removal/metadata-document.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { forEachConcurrently } from '../../lib/flow/for-each-concurrently.ts';
import { scratchDatabase, ScratchMap } from '../../lib/scratch.ts';
import { NeedsNewStore } from './event-times.ts';
import { derivedId } from './line-ids.ts';
import type { MetadataLine } from './metadata-line.ts';
import { isTemporary } from './ordered-writer.ts';
import { probe } from './probes.ts';

/** The ACL that a stream has at the end of the file. */
interface Wanted {
  readonly acl: StreamAcl | undefined;
  /** The id of the stream's last line of metadata. */
  readonly id: string;
  /** The number of its last line with all its metadata, or 0 if the lines have only its ACL. */
  readonly replacedAt: number;
  readonly isRestricted?: true;
}

/** The metadata that the store has, and the ACL that the import gives the stream. */
interface Plan {
  readonly present: StreamMetadata;
  readonly revision: number | null;
  readonly acl: StreamAcl | undefined;
}

interface Options {
  readonly keepTimes: boolean;
  readonly allowWiderAcls: boolean;
  readonly dryRun: boolean;
}

export class FileMetadata {
  readonly #client: GraveyarClient;
  readonly #options: Options;
  #backdates: Promise<boolean | undefined> | undefined;
  #database: DatabaseSync | null = null;
  /** By stream. It is null until a line has an ACL, so other imports need no look-ups. */
  #wanted: ScratchMap<Wanted> | null = null;

  constructor(client: GraveyarClient, options: Options) {
    this.#client = client;
    this.#options = options;
  }

  /** Takes the lines in their order, if possible before the import reaches any event. */
  foresee({ stream, id, metadata: { acl }, onlyAcl }: MetadataLine, number: number): void {
    const earlier = this.#wanted?.get(stream);
    if (earlier === undefined && !hasLists(acl)) return;
    this.#wanted ??= new ScratchMap((this.#database = scratchDatabase('')), 'wanted');
    const added = { id, acl: commonLists(earlier?.acl, acl), replacedAt: earlier?.replacedAt ?? 0 };
    this.#wanted.set(stream, onlyAcl === true ? added : { id, acl, replacedAt: number });
  }

  /** Sets who may read the streams. Resolves with the errors of those for which that fails. */
  async restrict(streams: readonly string[]): Promise<ReadonlyMap<string, unknown>> {
    const refused = new Map<string, unknown>();
    await forEachConcurrently(new Set(this.#wanted === null ? [] : streams), async (stream) => {
      const wanted = this.#wanted?.get(stream);
      if (wanted?.acl?.read === undefined || wanted.isRestricted === true) return;
      this.#wanted?.set(stream, { ...wanted, isRestricted: true });
      await this.#restrict(stream, wanted).catch((error: unknown) => {
        if (isTemporary(error)) throw error;
        refused.set(stream, error);
      });
    });
    return refused;
  }

  /**
   * Sets the metadata of a line. Idempotent. A tombstone never destroys events of this store.
   * `hasEvents` says that a dry run would have appended to the stream.
   */
  async apply(line: MetadataLine, number: number, hasEvents: boolean): Promise<void> {
    const { stream, id, metadata, tombstone, onlyAcl = false } = line;
    const wanted = this.#wanted?.get(stream) ?? { id, acl: metadata.acl, replacedAt: onlyAcl ? 0 : number };
    // This line could lift the ACL that the later one has.
    if (number < wanted.replacedAt) return;
    if (tombstone && (await this.#isTombstoned(stream, hasEvents))) return;
    const { dryRun } = this.#options;
    const { refusal } = dryRun ? await probe(this.#client, stream, [id]) : {};
    if (refusal instanceof StreamTombstonedError) throw refusal;
    const plan = tombstone && wanted.acl === undefined ? null : await this.#plan(stream, id, wanted);
    if (dryRun) return;
    if (plan !== null) await this.#write(line, plan);
    if (tombstone) await this.#client.deleteStream(stream, { tombstone, expectedVersion: 'no-stream' });
  }

  close(): void {
    this.#database?.close();
  }

  async #write({ stream, id, metadata, onlyAcl }: MetadataLine, { present, revision, acl }: Plan): Promise<void> {
    const next = { ...(onlyAcl ? present : metadata), ...(acl && { acl }) };
    // With kept times, only this change closes the stream's snapshots.
    if (onlyAcl && !this.#options.keepTimes && isDeepStrictEqual(next, present)) return;
    await this.#client.setStreamMetadata(stream, next, { id, expectedVersion: revision ?? 'no-stream' });
  }

  async #restrict(stream: string, wanted: Wanted): Promise<void> {
    const { keepTimes: backdated, dryRun } = this.#options;
    const plan = await this.#plan(stream, wanted.id, wanted);
    const read = plan?.acl?.read;
    if (plan === null || read === undefined || isDeepStrictEqual(plan.present.acl?.read, read)) return;
    const { present, revision } = plan;
    // Even a probe has an audit entry, whose time would stop the import.
    const isLate = backdated && (await (this.#backdates ??= this.#client[BACKDATES]())) !== true;
    if (!(isLate && revision === null) && typeof (await this.#probe(stream, wanted.id)) === 'number') return;
    if (isLate || (backdated && present.maxAgeSeconds !== undefined)) {
      const cause = isLate ? 'this store does not await an import' : 'the stream has a maximum age here';
      throw new NeedsNewStore(
        `the ACL of stream "${stream}" must precede its events, but it would get the current time, because ${cause}`,
      );
    }
    const options = { id: earlyId(wanted.id, revision), expectedVersion: revision ?? 'no-stream', backdated } as const;
    if (!dryRun) await this.#client.setStreamMetadata(stream, { ...present, acl: { ...present.acl, read } }, options);
  }

  /** Returns null if an earlier import has set the line with this id. */
  async #plan(stream: string, id: string, wanted: Wanted): Promise<Plan | null> {
    const found = await this.#present(stream, id, wanted);
    if (found === null) return null;
    const before = found.present.acl;
    const { allowWiderAcls } = this.#options;
    if (wanted.replacedAt === 0 && !allowWiderAcls) return { ...found, acl: commonLists(before, wanted.acl) };
    const list = allowWiderAcls ? undefined : ACL_LISTS.find((one) => isWider(wanted.acl?.[one], before?.[one]));
    // Only an empty ACL removes one.
    if (list === undefined) return { ...found, acl: wanted.acl ?? (hasLists(before) ? {} : undefined) };
    if (typeof (await this.#probe(stream, id)) === 'number') return null;
    const names = wanted.acl?.[list];
    const change = names === undefined ? 'remove that list' : `replace that list with ${JSON.stringify(names)}`;
    const problem = `the ACL of stream "${stream}" has the list "${list}" set to ${JSON.stringify(before?.[list])} in this store`;
    const advice = "put the current ACL into the stream's metadata line in the file, or pass --allow-wider-acls";
    throw new CommandFailure(`${problem}, and the file would ${change}; ${advice}`, EXIT.conflict);
  }

  /** A user who may not read the metadata can still tell that only the import has set it. */
  async #present(stream: string, id: string, wanted: Wanted): Promise<Omit<Plan, 'acl'> | null> {
    try {
      const { metadata, revision } = await this.#client.streamMetadata(stream);
      return { present: metadata, revision };
    } catch (cause) {
      if (!(cause instanceof PermissionDeniedError)) throw cause;
      const answer = await this.#probe(stream, id);
      if (typeof answer === 'number') return null;
      const revision = answer.actualRevision;
      if (revision === null) return { present: {}, revision };
      const read = wanted.acl?.read;
      const isKnown = read !== undefined && (revision === 0 || wanted.replacedAt > 0);
      if (isKnown && (await this.#probe(stream, earlyId(wanted.id, revision === 0 ? null : revision - 1))) === revision)
        return { present: { acl: { read } }, revision };
      const message = `${cause.message}; the import must read the stream's metadata, to make sure that it does not remove an existing ACL`;
      throw new CommandFailure(message, EXIT.denied, { cause });
    }
  }

  /** Returns the revision of the change with this id. No metadata has the expected version. */
  #probe(stream: string, id: string): Promise<number | WrongExpectedVersionError> {
    const options = { id, expectedVersion: Number.MAX_SAFE_INTEGER, backdated: this.#options.keepTimes };
    return this.#client.setStreamMetadata(stream, { acl: {} }, options).catch((error: unknown) => {
      if (error instanceof WrongExpectedVersionError) return error;
      throw error;
    });
  }

  /** Rejects if the stream exists. */
  async #isTombstoned(stream: string, hasEvents: boolean): Promise<boolean> {
    const read = this.#client.readStream(stream, { limit: 1 });
    const found = await read.toArray().catch((error: unknown) => error);
    if (found instanceof StreamTombstonedError) return true;
    if (Array.isArray(found) || hasEvents) {
      const advice =
        'to delete the stream permanently, use `graveyar stream delete --tombstone`; to keep it, delete the line from the file';
      throw new CommandFailure(
        `stream "${stream}" is tombstoned in the file, but exists in this store; ${advice}`,
        EXIT.conflict,
      );
    }
    if (found instanceof StreamNotFoundError) return false;
    throw found;
  }
}

/** The id of the change that sets the readers. The store must not skip it after another change. */
function earlyId(id: string, replaced: number | null): string {
  return derivedId(`readers\n${id}\n${replaced}`);
}
