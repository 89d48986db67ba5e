/**
 * The error for a stored event that the application cannot use. The server never sends it.
 */
import { brandClasses } from '../brand-classes.ts';
import { GraveyarError } from '../errors.ts';

/**
 * An event is not the JSON that it claims to be, fails its schema or the upcast, or was erased and
 * is needed.
 */
export class UnreadableEventError extends GraveyarError {
  override readonly name = 'UnreadableEventError';
  readonly streamId: string;
  readonly revision: number;

  /** `problem` continues a sentence whose subject is the event. */
  constructor(event: { streamId: string; revision: number; type: string }, problem: string, options?: ErrorOptions) {
    const { streamId, revision, type } = event;
    super('UNREADABLE_EVENT', `event ${revision} of stream "${streamId}" (${type}) ${problem}`, false, options);
    this.streamId = streamId;
    this.revision = revision;
  }
}

brandClasses({ UnreadableEventError });
