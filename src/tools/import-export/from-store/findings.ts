/**
 * Collects what an import does not carry over exactly, for its report.
 */

export interface Finding {
  readonly kind: string;
  /** A full sentence that names its object. It may contain any text of the source. */
  readonly message: string;
  readonly needsPerson: boolean;
}

/** The kind of the findings with which the report begins. */
export const LOST_ACCESS = 'access';

/** Takes the findings about one object. A predicate follows the name of that object. */
export interface FindingsAbout {
  needsAttention(predicate: string): void;
  note(predicate: string): void;
}

/** Passes findings on to whatever keeps them. */
export class Findings {
  readonly add: (finding: Finding) => void;

  constructor(add: (finding: Finding) => void) {
    this.add = add;
  }

  /** Reports something on which a person must act or decide. */
  needsAttention(kind: string, message: string): void {
    this.add({ kind, message, needsPerson: true });
  }

  /** Reports something that needs no action. */
  note(kind: string, message: string): void {
    this.add({ kind, message, needsPerson: false });
  }

  /** Begins each message with `subject`. */
  about(kind: string, subject: string): FindingsAbout {
    return {
      needsAttention: (predicate) => this.needsAttention(kind, `${subject} ${predicate}`),
      note: (predicate) => this.note(kind, `${subject} ${predicate}`),
    };
  }
}

/** Further findings of one kind are only counted, so that they cannot crowd out other kinds. */
const FINDINGS_PER_KIND_MAX = 100_000;

/** Keeps the findings of one run in memory. */
export class ImportFindings extends Findings {
  readonly listed: Finding[] = [];
  readonly #counts = new Map<string, number>();
  unlisted = 0;

  constructor() {
    super((finding) => this.#keep(finding));
  }

  #keep(finding: Finding): void {
    const count = (this.#counts.get(finding.kind) ?? 0) + 1;
    this.#counts.set(finding.kind, count);
    if (count <= FINDINGS_PER_KIND_MAX) this.listed.push(finding);
    else this.unlisted += 1;
  }
}
