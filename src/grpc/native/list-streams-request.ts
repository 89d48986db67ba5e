/**
 * Decodes requests to list streams, and encodes the pages. A page token is opaque to clients: a
 * version byte and the stream id at which the previous page ended, in base64url. It is validated
 * like any input.
 */
import { isUtf8 } from 'node:buffer';
import { limits } from '../../domain/limits.ts';
import { invalidArgument, validateStreamId, validateText } from '../../domain/validate/validate-text.ts';
import type { ReadConsistency, StreamPage } from '../../pipeline/event-pipeline.ts';
import { toConsistency } from './filter-request.ts';
import { ListStreamsRequest, ListStreamsResponse } from '../../wire/gen/graveyar/v1/event_store.ts';
import { decodeRequest } from '../../wire/request-reader.ts';

/** The arguments of `EventPipeline.listStreams`. */
export interface StreamListing {
  readonly prefix: string;
  readonly after: string | null;
  readonly limit: number;
  readonly consistency: ReadConsistency;
}

const TOKEN_VERSION = 1;

/** Reads a ListStreamsRequest message. Throws INVALID_ARGUMENT. */
export function readListStreamsRequest(message: Uint8Array): StreamListing {
  const request = decodeRequest(ListStreamsRequest, message);
  validateText(request.prefix, 0, limits.streamIdBytes, () => 'prefix');
  const limit = toPageSize(request.pageSize);
  return {
    prefix: request.prefix,
    after: request.pageToken === '' ? null : readToken(request.pageToken, request.prefix),
    limit,
    consistency: toConsistency(request.consistency),
  };
}

/** How many items a page may have. 0 asks for the default. Throws INVALID_ARGUMENT. */
export function toPageSize(pageSize: number): number {
  if (pageSize > limits.pageSize) throw invalidArgument('page_size', `is ${pageSize}`, `at most ${limits.pageSize}`);
  return pageSize === 0 ? limits.defaultPageSize : pageSize;
}

/** The ListStreamsResponse message of a page. */
export function encodeStreamPage(page: StreamPage): Uint8Array {
  return ListStreamsResponse.encode({
    streams: page.streams.map((stream) => ({ ...stream })),
    nextPageToken: page.next === null ? '' : makeToken(page.next),
  }).finish();
}

function makeToken(streamId: string): string {
  return Buffer.concat([Buffer.of(TOKEN_VERSION), Buffer.from(streamId, 'utf8')]).toString('base64url');
}

function readToken(token: string, prefix: string): string {
  const bytes = Buffer.from(token, 'base64url');
  const id = bytes.subarray(1);
  // Encoding the stream id again also detects characters that base64url decoding skips.
  if (bytes[0] === TOKEN_VERSION && isUtf8(id)) {
    const streamId = id.toString('utf8');
    if (makeToken(streamId) === token && streamId.startsWith(prefix)) {
      // The id of a metadata stream may be longer than the limit by its prefix.
      validateStreamId(streamId.replace(/^\$\$(?=.)/su, ''), () => 'page_token');
      return streamId;
    }
  }
  throw invalidArgument(
    'page_token',
    'is not a token of this listing',
    'next_page_token of a page with the same prefix',
  );
}
