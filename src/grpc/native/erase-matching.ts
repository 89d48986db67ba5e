/**
 * The method EraseMatching: its request, its page tokens and its answer.
 *
 * Invariant: the tag or value may be personal, so it is in no error, page token or audit record.
 */
import { limits } from '../../domain/limits.ts';
import { keyWarning } from '../../domain/query/key-warnings.ts';
import {
  GENERAL_LIMITS,
  IN_OTHER_METADATA,
  otherSpellingOf,
  textStaysIn,
} from '../../domain/removal/erasure-advice.ts';
import { KEPT, KEPT_FIELDS, UNREACHED } from '../../domain/removal/erasure-remainders.ts';
import { HIDDEN_NAME, unreachedIn } from '../../domain/removal/erasure.ts';
import { ErasureSum } from '../../domain/removal/erasure-sum.ts';
import type { StreamShare } from '../../domain/removal/erasure-sum.ts';
import { addTypeFields } from '../../domain/removal/type-fields.ts';
import type { TypeFields } from '../../domain/removal/type-fields.ts';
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
import type { CheckState } from '../../pipeline/erase/cursor.ts';
import { afterDryRun, eraseMatching } from '../../pipeline/erase/erase-matching.ts';
import type { MatchingErasure, MatchingPage, Resumption } from '../../pipeline/erase/erase-matching.ts';
import type { Found, Selection } from '../../pipeline/erase/find-targets.ts';
import type { EventPipeline } from '../../pipeline/event-pipeline.ts';
import type { Backups } from '../../storage/ports/backups.ts';
import { EraseMatchingRequest, EraseMatchingResponse } from '../../wire/gen/graveyar/v1/event_store.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import type { UnaryMethod } from '../calls/unary-call.ts';
import { readFieldsAndReason } from './erasure-request.ts';
import { toFieldValue } from './search-request.ts';

type Request = MatchingErasure & { readonly pageToken: string };

/** A page takes no further batch after this time, so that it ends well within a usual deadline. */
const PAGE_MILLIS = 1000;

/** `system` has all rights. Each page first checks the caller's rights for the whole scope. */
export function eraseMatchingMethod(
  system: EventPipeline,
  clock: Clock,
  backups?: Backups,
): UnaryMethod<Request, EraseMatchingResponse> {
  return {
    read: readRequest,
    target: ({ prefix, dryRun }) => `${prefix}*${dryRun ? ' (dry run)' : ''}`,
    run: async (request, signal, { admitted }) => {
      const { prefix, condition, dryRun, pageToken } = request;
      const fields = request.fields === undefined ? [] : [request.fields];
      const visibility = await admitted?.checkSelection(request, signal);
      // The token of a dry run, or of another selection or store, would skip matches.
      const keyOf = (isDry: boolean): string =>
        uuidOfName(JSON.stringify([system.identity?.lineage, prefix, condition, isDry, ...fields]));
      const key = keyOf(dryRun);
      const lateAt = clock.monotonicMillis() + PAGE_MILLIS;
      const { archived } = backups ?? {};
      const finder = {
        system,
        signal,
        archived: archived && ((position: number) => archived(position, signal)),
        isLate: () => clock.monotonicMillis() >= lateAt,
      };
      const earlier = pageToken === '' ? null : readToken(pageToken, key);
      const page = await eraseMatching(request, earlier, finder, visibility);
      const isCounted = dryRun && page.next.phase === 'done';
      const erasureToken = isCounted ? tokenOf(afterDryRun(request, page.next), keyOf(false)) : undefined;
      return { ...answerOf(request, page, key), erasureToken };
    },
    encode: (response) => EraseMatchingResponse.encode(response).finish(),
  };
}

