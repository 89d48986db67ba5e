/**
 * Finds the parked events of a persistent subscription. KurrentDB keeps a link to each of them.
 */
import { LINK_TYPE, linkTarget } from '../../../../domain/query/derived-stream.ts';
import { nameOf } from '../../../../wire/kurrent/group-target.ts';
import { PARKED_MAX } from '../../../../jobs/consumer-groups/dispatch/parking-lot.ts';
import { decodeObject } from '../../../../lib/text/raw-members.ts';
import { clip } from '../../../../wire/error-details.ts';
import type { ImportedGroup_Parked as Parked } from '../../../../wire/gen/graveyar/v1/consumer_groups.ts';
import type { TakeOverContext } from './context.ts';
import { existing } from './subscription-start.ts';
import type { SourceSubscription } from './subscription-start.ts';

/** A parked event. It has its `place` already if that is a revision which the source has named. */
interface ParkedLink extends Parked {
  readonly target: ReturnType<typeof linkTarget>;
}

const LOOKUPS_AT_ONCE = 64;
/** The reasons of one subscription must fit into one request. */
const REASONS_BYTES = 8 * 1024 * 1024;

/** Reads the links from the source, oldest first. */
export async function readParked(context: TakeOverContext, subscription: SourceSubscription): Promise<ParkedLink[]> {
  const { stream, source, about } = subscription;
  const links: ParkedLink[] = [];
  let bytes = 0;
  for await (const event of context.source.read(`$persistentsubscription-${nameOf(subscription)}-parked`, {})) {
    context.progress();
    if (links.length === PARKED_MAX) {
      about.needsAttention(
        `keeps only its oldest ${PARKED_MAX} parked events. Replay the parked events before the move.`,
      );
      break;
    }
    const { reason: text, subscriptionEventNumber } = decodeObject(event.metadata) ?? {};
    const target = linkTarget(event.data);
    const revision = target?.streamId === stream ? target.revision : subscriptionEventNumber;
    const place = source.kind === 'stream' && typeof revision === 'number' ? revision : undefined;
    const reason = typeof text === 'string' ? clip(text) : '';
    bytes += Buffer.byteLength(reason);
    links.push({ target, place, reason: bytes > REASONS_BYTES ? '' : reason, parkedAt: event.createdAt });
  }
  if (bytes > REASONS_BYTES) about.note('keeps only the first 8 MiB of the reasons for its parked events.');
  return links;
}

/** Finds the events here. Those from the place `first` on are left out, as they are delivered. */
export async function placeParked(
  context: TakeOverContext,
  { source }: SourceSubscription,
  links: readonly ParkedLink[],
  first: number,
): Promise<Parked[]> {
  const places = await (source.kind === 'stream'
    ? revisionsOf(context, source.streamId, links)
    : positionsOf(context, links));
  const seen = new Set<number | undefined>();
  return links.flatMap(({ reason, parkedAt }, at) => {
    const place = places[at];
    if (place !== undefined && (place >= first || seen.has(place))) return [];
    seen.add(place);
    return [{ place, reason, parkedAt }];
  });
}

/** Older sources name only the resolved event, so its link must be found in the stream. */
async function revisionsOf(
  context: TakeOverContext,
  streamId: string,
  links: readonly ParkedLink[],
): Promise<Parked['place'][]> {
  const wanted = new Set(links.filter(({ place }) => place === undefined).map(({ target }) => JSON.stringify(target)));
  const found = new Map<string, number>();
  for await (const { type, data, revision } of wanted.size === 0 ? [] : existing(context.client.readStream(streamId))) {
    context.progress();
    const target = JSON.stringify(linkTarget(data));
    if (type === LINK_TYPE && wanted.delete(target)) found.set(target, revision);
  }
  return links.map(({ place, target }) => place ?? found.get(JSON.stringify(target)));
}

async function positionsOf(
  { client, streamName, progress }: TakeOverContext,
  links: readonly ParkedLink[],
): Promise<Parked['place'][]> {
  const positionOf = async ({ target }: ParkedLink): Promise<Parked['place']> => {
    const streamId = target === null || target.streamId.startsWith('$') ? null : streamName(target.streamId);
    if (target === null || streamId === null) return undefined;
    const [event] = await Array.fromAsync(existing(client.readStream(streamId, { from: target.revision, limit: 1 })));
    return event?.revision === target.revision ? event.position : undefined;
  };
  const positions: Parked['place'][] = [];
  for (let at = 0; at < links.length; at += LOOKUPS_AT_ONCE) {
    progress();
    positions.push(...(await Promise.all(links.slice(at, at + LOOKUPS_AT_ONCE).map(positionOf))));
  }
  return positions;
}
