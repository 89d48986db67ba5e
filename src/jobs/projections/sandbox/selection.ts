/**
 * Decides which events reach a script, and puts them into the form for the thread.
 */
import { isUtf8 } from 'node:buffer';
import type { RecordedEvent } from '../../../domain/event.ts';
import { LINK_TYPE, linkTarget } from '../../../domain/query/derived-stream.ts';
import { compileFilter, matchesFilter } from '../../../domain/query/compiled-filter.ts';
import type { CompiledFilter } from '../../../domain/query/compiled-filter.ts';
import type { Filter } from '../../../domain/query/filter.ts';
import { isSystemStream } from '../../../domain/removal/stream-metadata.ts';
import type { SentEvent } from './messages.ts';
import { scriptLimits } from './script.ts';
import type { FoldHost, ScriptDefinition, ScriptInput } from './script.ts';

/** An event without a content type may be JSON too. */
const MAY_BE_JSON = /^$|[/+]json\s*(?:;|$)/i;
/** Results, and the links of system projections. KurrentDB's scripts do not expect them. */
const OF_PROJECTIONS = /^\$(?:projections-|bc-|category-|streams$)/;
const utf8 = new TextDecoder();

/** The events of one script. */
export class Selection {
  /** Matches at least the selected events. */
  readonly filter: Filter | null = null;
  readonly #definition: ScriptDefinition;
  readonly #streams: ReadonlySet<string>;
  readonly #filters: readonly CompiledFilter[];
  readonly #types: ReadonlySet<string> | null;

  constructor(definition: ScriptDefinition) {
    const { streams = [], filters = [] } = definition.source ?? {};
    this.#definition = definition;
    this.#streams = new Set(streams);
    this.#filters = filters.map((filter) => compileFilter(filter));
    this.#types = definition.types && new Set(definition.types);
    const [first, second] = [...filters, ...streams.map((prefix): Filter => ({ kind: 'stream-prefix', prefix }))];
    if (first && !second) this.filter = first;
  }

  /** Whether the input, or the event that it links to, may have a handler. */
  has(input: ScriptInput): boolean {
    const { source, includesLinks, handlesDeleted } = this.#definition;
    // Whether the source has had events of a deleted stream shows in the stream's state.
    if (input.isDeletion === true) return handlesDeleted;
    if (input.type === LINK_TYPE ? source === null && !includesLinks : !this.#isHandled(input)) return false;
    if (this.#streams.has(input.streamId)) return true;
    if (this.mustBeNamed(input.streamId)) return false;
    return source === null || this.#filters.some((filter) => matchesFilter(filter, input));
  }

  /** Returns the event that a link points to, or null if it is gone or has no handler. */
  async follow(link: RecordedEvent, host: FoldHost): Promise<RecordedEvent | null> {
    const target = linkTarget(link.data);
    const event = target && (await host.linked(target.streamId, target.revision));
    return event !== null && this.#isHandled(event) ? event : null;
  }

  /** `input`: the event itself, or the link that has led to it. */
  toSent(event: RecordedEvent, input: ScriptInput, index: number): SentEvent {
    const { streamId, revision, position, id, createdAt, tags } = event;
    const isTooLarge = event.data.length > scriptLimits.dataBytes;
    const sent: SentEvent = {
      index,
      streamId,
      type: event.type,
      revision,
      position,
      id,
      createdAt,
      tags,
      kind: isTooLarge ? 'too large' : MAY_BE_JSON.test(event.contentType) ? 'json' : 'other',
      data: isTooLarge ? null : textOf(event.data),
      mustBeJson: false,
      metadata: textOf(event.metadata) ?? '',
      linkMetadata: event === input ? '' : (textOf(input.metadata) ?? ''),
      partition: this.#definition.partitioning === 'stream' ? input.streamId : '',
    };
    return input.isDeletion === true ? { ...sent, kind: 'deletion', type: '$deleted', data: null, metadata: '' } : sent;
  }

  /** Whether only a script that names the stream gets its events. */
  protected mustBeNamed(streamId: string): boolean {
    return isSystemStream(streamId) || OF_PROJECTIONS.test(streamId);
  }

  #isHandled({ type, erased }: RecordedEvent): boolean {
    return erased !== true && (this.#types?.has(type) ?? true);
  }
}

function textOf(bytes: Uint8Array): string | null {
  if (bytes.length === 0) return '';
  return isUtf8(bytes) ? utf8.decode(bytes) : null;
}
