/**
 * Finds the consumer groups, webhooks and server projections that get the events of a rebuild
 * again, and what that does to the states of the projections. It asks with the user's rights, so
 * it names only what the user may see.
 */
import { GraveyarError } from '../../client/index.ts';
import type { ConsumerGroup, GraveyarClient } from '../../client/index.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import type { Stored } from '../../tools/import-export/ordered-writer.ts';
import { lacksOlder } from '../../tools/import-export/rebuild/consequences.ts';
import type { Warnings } from '../../tools/import-export/rebuild/consequences.ts';
import type { FileEvent, FileStream, RebuildFile } from '../../tools/import-export/rebuild/rebuild-file.ts';
import { authorTag } from '../../jobs/projections/output.ts';
import { Sandbox } from '../../jobs/projections/sandbox/sandbox.ts';
import type { ScriptDefinition } from '../../jobs/projections/sandbox/script.ts';
import { defined } from '../../lib/assert.ts';
import { counted } from '../../lib/text/quantities.ts';
import { shellQuoted } from '../../lib/text/shell-quoted.ts';
import { localFilter } from '../events/local-filter.ts';

interface Reader {
  readonly kind: 'consumer group' | 'webhook' | 'projection';
  readonly name: string;
  readonly isStopped: boolean;
  readonly takes: (event: RecordedEvent) => boolean;
  /** Whether the projection appends events of its own. */
  readonly hasOutput?: boolean;
  readonly definition?: ScriptDefinition;
  /** The consumer group before the rebuild. */
  readonly group?: ConsumerGroup;
  /** The copies that it will get, and the places of the first and last of their originals. */
  events: number;
  firstOriginal?: FileEvent['original'];
  lastOriginal?: FileEvent['original'];
  /** The copies that were stored, and the place of the last one. */
  stored?: number;
  last?: Stored;
}

/** A projection's readers are found by this many events of its earlier output. */
const OUTPUT_SAMPLE = 10_000;

export class RepeatingReaders {
  readonly #client: GraveyarClient;
  readonly #file: RebuildFile;
  readonly #warnings: Warnings;
  readonly #readers: Reader[] = [];

  constructor(client: GraveyarClient, file: RebuildFile, warnings: Warnings) {
    this.#client = client;
    this.#file = file;
    this.#warnings = warnings;
  }

  /** Looks the readers up. Call it before the rebuild. */
  async load(): Promise<void> {
    const { groups, serverProjections } = this.#client;
    for (const group of (await Array.fromAsync(groups.list()).catch(unlessHidden)) ?? []) {
      const { name, source, webhook, stopped: isStopped = false } = group;
      const takes: Reader['takes'] =
        'stream' in source ? ({ streamId }) => streamId === source.stream : localFilter(source.filter ?? null);
      const kind = webhook === undefined ? 'consumer group' : 'webhook';
      this.#readers.push({ kind, name, isStopped, takes, group, events: 0 });
    }
    const sandbox = new Sandbox();
    try {
      for (const { name, status } of (await serverProjections.list().catch(unlessHidden)) ?? []) {
        const found = await serverProjections.get(name).catch(unlessHidden);
        if (found === null) continue;
        const script = await sandbox.load(found.script, 0, found.kurrentRules);
        const takes: Reader['takes'] = (event) => script.selects(event);
        const { definition } = script;
        const [hasOutput, isStopped] = [found.emit || definition.outputsResults, status === 'stopped'];
        this.#readers.push({ kind: 'projection', name, hasOutput, definition, isStopped, takes, events: 0 });
      }
    } finally {
      await sandbox.close();
    }
  }

