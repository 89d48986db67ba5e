/**
 * Reads and changes links, for imports and salvages, which give events new revisions. Pure.
 */
import { isStoreError } from '../errors.ts';
import type { ProposedEvent } from '../event.ts';
import { LINK_TYPE, linkTarget } from './derived-stream.ts';
import { validateUserStreamId } from '../validate/validate-text.ts';

/** No stream reaches this revision. A link to it leads nowhere, but clients can still parse it. */
export const NO_REVISION = 999_999_999_999_999;

export type LinkTarget = NonNullable<ReturnType<typeof linkTarget>>;

/** Returns null unless the event is a link into a stream that an import can write. */
export function targetOf({ type, data }: Pick<ProposedEvent, 'type' | 'data'>): LinkTarget | null {
  const target = type === LINK_TYPE ? linkTarget(data) : null;
  if (target === null || target.revision === NO_REVISION) return null;
  try {
    validateUserStreamId(target.streamId, () => 'link');
    return target;
  } catch (error) {
    if (isStoreError(error)) return null;
    throw error;
  }
}

/** Returns the link with another revision of its target. */
export function relinked<T extends ProposedEvent>(link: T, target: LinkTarget, revision: number): T {
  return revision === target.revision ? link : { ...link, data: Buffer.from(`${revision}@${target.streamId}`) };
}
