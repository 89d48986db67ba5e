/**
 * Reads what KurrentDB stores of its projections: definitions, checkpoints, states and results. Its
 * gRPC API returns no scripts, and lists no partitions.
 */
import type { RecordedEvent, SourcePosition } from '../../../domain/event.ts';
import type { ServerProjectionImport } from '../../../domain/server-projection.ts';
import { isAfter } from '../../source/source-store.ts';
import { RESULTS_PREFIX as PREFIX } from '../../../jobs/projections/output.ts';
import { isJsonText } from '../../../lib/text/json-scanner.ts';
import { parseObject, rawChildren } from '../../../lib/text/raw-members.ts';
import type { TakeOverContext } from './context.ts';

export interface SourceProjection {
  readonly name: string;
  /** The revision of its creation in the list of projections. Null if the list lacks it. */
  readonly id: number | null;
  readonly settings: Readonly<Record<string, unknown>>;
  /** Where the settings were written, as when the projection was disabled. */
  readonly changedAt: SourcePosition;
}

/** The last handled event: a position of `$all`, or else a revision for each input stream. */
export interface CheckpointTag {
  readonly position: SourcePosition | null;
  readonly revisions: ReadonlyMap<string, number>;
}

/** The states or the position of a projection cannot be carried over. The message says why. */
export class NotPortable extends Error {}

const NO_DEFINITION = /-(?:checkpoint|result|state|order|partitions|emittedstreams|\$all)$/u;

/** Returns the bytes as text. */
export function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}

/** Returns the continuous projections, including those of the system, and reports the others. */
export async function readDefinitions({
  source,
  streams,
  progress,
  findings,
}: TakeOverContext): Promise<SourceProjection[]> {
  const ids = new Map<string, number | null>();
  for (const stream of streams(PREFIX)) if (!NO_DEFINITION.test(stream)) ids.set(stream.slice(PREFIX.length), null);
  for await (const { type, data, revision } of source.read(`${PREFIX}$all`)) {
    if (type === '$ProjectionCreated') ids.set(textOf(data), revision);
    // The list records a deletion even if the definition does not.
    if (type === '$ProjectionDeleted') ids.delete(textOf(data));
  }
  const found: SourceProjection[] = [];
  for (const [name, id] of ids) {
    progress();
    const event = await source.last(PREFIX + name);
    if (event?.type !== '$ProjectionUpdated') continue;
    const settings = parseObject(textOf(event.data)) ?? {};
    const { deleted, deleting, mode } = settings;
    if (deleted === true || deleting === true) continue;
    if (mode === 'OneTime' || mode === 'Transient') {
      findings.needsAttention(
        'one-time',
        `the projection "${name}" stays behind with its result, because it is not continuous`,
      );
    } else found.push({ name, id, settings, changedAt: event.sourcePosition });
  }
  return found;
}

/** Returns null unless both values are positions. */
export function positionOf(commit: unknown, prepare: unknown): SourcePosition | null {
  return typeof commit === 'number' && typeof prepare === 'number' ? { commit, prepare } : null;
}

/** Returns the tag of an event that the projection has written since its last reset, or null. */
export function tagOf({ id, settings }: SourceProjection, { metadata }: RecordedEvent): CheckpointTag | null {
  const text = textOf(metadata);
  if (!text.includes('"$v"')) return null;
  const { $v, $c, $p, $s } = parseObject(text) ?? {};
  const [writer, , version = 0] = typeof $v === 'string' ? $v.split(':').map(Number) : [];
  if (writer !== id || version < Number(settings['epoch'] ?? 0)) return null;
  const position = positionOf($c ?? $p, $p);
  const revisions = position === null ? Object.entries($s ?? {}) : [];
  if (position === null && (revisions.length === 0 || !revisions.every(([, one]) => Number.isSafeInteger(one)))) {
    throw new NotPortable('its position has an unknown format');
  }
  return { position, revisions: new Map(revisions as [string, number][]) };
}

/** Returns whether the first tag includes an event that the second lacks. Null includes none. */
export function isAhead(one: CheckpointTag, other: CheckpointTag | null): boolean {
  if (other === null) return true;
  if (one.position !== null && other.position !== null) return isAfter(one.position, other.position);
  return [...one.revisions].some(([stream, revision]) => revision > (other.revisions.get(stream) ?? Infinity));
}

/** Yields each partition that may have a stream with this ending, and the name of that stream. */
export function* partitionStreams(
  { streams, streamName }: TakeOverContext,
  { name }: SourceProjection,
  ending: '-checkpoint' | '-result',
  isPerStream: boolean,
): Generator<[partition: string, stream: string]> {
  const prefix = `${PREFIX}${name}-`;
  for (const stream of streams(prefix)) {
    const key = stream.endsWith(ending) ? stream.slice(prefix.length, -ending.length) : '';
    const partition = isPerStream && key !== '' ? streamName(key) : key;
    if (partition !== null && partition !== '') yield [partition, stream];
  }
  yield ['', PREFIX + name + ending];
}

/** Returns a partition's state at the checkpoint. A state from before a reset counts as none. */
export async function readState(
  { source }: TakeOverContext,
  projection: SourceProjection,
  stream: string,
  checkpoint: CheckpointTag | null,
): Promise<Omit<ServerProjectionImport['states'][number], 'partition'>> {
  // KurrentDB writes the states before the checkpoint, so the newest state may be ahead of it.
  for await (const event of source.read(stream, { backwards: true })) {
    const tag = tagOf(projection, event);
    if (tag === null) break;
    if (isAhead(tag, checkpoint)) continue;
    const text = textOf(event.data).trim() || '[]';
    if (!isJsonText(text)) throw new NotPortable(`the state in "${stream}" is not JSON`);
    const [state = '', result = ''] = text.startsWith('[') ? rawChildren(text, 2).map(([, json]) => json) : [text];
    return { state, result };
  }
  return { state: '', result: '' };
}
