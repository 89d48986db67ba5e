/**
 * Collects what an import does not carry over exactly, for its report.
 */

export interface Finding {
  readonly kind: string;
  /** A full sentence that names its object. It may contain any text of the source. */
  readonly message: string;
  readonly needsPerson: boolean;
}

export type Report = (kind: string, message: string, needsPerson: boolean) => void;

/** Further findings of one kind are only counted, so that they cannot crowd out other kinds. */
const FINDINGS_PER_KIND_MAX = 100_000;

export class ImportFindings {
  readonly listed: Finding[] = [];
  readonly #counts = new Map<string, number>();
  unlisted = 0;

  add(finding: Finding): void {
    const count = (this.#counts.get(finding.kind) ?? 0) + 1;
    this.#counts.set(finding.kind, count);
    if (count <= FINDINGS_PER_KIND_MAX) this.listed.push(finding);
    else this.unlisted += 1;
  }

  readonly report: Report = (kind, message, needsPerson) => {
    this.add({ kind, message, needsPerson });
  };
}
