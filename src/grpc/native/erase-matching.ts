/**
 * The method EraseMatching: its request, its page tokens and its answer.
 *
 * Invariant: the tag or value may be personal, so it is in no error, page token or audit record.
 */
import { limits } from '../../domain/limits.ts';
import { keyWarning } from '../../domain/query/key-warnings.ts';
import { GENERAL_LIMITS } from '../../domain/removal/erasure-advice.ts';
import { ErasureSum } from '../../domain/removal/erasure-sum.ts';
import type { StreamShare } from '../../domain/removal/erasure-sum.ts';
import {
  invalidArgument,
  validateStreamId,
  validateText,
  validateUserStreamId,
} from '../../domain/validate/validate-text.ts';
import { defined } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { parseObject } from '../../lib/text/raw-members.ts';
import { uuidOfName } from '../../lib/text/uuid-of-name.ts';
import { eraseMatching } from '../../pipeline/erase/erase-matching.ts';
import type { MatchingErasure, MatchingPage, Resumption } from '../../pipeline/erase/erase-matching.ts';
import type { Found, Selection } from '../../pipeline/erase/find-targets.ts';
import type { CallerPipeline } from '../../pipeline/event-pipeline.ts';
import { EraseMatchingRequest, EraseMatchingResponse } from '../../wire/gen/graveyar/v1/event_store.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import type { UnaryMethod } from '../calls/unary-call.ts';
import { toFieldValue } from './search-request.ts';

type Request = MatchingErasure & { readonly pageToken: string };

/** A page takes no further batch after this time, so that it ends well within a usual deadline. */
const PAGE_MILLIS = 1000;

/** `system` has all rights. Each page first checks the caller's rights for the whole scope. */
export function eraseMatchingMethod(system: CallerPipeline, clock: Clock): UnaryMethod<Request, EraseMatchingResponse> {
  return {
    read: readRequest,
    target: ({ prefix, dryRun }) => `${prefix}*${dryRun ? ' (dry run)' : ''}`,
    run: async (request, signal, { admitted }) => {
      const { prefix, condition, dryRun, pageToken } = request;
      const visibility = await admitted?.checkSelection(request, signal);
      // The token of a dry run, or of another selection or store, would skip matches.
      const key = uuidOfName(JSON.stringify([system.identity?.lineage, prefix, condition, dryRun]));
      const lateAt = clock.monotonicMillis() + PAGE_MILLIS;
      const finder = { system, signal, isLate: () => clock.monotonicMillis() >= lateAt };
      const earlier = pageToken === '' ? null : readToken(pageToken, key);
      return answerOf(request, await eraseMatching(request, earlier, finder, visibility), key);
    },
    encode: (response) => EraseMatchingResponse.encode(response).finish(),
  };
}

function readRequest(message: Uint8Array): Request {
  const request = decodeRequest(EraseMatchingRequest, message);
  const { reason, requestedBy, dryRun, pageToken, scan } = request;
  const selection = toSelection(request);
  validateText(reason, dryRun ? 0 : 1, limits.erasureReasonBytes, () => 'reason');
  validateText(requestedBy, 0, limits.erasureRequesterBytes, () => 'requested_by');
  return { ...selection, reason, requestedBy, dryRun, pageToken, scan };
}

function toSelection({ selector, within }: EraseMatchingRequest): Selection {
  if (selector === undefined) throw invalidArgument('selector', 'is missing', 'tag, stream_prefix, data or metadata');
  if (selector.$case === 'streamPrefix') {
    if (within !== undefined)
      throw invalidArgument('within', 'is set with stream_prefix', 'only with a tag or a value');
    validateUserStreamId(selector.streamPrefix, () => 'stream_prefix');
    return { prefix: selector.streamPrefix, condition: null, text: selector.streamPrefix };
  }
  if (within !== undefined) validateStreamId(within, () => 'within');
  const prefix = within ?? '';
  if (selector.$case === 'tag') {
    validateText(selector.tag, 1, limits.tagBytes, () => 'tag');
    const text = selector.tag.replace(/^[^:]*:(?=.)/u, '');
    return { prefix, text, condition: { kind: 'query', query: { items: [{ types: [], tags: [selector.tag] }] } } };
  }
  const field = selector.$case === 'data' ? selector.data : selector.metadata;
  const text = field.value ?? '';
  validateText(text, 1, limits.searchTextBytes, () => `${selector.$case}.value`);
  return { prefix, text, condition: toFieldValue(selector.$case, field, selector.$case) };
}