  /** Takes an event that will be appended. */
  foresee(copy: FileEvent): void {
    for (const reader of this.#takers(copy)) {
      reader.events += 1;
      reader.firstOriginal ??= copy.original;
      reader.lastOriginal = copy.original;
      const harm =
        reader.definition && harmTo(reader.definition, defined(this.#file.streams.get(copy.stream), 'a stream'));
      if (harm != null) this.#warnings.add(`projection ${JSON.stringify(reader.name)} ${harm}`, copy.stream);
    }
  }

  /** Names the readers of the output that projections will repeat, also through others. */
  async followOutput(): Promise<void> {
    const repeating = new Map(this.#readers.flatMap((one) => (one.firstOriginal ? [[one, one.firstOriginal]] : [])));
    for (const [author, first] of repeating) {
      if (author.hasOutput !== true) continue;
      const query = { items: [{ tags: [authorTag(author.name)] }] };
      const output = this.#client.readAll({
        filter: { kind: 'query', query },
        from: first.position,
        limit: OUTPUT_SAMPLE,
      });
      const followers = new Set<Reader>();
      for await (const event of output) {
        for (const reader of this.#readers) if (reader !== author && reader.takes(event)) followers.add(reader);
      }
      for (const follower of followers) {
        const warning = `projection ${JSON.stringify(author.name)} writes its output again, with new ids, so this ${follower.kind} cannot recognize the output as a duplicate`;
        this.#warnings.add(warning, follower.name);
        repeating.getOrInsert(follower, first);
      }
    }
  }

  /** Takes an event that was appended at this place. */
  stored(copy: FileEvent, place: Stored): void {
    for (const reader of this.#takers(copy)) {
      reader.stored = (reader.stored ?? 0) + 1;
      reader.last = place;
    }
  }

  /** Returns a sentence for each reader that gets events again, with what to do about it. */
  async describe(isDryRun: boolean): Promise<string[]> {
    const lines: string[] = [];
    for (const reader of this.#readers) {
      const { kind, name } = reader;
      const events = isDryRun ? reader.events : (reader.stored ?? 0);
      if (events === 0) continue;
      lines.push(`${kind} ${JSON.stringify(name)} gets ${counted(events, 'event')} again${await this.#advice(reader)}`);
      if (reader.hasOutput === true)
        lines.push(`the readers of the output of ${JSON.stringify(name)} also get that output again, with new ids`);
    }
    return lines;
  }

  #takers({ stream, event }: FileEvent): Reader[] {
    const recorded = { ...event, streamId: stream, revision: 0, position: 0, createdAt: 0 };
    return this.#readers.filter(({ takes }) => takes(recorded));
  }

  async #advice({ name, isStopped, group, stored, last, lastOriginal }: Reader): Promise<string> {
    const command = (verb: string): string =>
      `graveyar ${group === undefined ? 'projections' : 'groups'} ${verb} ${shellQuoted(name)}`;
    if (last === undefined) return isStopped ? ' when it is started' : `; to stop it: ${command('stop')}`;
    if (group === undefined) return `; if the projection counts these events twice, see: ${command('reset')} --help`;
    if (!isStopped) return '';
    const place = 'stream' in group.source ? 'revision' : 'position';
    const after = last[place];
    const hasPassed = (group.settledUntil ?? -1) >= (lastOriginal?.[place] ?? Infinity);
    // The copies are all that is left of the events that were waiting or parked.
    const wasIdle = group.lagEvents + group.parked + (group.settings.delayMillis ?? 0) === 0;
    const seek =
      wasIdle && hasPassed ? await this.#client.groups.seek(name, { after, dryRun: true }).catch(unlessHidden) : null;
    if (seek?.skippedMax !== stored) return ' when it is started; do not seek, because that may skip other events';
    return `; if it had already handled these events before their removal, this command skips exactly these events: ${command('seek')} --after ${after}`;
  }
}

/** Returns what a rebuild of the stream does to the states of a projection, or null. */
function harmTo(definition: ScriptDefinition, stream: FileStream): string | null {
  const { partitioning, keepsDeleted, handlesDeleted, sharedPartition } = definition;
  if (partitioning !== 'stream' || sharedPartition !== null || (keepsDeleted && !handlesDeleted)) {
    const reset = lacksOlder(stream)
      ? 'a reset loses what older events, which stay removed, have added to the states'
      : 'a reset of the projection corrects that';
    return `may count events twice in its states, and ${reset}; affected streams`;
  }
  if (handlesDeleted)
    return 'applies the re-imported events to the states that its $deleted handler leaves behind; affected streams';
  return lacksOlder(stream)
    ? 'permanently loses what older events, which stay removed, have added to its states; affected streams'
    : null;
}

function unlessHidden(error: unknown): null {
  const codes = ['PERMISSION_DENIED', 'PROJECTION_NOT_FOUND', 'GROUP_NOT_FOUND'];
  if (error instanceof GraveyarError && codes.includes(error.code)) return null;
  throw error;
}
