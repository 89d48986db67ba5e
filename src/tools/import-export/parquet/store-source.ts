/**
 * A running store as the source of an export. It learns of erasures from removal notices,
 * which need no right to system streams.
 */
import { StoreChangedError } from '../../../client/index.ts';
import type { GraveyarClient, ReadFilter, ReadLimits, RecordedEvent } from '../../../client/index.ts';
import { ON_FINDINGS } from '../../../client/read/read-requests.ts';
import type { OnFindings } from '../../../client/read/read-requests.ts';
import { isNotice, NOTICE_TYPE } from '../../../domain/removal/removal-notice.ts';
import type { NoticeData } from '../../../domain/removal/removal-notice.ts';
import { isSameStore } from '../../../domain/store-identity.ts';
import { EXIT } from '../../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import { hasBackupRight, mayRead } from '../backup-right.ts';
import { expiredEvents } from '../expired-events.ts';
import { detached } from './export-source.ts';
import type { ExportSource } from './export-source.ts';

const CONFIRMATION_MILLIS = 30_000;
/** With a query, the server finds the notices in an index. */
const NOTICES = {
  filter: { kind: 'query', query: { items: [{ types: [NOTICE_TYPE], tags: [] }] } },
  includeRemovals: true,
} as const;

interface Selection {
  readonly filter: ReadFilter | null;
  readonly matches?: (event: RecordedEvent) => boolean;
  readonly onFindings?: OnFindings;
}

/** Opens the source. Rejects if the server does not report erasures. */
export async function storeSource(
  client: GraveyarClient,
  { filter, matches, onFindings }: Selection,
  limits: ReadLimits,
): Promise<ExportSource> {
  const isPartial = !(await hasBackupRight(client, limits));
  const { store, end } = await confirm(client, limits);
  const options = { ...limits, store };
  const newest = { ...options, direction: 'backwards', limit: 1, includeSystem: true } as const;
  let listed: ReadonlySet<string> | undefined;
  const isReadable = async (stream: string): Promise<boolean> => {
    // One listing saves a request for each stream. It must be newer than the read of the notices.
    listed ??= new Set(await Array.fromAsync(client.listStreams(limits), ({ streamId }) => streamId));
    return listed.has(stream) || mayRead(client, stream, limits);
  };
  return {
    store,
    end,
    mayRead: isPartial ? isReadable : null,
    async continues(other, position) {
      if (isSameStore(store, other)) return true;
      try {
        await client.readAll({ ...limits, store: other, from: position, limit: 1 }).toArray();
        return true;
      } catch (error) {
        if (error instanceof StoreChangedError) return false;
        throw error;
      }
    },
    async newestBelow(position) {
      const [event] = await client.readAll({ ...newest, from: position - 1 }).toArray();
      return event === undefined ? null : { position: event.position, createdAt: event.createdAt };
    },
    async *removals(from) {
      for await (const event of client.readAll({ ...options, ...NOTICES, from })) {
        if (isNotice(event)) yield event.json() as NoticeData;
      }
    },
    expired: (exported) => expiredEvents(client, exported, options),
    async *events(from, to) {
      if (from >= to) return;
      const selected = filter && { filter, [ON_FINDINGS]: onFindings };
      for await (const batch of client.readAll({ ...options, from, ...selected }).batches()) {
        const events = batch.filter(({ position }) => position < to);
        yield matches === undefined ? events : events.filter(matches).map(detached);
        if (events.length < batch.length) return;
      }
    },
  };
}

/** Only a subscription tells every user where the store ends, and whether it sends notices. */
async function confirm(client: GraveyarClient, limits: ReadLimits): Promise<Pick<ExportSource, 'store' | 'end'>> {
  const timeout = AbortSignal.timeout(limits.silenceMillis ?? CONFIRMATION_MILLIS);
  const signal = AbortSignal.any([timeout, limits.signal ?? timeout]);
  try {
    for await (const message of client.subscribe({ ...NOTICES, after: 'end' }, { signal }).messages()) {
      if (message.kind !== 'confirmed' || message.includesRemovals !== true) break;
      if (message.store !== null && message.nextPosition !== null)
        return { store: message.store, end: message.nextPosition };
    }
  } catch (cause) {
    throw timeout.aborted
      ? new CommandFailure('the server did not answer in time', EXIT.unavailable, { cause })
      : cause;
  }
  throw new CommandFailure('the server does not report erasures; upgrade all members, or use --archive', EXIT.conflict);
}
