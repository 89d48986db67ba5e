/**
 * Reads what KurrentDB stores of its projections: definitions, checkpoints, states and results. Its
 * gRPC API returns no scripts, and lists no partitions.
 */
import * as z from 'zod';
import type { RecordedEvent, SourcePosition } from '../../../../domain/event.ts';
import type { ServerProjectionImport } from '../../../../domain/server-projection.ts';
import { isAfter } from '../../source/source-store.ts';
import { RESULTS_PREFIX as PREFIX } from '../../../../jobs/projections/output.ts';
import { isJsonText } from '../../../../lib/text/json-scanner.ts';
import { parseObject, rawChildren } from '../../../../lib/text/raw-members.ts';
import type { TakeOverContext } from './context.ts';

type Members = Readonly<Record<string, unknown>>;

export interface SourceProjection {
  readonly name: string;
  /** The revision of its creation in the list of projections. Null if the list lacks it. */
  readonly id: number | null;
  readonly settings: Members;
  /** The streams that its present script reads, including those of categories. */
  readonly inputs: readonly string[];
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

/** Stands for 2^63 - 1, the revision of a tombstoned input. */
const REVISION_MAX = Number.MAX_SAFE_INTEGER - 1;
const NAMES = z.array(z.string()).catch([]);
const INPUTS = z
  .object({ streams: NAMES, categories: NAMES })
  .transform(({ streams, categories }) => [...streams, ...categories.map((category) => `$ce-${category}`)])
  .catch([]);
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
        `the projection "${name}" and its result are not imported, because it is not continuous`,
      );
    } else
      found.push({
        name,
        id,
        settings,
        inputs: INPUTS.parse(settings['sourceDefinition']),
        changedAt: event.sourcePosition,
      });
  }
  return found;
}

/** Returns null unless both values are positions. */
export function positionOf(commit: unknown, prepare: unknown): SourcePosition | null {
  return typeof commit === 'number' && typeof prepare === 'number' ? { commit, prepare } : null;
}

/** Returns the members of an event's metadata, or none if they cannot be a tag. */
export function tagMembers({ metadata }: RecordedEvent): Members {
  const text = metadata.length === 0 ? '' : textOf(metadata);
  return (text.includes('"$v"') ? parseObject(text) : null) ?? {};
}

/** Returns null if the tag has an unknown format. */
export function parseTag({ $c, $p, $s }: Members): CheckpointTag | null {
  const position = positionOf($c ?? $p, $p);
  const revisions = (position === null ? Object.entries($s ?? {}) : []) as [string, number][];
  if (position === null && (revisions.length === 0 || !revisions.every(([, one]) => Number.isInteger(one))))
    return null;
  return { position, revisions: new Map(revisions.map(([stream, one]) => [stream, Math.min(one, REVISION_MAX)])) };
}

/** Returns the tag of an event that the projection has written since its last reset, or null. */
export function tagOf(projection: SourceProjection, event: RecordedEvent): CheckpointTag | null {
  return tagIn(projection, tagMembers(event));
}

/** Like {@link tagOf}, for the members of the event's metadata. */
export function tagIn({ id, settings, inputs }: SourceProjection, members: Members): CheckpointTag | null {
  const { $v } = members;
  const [writer, , version = 0] = typeof $v === 'string' ? $v.split(':').map(Number) : [];
  if (writer !== id || version < Number(settings['epoch'] ?? 0)) return null;
  const tag = parseTag(members);
  if (tag === null) throw new NotPortable('its position has an unknown format');
  if (tag.position !== null) return tag;
  // KurrentDB reads an input that was added after this tag from its beginning.
  return { ...tag, revisions: new Map([...inputs.map((stream) => [stream, -1] as const), ...tag.revisions]) };
}

/** Returns whether the first tag includes an event that the second lacks. Null includes none. */
export function isAhead(one: CheckpointTag, other: CheckpointTag | null): boolean {
  if (other === null) return true;
  if (one.position !== null && other.position !== null) return isAfter(one.position, other.position);
  return one.revisions.entries().some(([stream, revision]) => revision > (other.revisions.get(stream) ?? Infinity));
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

/** The newest event nearly always suffices, and cancelling a longer read costs more than a call. */
async function* newestFirst(source: TakeOverContext['source'], stream: string): AsyncGenerator<RecordedEvent> {
  const last = await source.last(stream);
  if (last === null) return;
  yield last;
  yield* source.read(stream, { backwards: true, from: last.revision - 1 });
}

/** Returns a partition's state at the checkpoint. A state from before a reset counts as none. */
export async function readState(
  { source }: TakeOverContext,
  projection: SourceProjection,
  stream: string,
  checkpoint: CheckpointTag | null,
): Promise<Omit<ServerProjectionImport['states'][number], 'partition'>> {
  // KurrentDB writes the states before the checkpoint, so the newest state may be ahead of it.
  for await (const event of newestFirst(source, stream)) {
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
