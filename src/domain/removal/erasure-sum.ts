/**
 * Adds up the pages of an erasure by selection, for the SDK and the web page. Pure. The message
 * EraseMatchingResponse describes the fields.
 *
 * Invariant: near matches are known only if every page has counted them.
 */
import { counted } from '../../lib/text/quantities.ts';
import { addFindings, findingWarnings } from '../query/search-findings.ts';
import type { SearchFindings } from '../query/search-findings.ts';
import { APPENDED_MEANWHILE, LOST_ANSWER, NO_MATCH, NOT_SCANNED } from './erasure-advice.ts';
import type { Selected } from './erasure-advice.ts';
import { addTypeFields } from './type-fields.ts';
import type { TypeFields } from './type-fields.ts';

/** The events that an erasure leaves although they seem to have its tag or value. */
export interface NearMatches {
  /** These have it in the selected place, but in another case or spelling of the number. */
  readonly otherSpelling: number;
  /** These have it as a whole word elsewhere in their data, metadata, tags or stream id. */
  readonly elsewhere: number;
}

/** How many of the events with content are selected, in one stream or in several. */
export interface StreamShare {
  readonly selected: number;
  readonly events: number;
  /** Whether `events` may include events that were erased before, in a long stream. */
  readonly isUpperBound: boolean;
}

/** What is added up of one answer. */
export interface ErasurePage extends Selected {
  readonly warnings: readonly string[];
  readonly summaryWarnings?: number | undefined;
  readonly appendedMeanwhile: boolean;
  /** Only a tag or a value has progress. */
  readonly progress?: { readonly findings?: SearchFindings | undefined } | undefined;
  readonly shares?: readonly StreamShare[];
  readonly near?: NearMatches | undefined;
  readonly types?: readonly TypeFields[] | undefined;
}

export const NONE_NEAR: NearMatches = { otherSpelling: 0, elsewhere: 0 };

/** Returns the sum, which is unknown if one part is. */
export function addNear(one: NearMatches | undefined, other: NearMatches | undefined): NearMatches | undefined {
  if (one === undefined || other === undefined) return undefined;
  return { otherSpelling: one.otherSpelling + other.otherSpelling, elsewhere: one.elsewhere + other.elsewhere };
}

/** Returns whether the request has erased nothing, so that its position is that of others. */
export function selectsNothing({ events, streamIds, hasHiddenStreams, mayHaveErasedMore }: Selected): boolean {
  return events === 0 && streamIds.length === 0 && !hasHiddenStreams && !mayHaveErasedMore;
}

export class ErasureSum {
  events = 0;
  hasHiddenStreams = false;
  mayHaveErasedMore = false;
  /** Whether a tag or a value was selected without a scan for near matches. */
  isUnscanned = false;
  near: NearMatches | undefined = NONE_NEAR;
  /** It covers the streams in {@link streamIds}. */
  readonly share = { selected: 0, events: 0, isUpperBound: false };
  readonly #streamsMax: number;
  readonly #streamIds = new Set<string>();
  readonly #types = new Map<string, TypeFields>();
  readonly #warnings = new Set<string>();
  #findings: SearchFindings | undefined;

  /** Pages may repeat a stream, so the sum keeps the ids, up to this number. */
  constructor(streamsMax = Infinity) {
    this.#streamsMax = streamsMax;
  }

  /** Call this before a page is repeated whose earlier attempt may have erased. */
  readonly onDoubt = (): void => {
    this.mayHaveErasedMore = true;
  };

  get streamIds(): string[] {
    return [...this.#streamIds];
  }

  get types(): TypeFields[] {
    return [...this.#types.values()];
  }

  add(page: ErasurePage): this {
    for (const one of page.types ?? []) addTypeFields(this.#types, one);
    this.events += page.events;
    this.hasHiddenStreams ||= page.hasHiddenStreams === true;
    this.near = addNear(this.near, page.near);
    this.#findings = addFindings(this.#findings, page.progress?.findings);
    if (page.appendedMeanwhile) this.#warnings.add(APPENDED_MEANWHILE);
    this.isUnscanned ||= page.progress !== undefined && page.near === undefined;
    if (this.isUnscanned) this.#warnings.add(NOT_SCANNED);
    // The server sees only one attempt, so the sum makes its own summary.
    for (const warning of page.warnings.slice(page.summaryWarnings)) this.#warnings.add(warning);
    for (const [at, streamId] of page.streamIds.entries()) this.#addStream(streamId, page.shares?.[at]);
    return this;
  }

  /** The sentences for people, with those about this selection first. Needs all pages. */
  get warnings(): string[] {
    const { otherSpelling, elsewhere } = this.near ?? NONE_NEAR;
    const { selected, events, isUpperBound } = this.share;
    const rest = `${isUpperBound ? 'up to ' : ''}${(events - selected).toLocaleString('en-US')}`;
    const leaves = (count: number, how: string): string[] =>
      count === 0 ? [] : [`this erasure leaves ${counted(count, 'event')} with the value ${how}`];
    const all = [
      ...(this.mayHaveErasedMore ? [LOST_ANSWER] : []),
      ...(selectsNothing(this) ? [NO_MATCH] : []),
      ...leaves(
        otherSpelling,
        'in another case or spelling, like Ann for ann or 7.0 for 7: search for it, and erase that value too',
      ),
      ...leaves(elsewhere, 'in another place or inside a longer text: search for it as text'),
      ...(events > selected ? [`this erasure leaves ${rest} of ${counted(events, 'event')} in the same streams`] : []),
      ...findingWarnings(this.#findings, this.events === 0),
      ...this.#warnings,
    ];
    return [...new Set(all)];
  }

  #addStream(streamId: string, share: StreamShare | undefined): void {
    if (!this.#streamIds.has(streamId)) {
      if (this.#streamIds.size >= this.#streamsMax) return;
      this.#streamIds.add(streamId);
      this.share.events += share?.events ?? 0;
      this.share.isUpperBound ||= share?.isUpperBound === true;
    }
    this.share.selected += share?.selected ?? 0;
  }
}
