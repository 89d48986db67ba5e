/**
 * Erasing by selection: checks the selector, and asks for page after page.
 */
import { ErasureSum, selectsNothing } from '../domain/removal/erasure-sum.ts';
import type { NearMatches, StreamShare } from '../domain/removal/erasure-sum.ts';
import type { TypeFields } from '../domain/removal/type-fields.ts';
import { counted } from '../lib/text/quantities.ts';
import { EventStoreService } from '../wire/gen/graveyar/v1/event_store.ts';
import type { EraseMatchingRequest } from '../wire/gen/graveyar/v1/event_store.ts';
import { checkBoolean, checkKeys, checkText, invalid } from './arguments.ts';
import type { CallOptions } from './client-options.ts';
import type { ErasureProgress } from './cluster-client.ts';
import type { ClientRemovals } from './commands/removals.ts';
import type { RpcCaller } from './connection/caller.ts';
import { explainOlderServer, fieldsAndReason, lacksFields } from './erased-fields.ts';
import type { FieldsToErase } from './erased-fields.ts';
import { checkAccepted } from './erasure.ts';
import { GraveyarError } from './errors.ts';
import { metadataMessage } from './read/search.ts';
import type { MetadataMatch } from './read/request-fields.ts';

/** What to erase. `within` limits a tag or a value to the streams whose ids begin with it. */
export type EraseSelector =
  | { readonly streamPrefix: string }
  | { readonly tag: string; readonly within?: string }
  | { readonly data: MetadataMatch; readonly within?: string }
  | { readonly metadata: MetadataMatch; readonly within?: string };

/** Options of {@link GraveyarClient.eraseMatching}. */
export interface EraseMatchingOptions extends CallOptions {
  /** Only a dry run needs no reason. It is kept forever, so it must not name the person. */
  readonly reason?: string | undefined;
  /** Who asks, for the audit. Default: unknown. */
  readonly requestedBy?: string;
  /** Erases only these fields, and leaves the rest of each event. */
  readonly fields?: FieldsToErase;
  /** Erases nothing, and reports what would be erased. */
  readonly dryRun?: boolean;
  /** Counts near matches even if an index would spare the scan. It erases the same events. */
  readonly scan?: boolean;
  /** Also waits like {@link GraveyarClient.untilErased}, even if nothing matches. */
  readonly wait?: boolean;
  /** With `wait`: the names of the remainders that may stay, such as `projection:totals`. */
  readonly accept?: readonly string[] | undefined;
  /** Called about once a second. A prefix has no `fraction`. `advice` names an index that helps. */
  readonly onProgress?: (progress: { events: number; fraction: number | null; advice: string | undefined }) => void;
}

/**
 * The result of {@link GraveyarClient.eraseMatching}. It does not count the events that a failed
 * attempt has erased.
 */
export interface ErasedMatches {
  /** The number of selected events, without those that were removed or erased before. */
  readonly events: number;
  /** The selected streams, as far as the caller may read them. */
  readonly streamIds: readonly string[];
  /** Whether further streams are selected, which the caller may not read. */
  readonly hasHiddenStreams?: boolean;
  /** Whether an interrupted attempt may have erased events and streams that this result lacks. */
  readonly mayHaveErasedMore?: boolean;
  /** For a tag or a value: how much of these streams is selected. */
  readonly share?: StreamShare | undefined;
  /** With `fields`: how many of the readable events had each, by event type. */
  readonly types?: readonly TypeFields[];
  /** The events that stay although they seem to have the value. Undefined: it was not checked. */
  readonly near?: NearMatches | undefined;
  /**
   * The position for `untilErased`. If nothing was selected, it stands for earlier erasures. It is
   * null in a dry run, and in a store without erasures.
   */
  readonly position: number | null;
  /** Whether matching events were appended after the call began. Repeat the call to erase them. */
  readonly appendedMeanwhile: boolean;
  /** The limits and effects of this erasure, as sentences for people. */
  readonly warnings: readonly string[];
  /** What no erasure removes, such as the ids of streams, as phrases for people. */
  readonly kept?: readonly string[];
  /** With `wait`, this is the result of `untilErased`. */
  readonly erasure?: ErasureProgress | undefined;
}

const SELECTORS = ['tag', 'streamPrefix', 'data', 'metadata'] as const;

