/**
 * What the volumes hold, as their inspectors report it. An inspector is a StatefulSet that mounts
 * one volume, so the volumes may lie in different zones, and no server starts on them.
 */

/** The data of a member. */
export interface VolumeData {
  readonly kind: 'data';
  readonly clusterId: string;
  readonly memberId: number;
  /** The term of the last entry in the member's log. */
  readonly term: number;
  readonly lastIndex: number;
  /** The ids of the voters of its cluster. The list is empty if the voters were changing. */
  readonly voters: readonly number[];
  readonly quarantined: boolean;
  /** Why the data cannot be forked, or null if it can. */
  readonly defect: string | null;
}

export type VolumeContent =
  | VolumeData
  | { readonly kind: 'empty' }
  | { readonly kind: 'failed'; readonly error: string }
  /**
   * `error` says why the inspector's pod does not run, if that is known. `unschedulable` says that
   * the pod could not be scheduled for a while.
   */
  | { readonly kind: 'awaited'; readonly error: string | null; readonly unschedulable: boolean };

export interface ObservedInspection {
  /** Name of the StatefulSet. */
  readonly name: string;
  readonly uid: string;
  readonly claim: string;
  /** Whether the inspector was built from the current spec. */
  readonly current: boolean;
  readonly content: VolumeContent;
}

/** Why the operator cannot go on. Only a person ends a refusal. */
export interface Blocker {
  readonly message: string;
  readonly severity: 'waiting' | 'problem' | 'refusal';
}

/** The content of a volume that no pod has reported yet. */
export const AWAITED: VolumeContent = { kind: 'awaited', error: null, unschedulable: false };

/** Returns the blocker for a volume without a report. `remedy` says how to do without it. */
export function unreported(
  claim: string,
  content: Extract<VolumeContent, { kind: 'failed' | 'awaited' }>,
  remedy: string,
): Blocker {
  if (content.error === null) return { severity: 'waiting', message: `reading the volume of ${claim}` };
  const message = `cannot read the volume of ${claim}: ${content.error}. To go on without its events, ${remedy}`;
  return { severity: content.kind === 'failed' ? 'refusal' : 'problem', message };
}
