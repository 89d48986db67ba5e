/**
 * Checks the selected events before an erasure of fields. A mistyped field, or content that is not
 * JSON, would otherwise leave the data and report success.
 */
import type { StoreError } from '../../domain/errors.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { keyHints, keyWarning } from '../../domain/query/key-warnings.ts';
import { wordTest } from '../../domain/query/near-value.ts';
import { isOfHandler } from '../../domain/removal/command-snapshot.ts';
import { nothingToErase } from '../../domain/removal/decide-erasure.ts';
import { withoutFields } from '../../domain/removal/erase-fields.ts';
import { FIELD_PARTS, fieldNames, hasField } from '../../domain/removal/erased-fields.ts';
import { fieldsNamed } from '../../domain/validate/validate-fields.ts';
import type { ErasedFields, FieldPart } from '../../domain/removal/erased-fields.ts';
import type { ErasureRequest } from '../../domain/removal/erasure.ts';
import { addTypeFields } from '../../domain/removal/type-fields.ts';
import type { TypeFields } from '../../domain/removal/type-fields.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { shellQuoted } from '../../lib/text/shell-quoted.ts';
import { eventsIn, LINEARIZABLE, streamBatches } from '../read/stream-reads.ts';
import { summaryOf } from '../system/erase-metadata.ts';
import { mentions } from './count-left.ts';
import type { Caller, CheckState } from './cursor.ts';
import { removedBelow } from './find-targets.ts';

/** What an erasure of fields names. */
export interface NamedFields {
  readonly all: ErasedFields;
  /** These are not marked as optional. */
  readonly required: ErasedFields;
}

/**
 * The most that the selection has shown so far. Streams alone stand for removed events, which may
 * have anything. Events that are erased whole have lost every field.
 */
const SEEN = { nothing: 0, streams: 1, erasedEvents: 2, content: 3 };

/** Finds a key that a reader would take for a named one. */
interface Lookalike {
  readonly part: 'data' | 'metadata';
  readonly name: string;
  readonly isIn: (json: string) => boolean;
}

export class FieldCheck {
  readonly types = new Map<string, TypeFields>();
  /** The parts of the selected events that still have the selector's text after the erasure. */
  readonly keepsText = new Set<FieldPart>();
  /** The fields that a selected event keeps under a similar key. */
  readonly misspelt = new Set<string>();
  /** The first readable event whose named part is not JSON. */
  notJson: { readonly streamId: string; readonly revision: number; readonly part: FieldPart } | null = null;
  /** The stream of the last event. A page may end inside it, before it becomes a target. */
  last: [streamId: string] | undefined;
  readonly #fields: ErasedFields;
  readonly #names: readonly string[];
  readonly #lookalikes: readonly Lookalike[];
  readonly #missing: Set<string>;
  readonly #hasText: ((text: string) => boolean) | null;
  #seen: number;

