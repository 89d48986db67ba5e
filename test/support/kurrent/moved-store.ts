/**
 * Moves a small source into a store by hand, and reads it as KurrentDB's clients do.
 */
import type { Metadata } from '@grpc/grpc-js';
import { MoveRecord } from '../../../src/tools/import-export/from-store/move-record.ts';
import type { ViewLink } from '../../../src/tools/import-export/from-store/move-record.ts';
import type { GraveyarClient } from '../../../src/client/index.ts';
import type { SourcePosition } from '../../../src/domain/event.ts';
import { twice, wirePosition } from '../../../src/grpc/kurrent/values/position.ts';
import type { ReadReq_Options as Options, ReadResp } from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { EMPTY_CHECKPOINT } from '../../../src/tools/import-export/from-store/move-checkpoint.ts';
import { headers, streamsClient } from './raw-streams.ts';

/** The events `c` and `d` are an explicit transaction. The source's own events go on to 900. */
export const SOURCE = [
  { type: 'a', streamId: 'order-1', at: twice(100) },
  { type: 'b', streamId: 'cart-1', at: twice(200) },
  { type: 'c', streamId: 'order-2', at: { commit: 400, prepare: 300 } },
  { type: 'd', streamId: 'order-2', at: { commit: 400, prepare: 350 } },
  { type: 'e', streamId: 'order-1', at: twice(500) },
] as const;
export const SOURCE_TIME = 1_600_000_000_000_000;

/** The id of the imported event with this type, which is a hexadecimal digit. */
export function idOf(type: string): string {
  return `00000000-0000-4000-8000-00000000000${type}`;
}

export async function importEvent(
  client: GraveyarClient,
  { type, streamId, at }: { type: string; streamId: string; at: SourcePosition },
): Promise<void> {
  const events = [{ id: idOf(type), type, data: `${streamId} data`.repeat(500), sourcePosition: at }];
  const firstRevision = SOURCE.filter((event) => event.streamId === streamId && event.type < type).length;
  await client.transaction([{ streamId, events, firstRevision, createdAt: SOURCE_TIME }], { sequence: true });
}

/** Saves after each event, so that system events lie in between. Does not complete the move. */
export async function moveInto(client: GraveyarClient, hasLinks = true): Promise<MoveRecord> {
  const record = await MoveRecord.open(client);
  await record.begin();
  let revision = 0;
  for (const event of SOURCE) {
    await importEvent(client, event);
    const isLinked = hasLinks && event.streamId.startsWith('order-');
    const links: ViewLink[] = isLinked ? [{ view: '$ce-order', revision: revision++, target: event.at }] : [];
    await record.save({
      checkpoint: EMPTY_CHECKPOINT,
      end: event.type === 'e' ? twice(900) : event.at,
      notes: [],
      links,
    });
  }
  return record;
}

/** Starts at a position of `$all`. */
export function inAll(commit: number, prepare = commit): Partial<Options> {
  const position = wirePosition({ commit, prepare });
  return { streamOption: { $case: 'all', all: { allOption: { $case: 'position', position } } } };
}

/** Starts at a revision of a stream. */
export function inView(revision: number, name = '$ce-order'): Partial<Options> {
  const revisionOption = { $case: 'revision', revision: BigInt(revision) } as const;
  const stream = { streamIdentifier: { streamName: Buffer.from(name) }, revisionOption };
  return { streamOption: { $case: 'stream', stream } };
}

export const SUBSCRIBE: Partial<Options> = { countOption: { $case: 'subscription', subscription: {} } };
export const BACKWARDS: Partial<Options> = { readDirection: 1 };

/** Reads with the union of some options. A subscription ends when it has caught up. */
export function readerOf(address: string, user: Metadata = headers({})) {
  const client = streamsClient(address);
  const messages = async (...given: Partial<Options>[]): Promise<NonNullable<ReadResp['content']>[]> => {
    const defaults = { readDirection: 0, resolveLinks: true, countOption: { $case: 'count', count: 1000n } };
    const call = client.read({ options: Object.assign(defaults, ...given) as Options }, user);
    const contents = [];
    for await (const { content } of call as AsyncIterable<ReadResp>) {
      if (content !== undefined) contents.push(content);
      if (content?.$case === 'caughtUp') break;
    }
    call.on('error', () => undefined).cancel();
    return contents;
  };
  const events = async (...given: Partial<Options>[]) =>
    (await messages(...given))
      .filter((content) => content.$case === 'event')
      .map(({ event: { event, link } }) => ({
        type: event?.metadata['type'] ?? '',
        at: { commit: Number(event?.commitPosition), prepare: Number(event?.preparePosition) },
        revision: Number(link?.streamRevision),
      }));
  /** Joins the types of the applications' events. */
  const types = async (...given: Partial<Options>[]): Promise<string> =>
    (await events(...given)).map(({ type }) => (type.startsWith('$') ? '' : type)).join('');
  return { messages, events, types };
}
