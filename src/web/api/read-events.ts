/**
 * Reads events of a stream for a route's own use. The caller must be allowed to read them.
 */
import {
  Direction,
  EventStoreService,
  ReadResponse,
  ReadStreamRequest,
} from '../../wire/gen/graveyar/v1/event_store.ts';
import type { RecordedEvent } from '../../wire/gen/graveyar/v1/event_store.ts';
import type { ServedRequest } from './served-request.ts';

interface EventsWanted {
  readonly streamId: string;
  /** The revision from which to read forwards. Null reads backwards from the end. */
  readonly from: number | null;
  readonly limit: number;
  /** Whether an earlier read has brought this member up to date. */
  readonly isCurrent: boolean;
}

/** Passes each event to `take`. Rejects like a call of ReadStream. */
export function readEvents(
  served: ServedRequest,
  { streamId, from, limit, isCurrent }: EventsWanted,
  take: (event: RecordedEvent) => void,
): Promise<void> {
  const request: ReadStreamRequest = {
    streamId,
    direction: from === null ? Direction.DIRECTION_BACKWARDS : Direction.DIRECTION_FORWARDS,
    fromRevision: from ?? undefined,
    limit,
    consistency: isCurrent ? { kind: { $case: 'local', local: {} } } : undefined,
    store: undefined,
  };
  return served.call(EventStoreService.readStream.path, {
    send: () => ReadStreamRequest.encode(request).finish(),
    receive: (message, flushed) => {
      for (const event of ReadResponse.decode(message).events) take(event);
      flushed();
    },
  });
}
