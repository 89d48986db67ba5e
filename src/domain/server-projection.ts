/**
 * Server projections: scripts that the leader runs over the events. This file has their names and
 * their status, which the server, the SDK and the web page share. Pure.
 */
import { MiB } from '../lib/sizes.ts';
import { StoreError } from './errors.ts';
import { limits } from './limits.ts';
import { invalidArgument, validateText } from './validate/validate-text.ts';

/**
 * The statuses, in the order of their numbers in the API.
 *
 * - `faulted`: it cannot handle an event, and waits for a correction or a skip.
 * - `blocked`: something else is wrong, such as a full disk. It keeps trying.
 * - `resetting`, `deleting`: it is erasing what it has written.
 */
export const PROJECTION_STATUSES = ['running', 'stopped', 'faulted', 'blocked', 'resetting', 'deleting'] as const;
export type ServerProjectionStatus = (typeof PROJECTION_STATUSES)[number];

/** The event that a server projection cannot handle. */
export interface ServerProjectionFault {
  readonly position: number;
  readonly streamId: string;
  readonly revision: number;
  /** The line of the script, counted from 1. It is null if no line is to blame. */
  readonly line: number | null;
}

/** A server projection, and how far it has got. */
export interface ServerProjection {
  readonly name: string;
  /** Lists leave the script empty. */
  readonly script: string;
  /** Whether the script may call `emit` and `linkTo`. */
  readonly emit: boolean;
  /** Events before this position cause no output, except in streams that begin with `$`. */
  readonly emitFrom: number;
  /** Whether the script runs under KurrentDB's rules. */
  readonly kurrentRules: boolean;
  /** Whether its states and position were taken over from another store. A reset drops them. */
  readonly imported: boolean;
  /** The user with whose rights the projection runs. The name is empty without authentication. */
  readonly owner: string;
  /** The number of updates. */
  readonly version: number;
  /** The version of the last `ensure` that took effect, or 0. */
  readonly deployedVersion?: number;
  /** Identifies this definition for `replace`. */
  readonly etag?: string;
  /** The end of the store when it was created or last reset. */
  readonly resetPosition?: number | undefined;
  /** The GraveyarProjection that declares it in Kubernetes, as `namespace/name`, or else empty. */
  readonly declaredBy?: string;
  readonly status: ServerProjectionStatus;
  /** Why the projection is faulted or blocked. */
  readonly error: string | null;
  readonly fault: ServerProjectionFault | null;
  /** The effects of all events up to this position are stored. It is null at the beginning. */
  readonly position: number | null;
  /** The events that have reached a handler since the creation or the last reset. */
  readonly handledEvents: number;
  /** The positions from the oldest event that waits for the projection to the end of the store. */
  readonly lagPositions: number;
  /** The age of the oldest event that waits for the projection, or 0 if no event waits. */
  readonly lagMillis: number;
  /** The newest messages of `log` on this leader. Lists leave them out. */
  readonly logs: readonly string[];
  /** Why its states or output may not be what its author expects. They do not stop it. */
  readonly warnings: readonly string[];
}

/** What the metrics show of a server projection. */
export type ProjectionGauges = Pick<
  ServerProjection,
  'name' | 'status' | 'error' | 'handledEvents' | 'lagPositions' | 'lagMillis'
>;

/** One step of a take-over. Its lists must together stay within {@link IMPORT_STEP}. */
export interface ServerProjectionImport {
  /** JSON, or empty for none. A shared state has the empty partition. */
  readonly states: { partition: string; state: string; result: string }[];
  /** The newest event of each partition's result stream, which then goes on at that revision. */
  readonly results: { partition: string; revision: number; type: string; text: string }[];
  /**
   * The position at which the projection resumes. After a step that lacks this field, the
   * projection cannot start.
   */
  readonly resumeAt?: number | undefined;
  /** Imports no states, but lets `emitFrom` also suppress the output of all deletions so far. */
  readonly rebuilds?: boolean | undefined;
}

/**
 * The limits of one step of a take-over. A step is one transaction, for which other appends wait.
 */
export const IMPORT_STEP = { itemsMax: 1000, bytesMax: 4 * MiB } as const;

/** The stream with a projection's definition has this prefix before the name. */
export const DEFINITIONS = '$graveyar-projection:';
export const CHECKPOINT_TYPE = '$projection-checkpoint';

/** Overrides members of a stored checkpoint whose positions belong to another history. */
export const LOST_CHECKPOINT = { isLost: true, isMixed: true, end: 0, erasuresEnd: 0, emptyAt: 0 };

/** Under our own rules, only the names of built-in projections begin with `$`. */
const NAME = /^\$?[\p{L}\p{N}_][\p{L}\p{M}\p{N}_.:@ -]*(?<! )$/u;
/**
 * Under KurrentDB's rules, these characters count as letters. Generated names of types have them.
 */
const MORE_LETTERS = /[+/<>#,()[\]=$&|~!`]/g;

/** Returns the name. Throws INVALID_ARGUMENT. */
export function validateProjectionName(name: string, kurrentRules: boolean): string {
  validateText(name, 1, limits.projectionNameBytes, () => 'name');
  if (NAME.test(kurrentRules ? name.replace(MORE_LETTERS, '_') : name)) return name;
  throw invalidArgument(
    'name',
    'is not a valid projection name',
    'letters, digits, "_", inner spaces and . : @ -, beginning with a letter, digit or "_"',
  );
}

/** Returns the error that says `server projection "name" …`, continued by `predicate`. */
export function projectionError(
  code: 'PROJECTION_NOT_FOUND' | 'PROJECTION_EXISTS' | 'PROJECTION_CHANGED' | 'PROJECTION_NOT_READY',
  name: string,
  predicate: string,
): StoreError {
  const reason = `server projection "${name}" ${predicate}`;
  return new StoreError(code, reason, { reason });
}