  /** `text` is what a tag or a value selects by. `earlier` is the state of the previous page. */
  constructor({ all, required }: NamedFields, text: string | null = null, earlier?: CheckState) {
    this.#fields = all;
    this.#names = fieldNames(all);
    this.#lookalikes = (['data', 'metadata'] as const).flatMap((part) =>
      all[part].map((path) => lookalikeOf(part, path)),
    );
    this.#missing = new Set(earlier?.missing ?? fieldNames(required));
    this.#hasText = text === null ? null : wordTest(text);
    this.#seen = earlier?.seen ?? SEEN.nothing;
  }

  get state(): CheckState {
    return { missing: [...this.#missing], seen: this.#seen };
  }

  takeStream(): void {
    this.#seen = Math.max(this.#seen, SEEN.streams);
  }

  takeReadable(event: RecordedEvent): void {
    this.#seen = Math.max(this.#seen, event.erased === true ? SEEN.erasedEvents : SEEN.content);
    // A snapshot is erased whole, together with the events that it was made of.
    if (event.erased === true || isOfHandler(event)) return;
    const after = this.takeRemoved(event);
    const { streamId, revision, type, erasedFields: before } = event;
    this.last = [streamId];
    const lost = typeof after === 'string' ? undefined : after.erasedFields;
    const fields = this.#names.map((name) => ({
      name,
      events: Number(hasField(lost, name) && !hasField(before, name)),
    }));
    addTypeFields(this.types, { type, events: 1, fields });
    const hasText = this.#hasText;
    if (typeof after === 'string') {
      this.notJson ??= { streamId, revision, part: after };
      return;
    }
    for (const part of FIELD_PARTS) if (hasText && mentions(after[part], hasText)) this.keepsText.add(part);
    const lacking = this.#lookalikes.filter(({ name }) => !hasField(lost, name) && !this.misspelt.has(name));
    for (const [part, own] of Map.groupBy(lacking, (one) => one.part)) {
      const text = Buffer.from(after[part]).toString();
      for (const { name, isIn } of own) if (isIn(text)) this.misspelt.add(name);
    }
  }

  /** Notes only which fields the event has. Returns the result of `withoutFields`. */
  takeRemoved(event: RecordedEvent): RecordedEvent | 'data' | 'metadata' {
    const after = withoutFields(event, this.#fields);
    const lost = typeof after === 'string' ? undefined : after.erasedFields;
    for (const name of this.#missing) if (hasField(lost, name)) this.#missing.delete(name);
    return after;
  }

  /** Returns the error for {@link notJson}. It names the event unless its stream is hidden. */
  refusalOfContent(isHidden = false): StoreError | null {
    if (this.notJson === null) return null;
    const { streamId, revision, part } = this.notJson;
    const event = isHidden ? 'an event that you may not read' : `event ${revision} of stream "${streamId}"`;
    const place = isHidden ? 'STREAM --revisions REVISION' : `${shellQuoted(streamId)} --revisions ${revision}`;
    const remedy = `first erase that event whole, with "graveyar stream erase ${place}" or eraseEvents`;
    return invalidArgument(
      `fields.${part}`,
      `cannot be erased, because the ${part} of ${event} is not JSON: ${remedy}`,
    );
  }

  /** Call it after the last event. */
  refusalOfMissing(): StoreError | null {
    if (this.#missing.size === 0 || this.#seen === SEEN.nothing || this.#seen === SEEN.erasedEvents) return null;
    const { data, metadata } = fieldsNamed([...this.#missing], 'fields');
    const hints = [keyWarning([...data, ...metadata]) ?? [], keyHints([...data, ...metadata])].flat();
    const names = [...this.#missing].map((name) => JSON.stringify(name)).join(', ');
    const problem = `no selected event is known to have ${names}, so nothing was erased`;
    const remedy =
      'correct the name, or mark the field as optional, which is also needed if only removed events have the field';
    return invalidArgument('fields', [`${problem}: ${remedy}.`, ...hints].join(' '));
  }
}

/** JSON within a string has a backslash before the quote. */
function lookalikeOf(part: Lookalike['part'], path: string): Lookalike {
  const key = path.slice(path.lastIndexOf('.') + 1);
  const pattern = new RegExp(String.raw`"(${RegExp.escape(key)}\\?)"\s*:(?!\s*null)`, 'giu');
  return { part, name: `${part}.${path}`, isIn: (json) => json.matchAll(pattern).some(([, found]) => found !== key) };
}

/** Checks the events of an erasure by revisions. Resolves with the last revision that it covers. */
export async function checkRevisions(
  { streamId, ranges }: ErasureRequest,
  named: NamedFields,
  caller: Caller,
): Promise<number> {
  const { system, signal } = caller;
  const last = (await summaryOf(streamId, system, signal))?.lastRevision ?? (await removedBelow(streamId, caller)) - 1;
  if (last < 0) throw nothingToErase(streamId);
  const check = new FieldCheck(named);
  check.takeStream();
  for (const [from, to] of ranges ?? [[0, last]]) {
    const limit = to === Infinity ? null : to - from + 1;
    const read = { streamId, direction: 'forwards', fromRevision: from, limit, consistency: LINEARIZABLE } as const;
    for await (const event of eventsIn(streamBatches(system, read, signal, 'is-empty'))) {
      if (event.revision > to) break;
      check.takeReadable(event);
    }
  }
  const refusal = check.refusalOfContent() ?? check.refusalOfMissing();
  if (refusal !== null) throw refusal;
  return last;
}