function answerOf(
  request: Request,
  { targets, next, position, appendedMeanwhile = false, advice, findings, near, hidden }: MatchingPage,
  key: string,
): EraseMatchingResponse {
  const { condition, dryRun } = request;
  const isDone = next.phase === 'done';
  const selectedIds = [...new Set(targets.map(({ streamId }) => streamId))];
  const streamIds = selectedIds.filter((streamId) => !hidden?.has(streamId));
  const examined = isDone ? next.end : Math.min(next.from, next.end);
  const answer = {
    events: targets.reduce((sum, { events }) => sum + events, 0),
    streamIds,
    hasHiddenStreams: streamIds.length < selectedIds.length,
    nextPageToken: isDone ? '' : Buffer.from(JSON.stringify({ ...next, position, key })).toString('base64url'),
    [dryRun ? 'earlierPosition' : 'position']: position ?? undefined,
    shares: condition === null ? [] : sharesOf(targets, streamIds),
    near,
    appendedMeanwhile,
    progress: condition === null ? undefined : { examined, remaining: next.end - examined, advice, findings },
    warnings: [
      ...searchWarnings(request),
      // This reveals nothing: all ids contain the prefix, and who may search may read all ids.
      ...keptTextWarnings(request, selectedIds),
      ...(dryRun ? [GENERAL_LIMITS.conditions] : []),
    ],
  };
  // With several pages, only the client knows the sums.
  const isWhole = isDone && request.pageToken === '';
  const summary = isWhole ? new ErasureSum().add({ ...answer, warnings: [] }).warnings : [];
  return { ...answer, warnings: [...summary, ...answer.warnings], summaryWarnings: summary.length };
}

function sharesOf(targets: Found['targets'], streamIds: readonly string[]): StreamShare[] {
  const byStream = Map.groupBy(targets, ({ streamId }) => streamId);
  return streamIds.map((streamId) => {
    const own = byStream.get(streamId) ?? [];
    const selected = own.reduce((sum, { events }) => sum + events, 0);
    return { selected, ...defined(own[0]?.stored, 'the count of a stream with a match') };
  });
}

/** Says what the search cannot find. */
function searchWarnings({ condition }: Selection): string[] {
  if (condition === null) return [];
  if (condition.kind !== 'data' && condition.kind !== 'metadata') return [GENERAL_LIMITS.removed];
  return [keyWarning(condition.keys) ?? [], GENERAL_LIMITS[condition.kind], GENERAL_LIMITS.removed].flat();
}

/** Names the places that contain the selector's text, and that no erasure reaches. */
function keptTextWarnings({ text, reason, requestedBy }: Request, streamIds: readonly string[]): string[] {
  const places = { 'a stream id': streamIds, 'the reason': [reason], "the requester's name": [requestedBy] };
  return Object.entries(places)
    .filter(([, kept]) => kept.some((one) => one.toLowerCase().includes(text.toLowerCase())))
    .map(([place]) => `the text that you select by stays in ${place}, which the store keeps forever`);
}

function readToken(token: string, key: string): Resumption {
  const fields = parseObject(Buffer.from(token, 'base64url').toString()) ?? {};
  const { phase, after, end, from, position, count } = fields;
  const isPhase = phase === 'streams' || phase === 'deleted' || phase === 'search';
  const isCursor = isPhase && (after === null || typeof after === 'string') && isPosition(end) && isPosition(from);
  if (fields['key'] === key && isCursor && (position === null || isPosition(position))) {
    return { next: { phase, after, end, from, count: isCount(count) ? count : undefined }, position };
  }
  throw invalidArgument('page_token', 'belongs to another request or store', 'none, to begin again');
}

function isCount(value: unknown): value is [number, number, number] {
  return Array.isArray(value) && value.length === 3 && value.every(isPosition);
}

function isPosition(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
