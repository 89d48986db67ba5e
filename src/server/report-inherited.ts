/**
 * Warns at the start about streams that an application wrote before the store used their names.
 */
import { isSystemStream, SYSTEM_PREFIX } from '../domain/removal/stream-metadata.ts';
import type { Store } from '../storage/ports/store.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';

const PAGE_SIZE = 1000;
const NAMES_MAX = 100;
/** This text sorts before every id that begins with `$`. */
const BEFORE_SYSTEM_IDS = '#\u{10ffff}\u{10ffff}';
const WARNING =
  'these streams were written by release 5c81a1b, and have names that are now reserved. Their events can still be read and ' +
  'exported (only by administrators, if authentication is on), and have no effect on the store. Appends are refused: to ' +
  'continue such a stream, export it and import it under another name';

/** Names the first hundred such streams that this member has applied. Never rejects. */
export async function reportInherited(store: Pick<Store, 'listStreams'>, logger: Logger): Promise<void> {
  const streams: string[] = [];
  const isPast = (id: string): boolean => id > SYSTEM_PREFIX && !id.startsWith(SYSTEM_PREFIX);
  try {
    let after: string | undefined = BEFORE_SYSTEM_IDS;
    while (after !== undefined && streams.length < NAMES_MAX) {
      // Without a prefix, a listing has only those system streams that have inherited events.
      const ids: string[] = (await store.listStreams('', after, PAGE_SIZE, isPast)).map(({ streamId }) => streamId);
      streams.push(...ids.filter(isSystemStream));
      after = ids.at(-1)?.startsWith(SYSTEM_PREFIX) === true ? ids.at(-1) : undefined;
    }
  } catch (error) {
    // The server stops, or a snapshot arrives. The store itself reports a failure that is final.
    logger.debug('the streams could not be searched for reserved names', { error });
  }
  if (streams.length > 0) logger.warn(WARNING, { streams: streams.slice(0, NAMES_MAX) });
}
