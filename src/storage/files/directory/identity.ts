/**
 * The content of the identity file: which member owns the data directory, who runs that member, and
 * how often it was started. Creation writes this file last, so its existence proves that the
 * directory is complete. Layout: src/storage/FORMAT.md, section "Data directory".
 */
import * as z from 'zod';

import { StoreError } from '../../../domain/errors.ts';
import { encodeChecked, textChecksum } from '../../../lib/text/checked-json.ts';

/** Format version of the whole data directory that this code writes. Newer versions are refused. */
const DIRECTORY_FORMAT_VERSION = 3;

/** The defaults apply to files of version 1, which have only the first three fields. */
const IDENTITY = z.object({
  memberId: z.int().positive(),
  clusterId: z.string().min(1).nullable(),
  logId: z.int().positive(),
  generation: z.int().nonnegative().default(0),
  owner: z.string().min(1).nullable().default(null),
  forking: z.boolean().default(false),
  damage: z.string().min(1).nullable().default(null),
});

export interface Identity {
  /** Random, from 1. A new directory is a new member and never votes under an old id. */
  readonly memberId: number;
  /** The cluster that the member belongs to; null until it has joined one. */
  readonly clusterId: string | null;
  /** Random, from 1. Ties the log's files to this directory. */
  readonly logId: number;
  /**
   * Number of starts of the member in this directory. Other members remember the highest they have
   * seen.
   */
  readonly generation: number;
  /**
   * Who runs the member (`--owner`), so that a copy is not started elsewhere by mistake. Null if
   * never set.
   */
  readonly owner: string | null;
  /**
   * A fork was started but not completed. The state may contain uncommitted events, so no member
   * may start on it.
   */
  readonly forking: boolean;
  /** Damage found while reading, which keeps the member from serving. Null if there is none. */
  readonly damage: string | null;
}

/** The identity of a member that has never been started. */
export function newMember(ids: Pick<Identity, 'memberId' | 'clusterId' | 'logId'>): Identity {
  return { ...ids, generation: 0, owner: null, forking: false, damage: null };
}

const ADVICE =
  'Put a copy of the file back, let the member rejoin its cluster with an empty data directory, or run "graveyar backup restore" into a new one.';

/** The text of the identity file. */
export function encodeIdentity(identity: Identity): string {
  const { memberId, clusterId, logId, generation, owner, forking, damage } = identity;
  const format = DIRECTORY_FORMAT_VERSION;
  const content = { format, memberId, clusterId, logId, generation, owner, forking, damage };
  return `${encodeChecked(content, 2)}\n`;
}

/**
 * Decodes the text. Throws STORAGE_FORMAT_TOO_NEW for a newer version, and STORAGE_CORRUPT if the
 * text is damaged.
 */
export function decodeIdentity(text: string, path: string): Identity {
  let content: Record<string, unknown>;
  try {
    content = z.record(z.string(), z.unknown()).parse(JSON.parse(text));
  } catch (error) {
    throw damaged(path, error);
  }
  const { crc32, ...rest } = content;
  if (crc32 !== textChecksum(JSON.stringify(rest))) throw damaged(path);
  const format = rest['format'];
  if (typeof format === 'number' && format > DIRECTORY_FORMAT_VERSION) {
    throw new StoreError(
      'STORAGE_FORMAT_TOO_NEW',
      `${path} has format ${format}, but this server reads only up to ${DIRECTORY_FORMAT_VERSION}: start the newer version that wrote it.`,
      { path, found: format, supported: DIRECTORY_FORMAT_VERSION },
    );
  }
  const parsed = IDENTITY.safeParse(rest);
  if (!parsed.success || typeof format !== 'number' || format < 1) throw damaged(path);
  return parsed.data;
}

function damaged(path: string, cause?: unknown): StoreError<'STORAGE_CORRUPT'> {
  return new StoreError('STORAGE_CORRUPT', `${path} is damaged. ${ADVICE}`, { path, advice: ADVICE }, { cause });
}
