/**
 * Checks that a consumer group is still the one that a dialog has shown.
 */
import { get, unless } from '../core/api.ts';
import type { Group } from '../core/shapes.ts';
import { OUTDATED } from '../parts/dialog.tsx';

/**
 * Rejects if the name belongs to another consumer group by now, or if that is not as it was shown.
 */
export async function lookAgain({ name, id }: Group, isAsShown: (now: Group) => boolean = () => true): Promise<void> {
  const now = await get<{ group: Group }>('groups/-', { name }).catch(unless('GROUP_NOT_FOUND'));
  if (now !== null && (now.group.id !== id || !isAsShown(now.group))) throw new Error(OUTDATED);
}
