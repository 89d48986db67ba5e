/**
 * Finds out what the copies of a rebuild will disturb in this store. Writes nothing.
 *
 * Invariant: each warning applies to the streams or states that it names.
 */
import type { GraveyarClient, ReadFilter, RecordedEvent } from '../../../client/index.ts';
import { limits } from '../../../domain/limits.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { categoryPrefix } from './rebuild-file.ts';
import type { FileStream, RebuildFile } from './rebuild-file.ts';

/** A warning, and the streams or states that it concerns. */
export interface Warning {
  readonly warning: string;
  readonly names: readonly string[];
  /** Whether it concerns more than the names. */
  readonly isCut: boolean;
}

/** A read that may find events that are newer than an original. */
interface Search {
  readonly filter?: ReadFilter;
  readonly from: number;
  readonly isNewer: (event: RecordedEvent) => boolean;
}

const NAMES_MAX = 100_000;
/** The search for streams with the same tags or category ends at this many. */
const OTHERS_MAX = 100;
/** For more categories, one read of all events costs less than a search for each. */
const CATEGORY_READS_MAX = 16;
const ORDER =
  'the re-imported events will come after newer events with the same tags or category, so queries, projections and read models see them in a different order than before, even after a reset; the newer events are in these streams';
const OF_STREAMS: readonly (readonly [applies: (stream: FileStream) => boolean | undefined, warning: string])[] = [
  [
    ({ hasReadable }) => hasReadable,
    'while a stream is rebuilt, conditions and queries miss its readable events too, so pause every writer whose condition may match events of these streams',
  ],
  [
    ({ completesUndo }) => completesUndo,
    'this import also completes an earlier "import --rebuild" that was interrupted before the time of --removed-since; affected streams',
  ],
  [
    ({ isWrittenSince }) => isWrittenSince,
    'events that were appended after the removal may be based on an incomplete state, and are kept; affected streams',
  ],
  [
    (stream) => stream.plan?.deletes === true && lacksOlder(stream),
    'the store forgets the ids of events that stay removed, so a late retry or a repeated import stores those events again; affected streams',
  ],
  [
    ({ isOrderUnsure }) => isOrderUnsure,
    'an earlier "import --rebuild" may have been interrupted, so check the order of the events in the file, or extract again with a time before the first removal; affected streams',
  ],
];

/** Collects the names for each warning. */
export class Warnings {
  readonly #names = new Map<string, Set<string>>();
  readonly #cut = new Set<string>();

  add(warning: string, name: string, namesMax = NAMES_MAX): void {
    const names = this.#names.getOrInsertComputed(warning, () => new Set());
    if (names.size < namesMax) names.add(name);
    else if (!names.has(name)) this.#cut.add(warning);
  }

  isCut(warning: string): boolean {
    return this.#cut.has(warning);
  }

  get all(): readonly Warning[] {
    return Array.from(this.#names, ([warning, names]) => ({ warning, names: [...names], isCut: this.isCut(warning) }));
  }
}

/** Returns whether the stream has had events before those that it gets back. */
export function lacksOlder({ firstRevision, events, expired, maxCount }: FileStream): boolean {
  return firstRevision > 0 || expired > 0 || events > maxCount;
}

/** Adds the warnings that follow from the plans, and returns the number of blank copies. */
export function warnOfPlans(file: RebuildFile, warnings: Warnings): number {
  let blank = 0;
  for (const stream of file.streams.values()) {
    const { stream: name, plan, erases, limitChanges = [] } = stream;
    if (erases === true)
      warnings.add(
        'the import erases events that are erased in the file but still readable in this store; affected streams',
        name,
      );
    if (plan === undefined) continue;
    for (const [applies, warning] of OF_STREAMS) if (applies(stream) === true) warnings.add(warning, name);
    for (const change of limitChanges) warnings.add(`${change} for`, name);
    blank += file.erasedFrom(name, plan.from);
  }
  return blank;
}

/** Returns the sentence about the events that return without their content. */
export function blankWarning(count: number): string {
  const cause = 'an erasure by tag or value also covers all removed events of the streams in which it found a match';
  return `warning: ${counted(count, 'erased event returns', 'erased events return')} without content; ${cause}`;
}

/** Names the other streams that have used a tag or the category of a copy after its original. */
export async function warnOfOrder(
  client: GraveyarClient,
  file: RebuildFile,
  warnings: Warnings,
  signal: AbortSignal,
): Promise<void> {
  for (const { isNewer, ...read } of searchesIn(file)) {
    for await (const event of client.readAll({ ...read, signal })) {
      const { streamId } = event;
      if (isNewer(event) && file.streams.get(streamId)?.plan === undefined) warnings.add(ORDER, streamId, OTHERS_MAX);
      if (warnings.isCut(ORDER)) return;
    }
  }
}

function* searchesIn(file: RebuildFile): Generator<Search> {
  for (const firsts of file.copiedTags(limits.queryItems)) {
    const items = Array.from(firsts.keys(), (tag) => ({ types: [], tags: [tag] }));
    yield {
      filter: { kind: 'query', query: { items } },
      from: Math.min(...firsts.values()),
      isNewer: ({ tags, position }) => tags.some((tag) => position > (firsts.get(tag) ?? Infinity)),
    };
  }
  const isNewer: Search['isNewer'] = ({ streamId, position }) =>
    position > (file.categories.get(categoryPrefix(streamId))?.[1] ?? Infinity);
  const some = file.categories
    .values()
    .take(CATEGORY_READS_MAX + 1)
    .toArray();
  if (some.length > CATEGORY_READS_MAX) {
    yield { from: file.categories.values().reduce((least, [, first]) => Math.min(least, first), Infinity), isNewer };
  } else for (const [prefix, from] of some) yield { filter: { kind: 'stream-prefix', prefix }, from, isNewer };
}
