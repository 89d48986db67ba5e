/**
 * Tells what an archive can restore, and which moments it has lost.
 *
 * Every archive lacks the moments before its events were first read, and those that were pruned. A
 * gap is a loss only if it arose in new events, after the archive had caught up once.
 */
import type { ArchiveCheckpoint } from '../../domain/removal/archive-checkpoint.ts';
import type { Archive } from '../../backup/archive.ts';
import type { Gap } from '../../backup/format/gaps.ts';
import { gapsOf, restorableWindows } from '../../backup/restore-points.ts';
import type { RestorableWindow } from '../../backup/restore-points.ts';

const LOST_MAX = 16;

type Restorable = Pick<ArchiveCheckpoint, 'restorable' | 'lost'>;

export class ArchiveRestorePoints {
  readonly #archive: Archive;
  /** Finding where a window begins may read a file, so it is done only when the gaps change. */
  #known: { readonly gaps: string; readonly windows: readonly RestorableWindow[] } | null = null;

  constructor(archive: Archive) {
    this.#archive = archive;
  }

  /**
   * Returns the moments that are restorable now. `before` is what was reported last. `isCatchingUp`
   * says that an append is not complete.
   */
  async now(before: Restorable & { readonly archived: number }, isCatchingUp: boolean): Promise<Restorable> {
    const { end, lastTime } = this.#archive;
    const gaps = gapsOf(this.#archive);
    const isOpen = (gaps.at(-1)?.to ?? 0) > end;
    if (end === 0 || (before.restorable === null && (isCatchingUp || isOpen))) return { restorable: null, lost: [] };
    const windows = await this.#windows(JSON.stringify([gaps, isOpen]));
    const isLost = ({ to, time }: Gap): boolean =>
      (before.restorable !== null && to > before.archived) || before.lost.some(({ from }) => from === time);
    const lost = gaps.filter(isLost).slice(-LOST_MAX);
    const start = gaps.findLast((gap) => !lost.includes(gap))?.to ?? 0;
    const first = windows.find(({ from }) => from >= start);
    const to = isOpen ? (windows.at(-1)?.toTime ?? 0) : lastTime;
    const endOf = (gap: Gap): number => (windows.find(({ from }) => from >= gap.to)?.fromTime ?? lastTime + 1) - 1;
    return {
      restorable: first === undefined ? null : { from: first.fromTime, to: Math.max(first.fromTime, to) },
      lost: lost.map((gap) => ({ from: gap.time, to: Math.max(gap.time, endOf(gap)) })),
    };
  }

  async #windows(gaps: string): Promise<readonly RestorableWindow[]> {
    if (this.#known?.gaps !== gaps) this.#known = { gaps, windows: await restorableWindows(this.#archive) };
    return this.#known.windows;
  }
}