/** The keys that {@link EraseMatchingOptions} add to those of every call. */
export const ERASE_MATCHING_KEYS = [
  'reason',
  'requestedBy',
  'fields',
  'dryRun',
  'scan',
  'wait',
  'accept',
  'onProgress',
] as const;

/** Erases all pages, but does not wait for the disks. `nextCall` gives each page its deadline. */
export async function erasePages(
  { caller, removals, nextCall }: { caller: RpcCaller; removals: ClientRemovals; nextCall: () => CallOptions },
  selector: EraseSelector,
  options: EraseMatchingOptions,
): Promise<ErasedMatches> {
  const request = requestOf(selector, options);
  const sum = new ErasureSum();
  const purpose = request.dryRun ? 'read' : 'append';
  for (;;) {
    const page = await caller
      .call(EventStoreService.eraseMatching, request, nextCall(), purpose, sum.onDoubt)
      .catch(explainOlderServer(request))
      .catch((error: unknown) => explain(error, request.dryRun || selectsNothing(sum) ? null : sum.events))
      .finally(() => {
        // An attempt that failed may have erased in streams that no answer names.
        if (!request.dryRun) removals.recordAll();
      });
    const { position = null, appendedMeanwhile, progress, nextPageToken, kept } = page;
    // Such a leader answers a dry run, which needs no reason.
    if (request.fields !== undefined && kept.length === 0) throw lacksFields();
    const { events, near } = sum.add(page);
    const fraction = progress && 1 - progress.remaining / Math.max(1, progress.examined + progress.remaining);
    options.onProgress?.({ events, fraction: fraction ?? null, advice: progress?.advice });
    if (nextPageToken === '') {
      const share = sum.share.selected > 0 ? sum.share : undefined;
      const { streamIds, hasHiddenStreams, mayHaveErasedMore, warnings } = sum;
      return {
        events,
        streamIds,
        hasHiddenStreams,
        mayHaveErasedMore,
        share,
        near,
        position,
        appendedMeanwhile,
        warnings,
        kept,
        ...(request.fields && { types: sum.types }),
      };
    }
    request.pageToken = nextPageToken;
  }
}

function requestOf(selector: EraseSelector, options: EraseMatchingOptions): EraseMatchingRequest {
  checkKeys(selector, [...SELECTORS, 'within'], 'selector');
  const waits = checkBoolean(options.wait ?? false, 'wait');
  if (checkAccepted(options.accept).length > 0 && !waits)
    throw invalid('accept', 'is set without `wait`', 'only with `wait`');
  return {
    selector: selectorMessage(selector),
    // An undefined `within` would erase more than is meant.
    within: 'within' in selector ? checkText(selector.within, 'selector.within') : undefined,
    ...fieldsAndReason(options, checkText(options.reason ?? '', 'reason')),
    requestedBy: checkText(options.requestedBy ?? '', 'requestedBy'),
    dryRun: checkBoolean(options.dryRun ?? false, 'dryRun'),
    scan: checkBoolean(options.scan ?? false, 'scan'),
    pageToken: '',
  };
}

function selectorMessage(selector: EraseSelector): EraseMatchingRequest['selector'] {
  const given = SELECTORS.filter((key) => key in selector);
  if (given.length !== 1) {
    const problem = given.length === 0 ? 'is empty' : `has ${given.join(' and ')}`;
    throw invalid('selector', problem, `exactly one of ${SELECTORS.join(', ')}`);
  }
  if ('tag' in selector) return { $case: 'tag', tag: checkText(selector.tag, 'selector.tag') };
  if ('data' in selector) return { $case: 'data', data: metadataMessage(selector.data, 'selector.data') };
  return 'metadata' in selector
    ? { $case: 'metadata', metadata: metadataMessage(selector.metadata, 'selector.metadata') }
    : { $case: 'streamPrefix', streamPrefix: checkText(selector.streamPrefix, 'selector.streamPrefix') };
}

/** A page's error may say that nothing was done, although earlier pages have `erased` events. */
function explain(error: unknown, erased: number | null): never {
  if (error instanceof GraveyarError && erased !== null) {
    error.message = `the erasure is incomplete after ${counted(erased, 'event')}, so repeat it; erasing the next batch of events failed: ${error.message}`;
  }
  throw error;
}
