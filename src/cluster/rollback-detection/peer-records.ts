/**
 * What this member remembers of the others: their starts, and the votes and entries they confirmed
 * to it. A member whose disk was rolled back has forgotten these, and learns them from the others'
 * records.
 *
 * Invariants: a start is durable before any member is told that it is remembered. Acknowledged
 * places are exact in memory, and a few seconds old on disk. A damaged file tells nothing, because
 * one record is enough to quarantine a member.
 */
import * as z from 'zod';
import { FEATURE_LEVEL_MIN, FIRST_LEVEL } from '../../domain/feature-level.ts';
import type { Message } from '../../raft/messages.ts';
import { MessageType } from '../../raft/messages.ts';
import { decodeChecked, encodeChecked } from '../../lib/text/checked-json.ts';
import type { TextFile } from '../../storage/files/directory/text-file.ts';
import { isOutOfSpace } from '../../storage/files/out-of-space.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { EntryId, MemberStart, PeerRecord } from './attestation.ts';
import { isBehind } from './attestation.ts';

/** More members than any cluster has, removed ones included. */
const PEERS_MAX = 1000;
const COUNT = z.int().nonnegative();
const FILE = z.object({
  version: z.literal(1),
  peers: z
    .array(
      z.object({
        id: z.int().positive(),
        generation: COUNT,
        startId: z.string(),
        acknowledged: z.object({ term: COUNT, index: COUNT }),
        /** The first release does not write it. */
        featureLevel: z.int().positive().default(FIRST_LEVEL),
      }),
    )
    .max(PEERS_MAX),
});
const NOTHING: EntryId = { term: 0, index: 0 };

export class PeerRecords {
  readonly #file: TextFile;
  readonly #starts = new Map<number, MemberStart>();
  readonly #acknowledged = new Map<number, EntryId>();
  /** Feature levels; see src/domain/feature-level.ts. */
  readonly #levels = new Map<number, number>();
  #writing: Promise<void> = Promise.resolve();
  #written = '';
  #saves = 0;
  /**
   * Settles when the recorded starts of other members are durable. Nobody waits for the other
   * changes, whose write may hang.
   */
  #startsSaved: Promise<void> = Promise.resolve();

  private constructor(file: TextFile) {
    this.#file = file;
  }

  /**
   * Reads the records of the last process. Damage is only logged: the records are an additional
   * safeguard for the other members.
   */
  static async open(file: TextFile, logger: Logger): Promise<PeerRecords> {
    const records = new PeerRecords(file);
    const text = await file.read();
    if (text === null) return records;
    const saved = decodeChecked(text, FILE);
    if (saved === null)
      logger.warn(
        'the file with which this member detects rolled-back data of other members is damaged: starting with an empty one',
      );
    for (const { id, acknowledged, featureLevel, ...start } of saved?.peers ?? []) {
      records.#starts.set(id, start);
      records.#acknowledged.set(id, acknowledged);
      records.#levels.set(id, featureLevel);
    }
    records.#written = text;
    return records;
  }

  /** Whether a write is under way. */
  get isSaving(): boolean {
    return this.#saves > 0;
  }

  /** Null: nothing is remembered. */
  of(id: number): PeerRecord | null {
    const start = this.#starts.get(id);
    return start === undefined ? null : { ...start, acknowledged: this.#acknowledged.get(id) ?? NOTHING };
  }

  /** Records what a message proves: the answers of a member say what it has on disk. */
  received({ type, from, term, index, reject }: Message): void {
    const isVote = type === MessageType.MsgVoteResp;
    if (reject || (type !== MessageType.MsgAppResp && !isVote)) return;
    const place = { term, index: isVote ? 0 : index };
    if (isBehind(this.#acknowledged.get(from) ?? NOTHING, place)) this.#acknowledged.set(from, place);
  }

  /**
   * Whether `startId` differs from the remembered start: the process is not recognised yet, or runs
   * on a copy.
   */
  isOtherStart(id: number, startId: string): boolean {
    const known = this.#starts.get(id);
    return known !== undefined && startId !== '' && known.startId !== startId;
  }

  /**
   * The feature level that the member last reported. Null: none yet. Kept on disk, because the
   * member may be down when this one leads.
   */
  levelOf(id: number): number | null {
    return this.#levels.get(id) ?? null;
  }

  /** Whether the member last reported a level with which it must get and give no Raft message. */
  isTooOld(id: number): boolean {
    return (this.#levels.get(id) ?? FEATURE_LEVEL_MIN) < FEATURE_LEVEL_MIN;
  }

  noteLevel(id: number, level: number): void {
    this.#levels.set(id, level);
  }

  /** Remembers the start of a member, unless a later one is known. Resolves when it is durable. */
  async remember(id: number, { generation, startId }: MemberStart): Promise<void> {
    const known = this.#starts.get(id);
    if (known !== undefined && known.generation >= generation) {
      return this.#startsSaved.catch(() => (this.#startsSaved = this.save()));
    }
    this.#starts.set(id, { generation, startId });
    // Members that were removed while this one was down are never forgotten otherwise.
    const [oldest] = this.#starts.keys();
    if (this.#starts.size > PEERS_MAX && oldest !== undefined) this.forget([oldest]);
    this.#startsSaved = this.save();
    await this.#startsSaved;
  }

  /** Forgets members that were removed from the cluster. Ids are never reused. */
  forget(ids: readonly number[]): void {
    for (const known of [this.#starts, this.#acknowledged, this.#levels]) for (const id of ids) known.delete(id);
  }

  /**
   * Writes the changes. Resolves when everything remembered before the call is durable. Without
   * space on the disk it rejects, the old file stays, and a later call writes everything.
   */
  save(): Promise<void> {
    this.#saves += 1;
    this.#writing = this.#writing.catch(onlyOutOfSpace).then(async () => {
      const peers = [...this.#starts.keys()]
        .sort((a, b) => a - b)
        .map((id) => ({ id, ...this.of(id), featureLevel: this.#levels.get(id) }));
      const text = encodeChecked({ version: 1, peers });
      if (text === this.#written) return;
      await this.#file.write(text);
      this.#written = text;
    });
    return this.#writing.finally(() => (this.#saves -= 1));
  }
}

/** Any other failed write is final. */
function onlyOutOfSpace(error: unknown): void {
  if (!isOutOfSpace(error)) throw error;
}
