/**
 * Combines the values of a repeated prefix or pattern flag. A request has only one filter, so the
 * values become one regular expression.
 *
 * Invariant: an event is selected exactly if one of the values alone would select it.
 */
import { isStoreError } from '../../domain/errors.ts';
import { compileFilter, matchesFilter } from '../../domain/query/compiled-filter.ts';
import type { CompiledFilter } from '../../domain/query/compiled-filter.ts';
import { anyPrefixPattern, textFilter } from '../../domain/query/filter.ts';
import type { Filter, TextFilterKind } from '../../domain/query/filter.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { validateFilter } from '../../domain/validate/validate-query.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import type { Terminal } from '../terminal.ts';
import { readEach } from '../unused-flags.ts';

/** The events that the filter flags select. */
export interface FilterSelection {
  /** The filter for the server, or null for all events. */
  readonly filter: Filter | null;
  /** If this is present, the server sends more events, and the command must test each one. */
  readonly matches?: (event: RecordedEvent) => boolean;
}

/** Selects what any of the values selects. Throws a CommandFailure if the last one is invalid. */
export function combineFilters(kind: TextFilterKind, values: readonly string[], terminal: Terminal): FilterSelection {
  const valid = readEach(`--${kind}`, values, terminal, (text) => ({ text, one: compile(textFilter(kind, text)) }));
  const texts = valid.map(({ text }) => text);
  if (texts.length === 1) return { filter: textFilter(kind, texts[0] ?? '') };
  const regex = kind.startsWith('stream') ? 'stream-regex' : 'type-regex';
  const pattern = kind === regex ? texts.map((text) => `(?:${text})`).join('|') : anyPrefixPattern(texts);
  const filter = textFilter(regex, pattern);
  // A quotation that `\Q` leaves open would swallow the next alternative.
  if (!pattern.includes('\\Q') && isValid(filter)) return { filter };
  // The combined pattern is too large, or has a look-ahead, which must stand at the start of a
  // pattern.
  return { filter: textFilter(regex, '^'), matches: (event) => valid.some(({ one }) => matchesFilter(one, event)) };
}

function compile(filter: Filter): CompiledFilter {
  try {
    validateFilter(filter, 'filter');
    return compileFilter(filter);
  } catch (cause) {
    throw isStoreError(cause) ? new CommandFailure(cause.message, EXIT.usage, { cause }) : cause;
  }
}

function isValid(filter: Filter): boolean {
  try {
    compile(filter);
    return true;
  } catch (error) {
    if (error instanceof CommandFailure) return false;
    throw error;
  }
}
