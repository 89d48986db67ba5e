/**
 * What imports change in the decisions of one group: the times of events, and the rules for the
 * parts of a sequence. Synchronous, like the decisions.
 */
import type { Append, AppendResult, DecidedAppend, DecisionNeed } from '../../domain/append.ts';
import type { DecisionView } from '../../domain/decision-view.ts';
import { StoreError } from '../../domain/errors.ts';
import { jumpRemovesEvents } from '../../domain/removal/decide-jump.ts';
import { withSubcode } from '../../domain/subcode.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { defined } from '../../lib/assert.ts';
import { AHEAD_MICROS } from '../../lib/checked-clock.ts';
import { MiB } from '../../lib/sizes.ts';
import { formatEventTime } from '../../lib/text/event-time.ts';
import type { GroupTime } from '../append/event-clock.ts';
import type { Answer, PendingAppend, Veto } from '../append/pending-append.ts';
import type { Importer } from '../event-pipeline.ts';
import { END_OF_IMPORT, keepsTime } from './await-import.ts';

/**
 * A revision jump copies its stream's metadata, which the size of the request does not account for.
 * This limits the bytes that one group copies.
 */
const COPIED_BYTES_MAX = 4 * MiB;
/** The time 0 stands for a store without events. */
const EARLIEST_MICROS = 1;

/** Adds what must be loaded for the appends of the group that name their first revision. */
export function withImportNeeds(need: DecisionNeed, group: readonly PendingAppend[]): DecisionNeed {
  let firstRevisions: Map<string, number> | undefined;
  for (const { append } of group) {
    for (const { streamId, firstRevision, leavesEmpty } of append.streams) {
      if (firstRevision === undefined) continue;
      firstRevisions ??= new Map();
      const firstKept = leavesEmpty === true ? firstRevision + 1 : firstRevision;
      firstRevisions.set(streamId, Math.max(firstKept, firstRevisions.get(streamId) ?? 0));
    }
  }
  return firstRevisions === undefined ? need : { ...need, firstRevisions };
}

export class GroupImports {
  readonly #wasAwaited: boolean;
  #isAwaited: boolean;
  #copiedBytes = 0;

  /** `isAwaited`: whether the store awaits an import when the group begins. */
  constructor(isAwaited: boolean) {
    this.#wasAwaited = isAwaited;
    this.#isAwaited = isAwaited;
  }

  /**
   * Returns the time that the system clock is checked against. Imported events may be years old,
   * which is no sign that the clock has jumped.
   */
  clockReference(last: number): number {
    return this.#wasAwaited ? 0 : last;
  }

  /** Returns the time of the append's events, or null if they get the current time. */
  keptTime(append: Append, last: number, clock: GroupTime['clock']): number | null {
    const asked = append.streams[0]?.createdAt;
    if (asked !== undefined) return clock.kept(asked, last);
    return keepsTime(append, this.#isAwaited) ? Math.max(EARLIEST_MICROS, last) : null;
  }

  /** Call this when an append is accepted with the current time. */
  noteCurrentTime(): void {
    this.#isAwaited = false;
  }

  /** The append that must end the group, if the wait for an import has ended in it. */
  get lastAppend(): Append | null {
    return this.#wasAwaited && !this.#isAwaited ? END_OF_IMPORT : null;
  }

  /** Decides the parts as single appends until one is refused. Fails only if the first one is. */
  decideSequence(
    { streams, level }: Append,
    importer: Importer | undefined,
    view: DecisionView,
    decideOne: (append: Append, veto: Veto) => Answer | null,
  ): Answer {
    const answers: Answer[] = [];
    for (const part of streams) {
      const { streamId, createdAt: asked } = part;
      const veto: Veto = ({ jump }, createdAt) =>
        (jump !== null && jumpRemovesEvents(streamId, view) ? importer?.refusalOfRemoval(streamId) : null) ??
        refusalOfOtherTime(asked ?? createdAt, createdAt) ??
        this.#refusalOfCopy(jump);
      const answer = decideOne({ streams: [part], condition: null, level }, veto);
      if (!(answer instanceof StoreError)) answers.push(defined(answer, 'an answer without a condition'));
      else if (answers.length === 0) return answer;
      else break;
    }
    return joinAnswers(answers);
  }

  /** Counts the metadata that a jump copies, and refuses the jump if its group has too much. */
  #refusalOfCopy(jump: DecidedAppend | null): StoreError | null {
    if (jump === null) return null;
    this.#copiedBytes += jump.events[0]?.data.length ?? 0;
    if (this.#copiedBytes <= COPIED_BYTES_MAX) return null;
    const message = `appends that skip revisions may copy at most ${COPIED_BYTES_MAX} bytes of stream metadata at once; nothing was appended: try again`;
    return new StoreError('OVERLOADED', message, {
      queue: 'copied stream metadata, in bytes',
      limit: COPIED_BYTES_MAX,
    });
  }
}

async function joinAnswers(answers: readonly Answer[]): Promise<Awaited<Answer>> {
  const results: AppendResult[] = [];
  for (const answer of await Promise.all(answers.map((one) => Promise.resolve(one)))) {
    if (answer instanceof StoreError) return answer;
    results.push(...answer);
  }
  return results;
}

/** An import must learn that an event cannot have its time before the event is stored. */
function refusalOfOtherTime(asked: number, possible: number): StoreError | null {
  if (possible <= asked && asked <= possible + AHEAD_MICROS) return null;
  const time = formatEventTime(possible);
  if (asked > possible) return invalidArgument('created_at', `is ahead of the server's clock, ${time}`);
  const tooOld = invalidArgument('created_at', `is before the time of the newest event, ${time}`);
  return withSubcode(tooOld, 'TIME_BEFORE_NEWEST');
}
