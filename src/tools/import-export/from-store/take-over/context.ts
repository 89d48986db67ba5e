/**
 * What the parts of a take-over need from the import. They run after all events, metadata and
 * deletions are in this store. Each part is safe to repeat.
 */
import type { GraveyarClient } from '../../../../client/index.ts';
import type { SourcePosition } from '../../../../domain/event.ts';
import type { SourceEvent, SourceStore } from '../../source/source-store.ts';
import type { MoveCheckpoint } from '../move-checkpoint.ts';
import type { MoveRecord } from '../move-record.ts';
import type { Findings } from '../findings.ts';

export interface TakeOverContext {
  readonly client: GraveyarClient;
  readonly source: Pick<SourceStore, 'read' | 'last' | 'endOf' | 'subscription' | 'projectionStatus'>;
  /** Translates the numbers of the source. A dry run must not use it. */
  readonly places: Pick<MoveRecord, 'positionAfter' | 'positionAfterLink'>;
  /** If false, users and subscriptions are only counted, and projections get no states. */
  readonly takesOver: boolean;
  /** Nothing is written, but everything is reported as in a real run. */
  readonly dryRun: boolean;
  /** Applications have appended to this store, so no existing object may change. */
  readonly isInUse: boolean;
  /** The position of the source up to which an earlier take-over is complete, or null. */
  readonly tookOverAt: SourcePosition | null;
  /** How far the output of the projections goes. Without it, this store is searched. */
  readonly output?: MoveCheckpoint['output'];
  /**
   * Lists the source's streams with this prefix. It knows those that begin with `$user-` or
   * `$projections-`, and the metadata streams of `$all`, `$ce-` and `$et-`.
   */
  readonly streams: (prefix: string) => Iterable<string>;
  /** Returns the name that a stream of the source has here, or null if it is excluded. */
  readonly streamName: (name: string) => string | null;
  /** Gives a stream of which only this event is copied the metadata and ACL of the source. */
  readonly copyMetadata: (last: SourceEvent) => Promise<void>;
  readonly findings: Findings;
  /** Counts one item of work. Throws if the user has interrupted the command. */
  readonly progress: () => void;
}
