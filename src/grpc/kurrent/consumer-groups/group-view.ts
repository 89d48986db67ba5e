/**
 * Shows the state of a consumer group as KurrentDB's streams `$persistentsubscription-…-parked` and
 * `-checkpoint`. Each event of a view is computed from one entry of our own stream, and has its id,
 * revision and position. It works on every member, and stores nothing.
 *
 * Invariant: the caller's rights are checked against the definition that the entries belong to,
 * because a consumer group with another source may take over the name.
 */
import { groupStreams } from '../../../domain/consumer-group.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import { LINK_TYPE } from '../../../domain/query/derived-stream.ts';
import type { DefinitionReader, GuardedGroups } from '../../../jobs/consumer-groups/guarded-groups.ts';
import { settledUntil } from '../../../jobs/consumer-groups/dispatch/checkpoint.ts';
import { messageEvent } from '../../../storage/record/wire-events.ts';
import { isStartEvent, readCheckpoint } from '../../../jobs/consumer-groups/state/checkpoint-event.ts';
import type { StoredDefinition } from '../../../jobs/consumer-groups/state/stored-group.ts';
import { lastEvent } from '../../../pipeline/read/stream-reads.ts';
import type { ServedCall } from '../../calls/identified-call.ts';
import { positionsOf } from '../parts.ts';
import type { StoreParts } from '../parts.ts';
import type { ListedEvent } from '../read/event-messages.ts';
import { BINARY_TYPE, JSON_TYPE } from '../read/event-copier.ts';
import { ownNumber, printPlace } from './group-info.ts';
import { givenSettings } from './group-settings.ts';
import { ALL, nameOf, targetOf } from '../../../wire/kurrent/group-target.ts';
import type { GroupTarget } from '../../../wire/kurrent/group-target.ts';

/** The names of all views begin with this. */
export const VIEW_PREFIX = '$persistentsubscription-';
const VIEW_NAME = /^\$persistentsubscription-(.+)::(.+)-(parked|checkpoint)$/su;
const CHECKPOINT_TYPE = '$SubscriptionCheckpoint';

/** What a view works with. */
export interface ViewParts extends StoreParts {
  readonly groups: GuardedGroups;
  readonly call: ServedCall;
  /** Ends the call with an error. */
  readonly fail: (error: unknown) => void;
  readonly signal: AbortSignal;
}

/** The name of a view, and what it says. */
interface ViewName extends GroupTarget {
  readonly streamId: string;
  readonly kind: 'parked' | 'checkpoint';
}

/** Returns the view with this name, or null if the name is none, or a stored stream has it. */
export async function openView(parts: ViewParts, streamId: string): Promise<GroupView | null> {
  const { pipeline, signal } = parts;
  const [, stream, group, kind] = VIEW_NAME.exec(streamId) ?? [];
  if (stream === undefined || group === undefined) return null;
  if ((await lastEvent(pipeline, streamId, signal)) !== null) return null;
  const name: ViewName = { streamId, stream, group, kind: kind === 'parked' ? kind : 'checkpoint' };
  // Another client may have created the consumer group under a name without the stream.
  for (const candidate of [nameOf(name), group]) {
    const view = new GroupView(parts, name, candidate);
    if (await view.refresh()) return view;
  }
  // A subscription waits for the consumer group, with the rights to any other system stream.
  await parts.groups.checkStream(streamId);
  return new GroupView(parts, name, nameOf(name));
}

export class GroupView {
  readonly name: ViewName;
  /** Our own stream, whose entries the view shows. */
  readonly entries: string;
  readonly #parts: ViewParts;
  readonly #readDefinition: DefinitionReader;
  /** The definition whose events the caller may see, or null if there is no consumer group. */
  #definition: StoredDefinition | null = null;
  /** The last checkpoint that was shown. We also write one when only a retry count has changed. */
  #shownPlace: number | null = null;

  constructor(parts: ViewParts, name: ViewName, group: string) {
    this.#parts = parts;
    this.name = name;
    this.#readDefinition = parts.groups.definitionReader(
      group,
      (source) => targetOf(group, source).stream === name.stream,
      parts.fail,
    );
    this.entries = groupStreams(group)[name.kind];
  }

  /**
   * Returns whether the consumer group exists now. Rejects unless the caller may read its events,
   * and ends the call when it no longer may.
   */
  async refresh(): Promise<boolean> {
    const found = await this.#readDefinition(this.#parts.signal);
    if (found?.position !== this.#definition?.position) this.#shownPlace = null;
    this.#definition = found;
    return found !== null;
  }

  /** Whether the view exists when this is the last entry. A replay leaves an empty stream. */
  existsWith(last: RecordedEvent): boolean {
    return this.name.kind === 'parked' || this.#placeIn(last) !== null;
  }

  /** Yields the events for consecutive entries. Rejects if an ACL hides a parked event. */
  async *events(entries: readonly RecordedEvent[]): AsyncGenerator<ListedEvent, void, undefined> {
    await this.refresh();
    const definition = this.#definition;
    if (definition === null) return;
    const own = entries.filter(({ position }) => position > definition.position);
    yield* this.name.kind === 'parked' ? this.#links(definition, own) : this.#checkpoints(own);
  }

  async *#links(definition: StoredDefinition, entries: readonly RecordedEvent[]): AsyncGenerator<ListedEvent> {
    const { groups, signal } = this.#parts;
    const { stream, streamId } = this.name;
    const { resolveLinks } = givenSettings(definition);
    const positions = await positionsOf(this.#parts, signal);
    for await (const { record, parked, content, reason } of groups.stillParked(definition, entries, signal)) {
      const event = content === null ? null : messageEvent(content);
      const number = definition.source.kind === 'stream' ? parked.place : ownNumber(stream, parked.place, positions);
      // Of a removed event, only its place in the source is known.
      const address = event === null ? `${number}@${stream}` : `${event.revision}@${event.streamId}`;
      const pointsThrough = resolveLinks && event?.type === LINK_TYPE;
      const data = pointsThrough ? event.data : Buffer.from(address);
      const target = pointsThrough ? null : content;
      const added = new Date(parked.parkedAt / 1000).toISOString();
      const subscriptionEventNumber = stream === ALL ? (event?.revision ?? number) : number;
      const metadata = Buffer.from(JSON.stringify({ added, reason, subscriptionEventNumber }));
      yield { ...record, streamId, type: LINK_TYPE, contentType: BINARY_TYPE, data, metadata, target };
    }
  }

  async *#checkpoints(entries: readonly RecordedEvent[]): AsyncGenerator<RecordedEvent> {
    const { stream, streamId } = this.name;
    const positions = await positionsOf(this.#parts, this.#parts.signal);
    for (const entry of entries) {
      const place = this.#placeIn(entry);
      if (place === null || place === this.#shownPlace) continue;
      this.#shownPlace = place;
      const data = Buffer.from(JSON.stringify(await printPlace(stream, place, positions)));
      yield { ...entry, streamId, type: CHECKPOINT_TYPE, contentType: JSON_TYPE, data, metadata: Buffer.alloc(0) };
    }
  }

  /** The place up to which a checkpoint has settled every event, or null if there is none. */
  #placeIn(entry: RecordedEvent): number | null {
    // With due times, the places of a checkpoint are no positions.
    if (this.#definition === null || this.#definition.settings.dueAt !== undefined || isStartEvent(entry)) return null;
    const checkpoint = readCheckpoint(entry.data, this.#definition.settings);
    return checkpoint === null ? null : settledUntil(checkpoint);
  }
}