function readRequest(message: Uint8Array): Request {
  const request = decodeRequest(EraseMatchingRequest, message);
  const { selector, requestedBy, dryRun, pageToken, scan } = request;
  const selection = toSelection(request);
  const { fields, reason } = readFieldsAndReason(request, dryRun ? 0 : 1);
  if (selector?.$case === 'tag' && fields?.all.tags.some((prefix) => prefix.startsWith(selector.tag))) {
    const problem = 'has the whole tag that you select by, and the store keeps the names of erased fields forever';
    throw invalidArgument('fields.tags', problem, 'a shorter prefix, such as customer: for customer:7');
  }
  validateText(requestedBy, 0, limits.erasureRequesterBytes, () => 'requested_by');
  return { ...selection, fields, reason, requestedBy, dryRun, pageToken, scan };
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
  {
    targets,
    next,
    position,
    appendedMeanwhile = false,
    advice,
    findings,
    near,
    hidden,
    isInOtherMetadata,
    check,
    refusal,
  }: MatchingPage,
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
    nextPageToken: isDone ? '' : tokenOf({ next, position }, key),
    [dryRun ? 'earlierPosition' : 'position']: position ?? undefined,
    shares: condition === null ? [] : sharesOf(targets, streamIds),
    near,
    kept: check ? [...KEPT, KEPT_FIELDS] : KEPT,
    types: typesOf(check, (hidden?.size ?? 0) > 0),
    appendedMeanwhile,
    progress: condition === null ? undefined : { examined, remaining: next.end - examined, advice, findings },
    warnings: [
      ...fieldWarnings(check, refusal),
      ...(isDone && next.unreached !== undefined ? [UNREACHED[next.unreached]] : []),
      ...(isInOtherMetadata === true ? [IN_OTHER_METADATA] : []),
      ...searchWarnings(request),
      // This reveals nothing: all ids contain the prefix, and who may search may read all ids.
      ...keptTextWarnings(request, selectedIds),
      ...(dryRun ? [GENERAL_LIMITS[check ? 'fields' : 'conditions']] : []),
    ],
  };
  // With several pages, only the client knows the sums.
  const isWhole = isDone && request.pageToken === '';
  const summary = isWhole ? new ErasureSum().add({ ...answer, warnings: [] }).warnings : [];
  return { ...answer, warnings: [...summary, ...answer.warnings], summaryWarnings: summary.length };
}

function fieldWarnings(check: MatchingPage['check'], refusal: Error | null): string[] {
  const refused = refusal === null ? [] : [`the erasure will be refused: ${refusal.message}`];
  return [
    ...refused,
    ...Array.from(check?.keepsText ?? [], textStaysIn),
    ...Array.from(check?.misspelt ?? [], otherSpellingOf),
  ];
}

/** The counts of a page are not kept by stream, so one hidden stream hides all their types. */
function typesOf(check: MatchingPage['check'], isHidden: boolean): EraseMatchingResponse['types'] {
  const sums = new Map<string, TypeFields>();
  for (const one of check?.types.values() ?? []) addTypeFields(sums, isHidden ? { ...one, type: HIDDEN_NAME } : one);
  return Array.from(sums.values(), (one) => ({ ...one, fields: [...one.fields] }));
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
  if (condition?.kind !== 'data' && condition?.kind !== 'metadata') return [];
  return [keyWarning(condition.keys) ?? [], GENERAL_LIMITS[condition.kind]].flat();
}

/** Names the places that contain the selector's text, and that no erasure reaches. */
function keptTextWarnings({ text, reason, requestedBy, fields }: Request, streamIds: readonly string[]): string[] {
  const places = {
    'a stream id': streamIds,
    'the reason': [reason],
    "the requester's name": [requestedBy],
    'the name of an erased field': Object.values(fields?.all ?? {}).flat(),
  };
  // A part of a longer number is another number.
  const number = /^\d+$/.test(text) ? new RegExp(`(?<!\\d)0*${text}(?!\\d)`) : null;
  return Object.entries(places)
    .filter(([, kept]) => kept.some((one) => number?.test(one) ?? one.toLowerCase().includes(text.toLowerCase())))
    .map(([place]) => `the text that you select by stays in ${place}, which the store keeps forever`);
}

function tokenOf({ next, position }: Resumption, key: string): string {
  return Buffer.from(JSON.stringify({ ...next, position, key })).toString('base64url');
}

function readToken(token: string, key: string): Resumption {
  const fields = parseObject(Buffer.from(token, 'base64url').toString()) ?? {};
  const { phase, after, end, from, position, count } = fields;
  const isPhase =
    phase === 'streams' || phase === 'deleted' || phase === 'search' || phase === 'removed' || phase === 'meanwhile';
  const isCursor = isPhase && (after === null || typeof after === 'string') && isPosition(end) && isPosition(from);
  if (fields['key'] === key && isCursor && (position === null || isPosition(position))) {
    const notes = {
      count: isCount(count) ? count : undefined,
      passedReclaimed: fields['passedReclaimed'] === true,
      isCounted: fields['isCounted'] === true,
      unreached: unreachedIn(fields),
      check: checkStateIn(fields['check']),
    };
    return { next: { phase, after, end, from, ...notes }, position };
  }
  throw invalidArgument('page_token', 'belongs to another request or store', 'no page_token, to begin again');
}

function checkStateIn(value: unknown): CheckState | undefined {
  const { missing, seen } = { ...(value as object) } as Partial<Record<keyof CheckState, unknown>>;
  return Array.isArray(missing) && isPosition(seen) ? { missing: missing.map(String), seen } : undefined;
}

function isCount(value: unknown): value is [number, number, number] {
  return Array.isArray(value) && value.length === 3 && value.every(isPosition);
}

function isPosition(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
