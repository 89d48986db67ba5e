/**
 * Chooses the most up-to-date of `spec.bootstrap.fromVolumes`.
 *
 * Invariant: a volume is skipped only if no node can mount it, and the others are of a majority
 * of the voters, so that they have every event that was acknowledged before they were copied.
 */
import { majority } from '../cluster-view.ts';
import { unreported } from './inspection.ts';
import type { Blocker, VolumeContent, VolumeData } from './inspection.ts';

export interface SourceChoice {
  readonly claim: string;
  /** The claims that could not be read. */
  readonly skipped: readonly string[];
}

type Copy = VolumeData & { readonly claim: string };

const REMOVE = 'remove it from spec.bootstrap.fromVolumes';

/**
 * Chooses the volume to fork, or returns what prevents a choice. `sources` has the content of each
 * volume, by the name of its claim.
 */
export function chooseSource(sources: ReadonlyMap<string, VolumeContent>): SourceChoice | Blocker[] {
  const all = [...sources];
  const copies = all
    .flatMap(([claim, content]): Copy[] => (content.kind === 'data' ? [{ ...content, claim }] : []))
    // Raft's order of logs (section 5.4.1 of the paper).
    .sort((a, b) => b.term - a.term || b.lastIndex - a.lastIndex);
  const skipped = all.flatMap(([claim, content]) =>
    content.kind === 'awaited' && content.unschedulable && isMajority(copies) ? [claim] : [],
  );
  const blockers = all.flatMap(([claim, content]): Blocker[] => {
    if (content.kind === 'empty') return [refusal(`the volume of ${claim} is empty: ${REMOVE}`)];
    const isUnknown = content.kind === 'failed' || content.kind === 'awaited';
    return isUnknown && !skipped.includes(claim) ? [unreported(claim, content, REMOVE)] : [];
  });
  const [newest] = copies;
  if (newest === undefined || blockers.length > 0) return blockers;
  if (copies.some(({ clusterId }) => clusterId !== newest.clusterId)) {
    const clusters = copies.map(({ claim, clusterId }) => `${claim} of ${clusterId}`).join(', ');
    return [refusal(`spec.bootstrap.fromVolumes names volumes of different clusters: ${clusters}`)];
  }
  if (newest.defect !== null) return [unreported(newest.claim, { kind: 'failed', error: newest.defect }, REMOVE)];
  return { claim: newest.claim, skipped };
}

/** `copies` must be sorted with the most up-to-date copy first. */
function isMajority(copies: readonly Copy[]): boolean {
  const voters = copies[0]?.voters ?? [];
  const intact = copies.filter(({ quarantined, defect }) => !quarantined && defect === null);
  return voters.filter((id) => intact.some(({ memberId }) => memberId === id)).length >= majority(voters.length);
}

function refusal(message: string): Blocker {
  return { severity: 'refusal', message };
}
