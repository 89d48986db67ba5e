/**
 * The definition of a script under KurrentDB's rules. It restates the calls in our own terms, and
 * warns of what cannot work alike. Pure.
 */
import { LINK_TYPE } from '../../../../domain/query/derived-stream.ts';
import { invalidArgument } from '../../../../domain/validate/validate-text.ts';
import { definitionOf } from '../definition.ts';
import type { Call } from '../definition.ts';
import type { ScriptDefinition } from '../script.ts';
import type { ScriptWarning } from '../warnings.ts';

/** What the guest's `load` returns. The calls that name handlers are left out. */
interface Loaded {
  readonly calls: readonly Call[];
  readonly handlers: readonly string[];
  readonly sharesState: boolean;
}

const OPTIONS = ['resultStreamName', '$includeLinks', 'reorderEvents', 'processingLag'];
const SPECIAL_HANDLER = /^\$(?:init|initShared|created|deleted|any)$/;
const NAMED_SOURCE = /^from(?:Stream|Categor)/;
const PROTOTYPES = new Map(
  [String, Array, Date, Number, Object].map(({ name, prototype }) => [name, prototype as object]),
);

/** `loadedText`: the result of the guest's `load`. Throws INVALID_ARGUMENT. */
export function readKurrentDefinition(loadedText: string, code: string): ScriptDefinition {
  const { calls, handlers, sharesState } = JSON.parse(loadedText) as Loaded;
  const has = (pattern: RegExp): boolean => calls.some(([name]) => pattern.test(name));
  const types = handlers.filter((name) => !SPECIAL_HANDLER.test(name));
  const when = handlers.filter((name) => !['$initShared', '$created', LINK_TYPE].includes(name));
  // Without a handler for events, the data of each event becomes the state.
  if (types.length === 0) when.push('$any');
  const streams = calls.filter(([name]) => NAMED_SOURCE.test(name)).flatMap(streamsOf);
  const restated = calls.filter(([name]) => !NAMED_SOURCE.test(name) && name !== 'fromAll').map(restate);
  if (has(NAMED_SOURCE)) restated.push(['fromStreams', streams]);
  if (has(/fromAll/) || !has(/^from/)) restated.push(['fromAll', []]);
  restated.push(['when', [Object.fromEntries(when.map((name) => [name, { function: true }]))]]);
  const own = definitionOf(restated, code);
  if (sharesState && own.handlesDeleted) throw invalidArgument('script', '"$deleted" cannot be used with shared state');

  const includesLinks = own.includesLinks && own.types === null;
  const reads = (pattern: RegExp): boolean => streams.some((stream) => pattern.test(String(stream)));
  const applies: Partial<Record<ScriptWarning, boolean>> = {
    'no-source': !has(/^from/),
    'output-to': has(/outputTo/) && !has(/outputState|transform|filterBy/),
    'any-first': handlers.includes('$any') && handlers.indexOf('$any') < handlers.indexOf(types.at(-1) ?? ''),
    links: includesLinks && own.source === null,
    'link-metadata': code.includes('linkMetadata') && reads(/^\$(?:ce|et)-/),
    'link-handler': types.includes(LINK_TYPE),
    'link-streams': reads(/^\$streams$/),
    category: reads(/^\$ce-.*-/),
    'system-events': reads(/^\$(?:ce|et)-\$/) || types.some((type) => /^\$(?:metadata|stream)/.test(type)),
    'built-in': replacesBuiltIn(code),
    shared: sharesState && own.partitioning === 'none',
  };
  return {
    ...own,
    kurrentRules: true,
    source: has(/^from/) ? own.source : { streams: [], filters: [] },
    types: own.types && types,
    includesLinks,
    outputsResults: own.outputsResults || own.transforms,
    repeatsResults: false,
    keepsDeleted: true,
    sharedPartition: !sharesState ? null : own.partitioning === 'none' ? '$shared' : '',
    warnings: [...own.warnings, ...(Object.keys(applies) as ScriptWarning[]).filter((name) => applies[name])],
  };
}

function streamsOf([name, values]: Call): unknown[] {
  if (name === 'fromStream') return values.slice(0, 1).flat();
  return values.flat().map((given) => (name !== 'fromStreams' && typeof given === 'string' ? `$ce-${given}` : given));
}

/** Drops the arguments that KurrentDB ignores. The names of options may have any case. */
function restate([name, values]: Call): Call {
  if (name === 'outputState' || name === '$defines_state_transform') return ['outputState', []];
  if (name === 'foreachStream') return [name, []];
  if (name !== 'options') return [name, values];
  const given = Object.entries(values[0] ?? {}).filter(([key, value]) => key !== 'biState' && value !== '');
  const spelled = (key: string): string => OPTIONS.find((known) => known.toLowerCase() === key.toLowerCase()) ?? key;
  return [name, [Object.fromEntries(given.map(([key, value]) => [spelled(key), value]))]];
}

/** A polyfill does not count: it mentions the method first, to find out whether it exists. */
function replacesBuiltIn(code: string): boolean {
  const seen = new Set<string>();
  for (const [, type = '', method = '', assignment] of code.matchAll(/\b(\w+)\.prototype\.(\w+)( *=(?!=))?/g)) {
    const prototype = PROTOTYPES.get(type);
    if (assignment && prototype && method in prototype && !seen.has(type + method)) return true;
    seen.add(type + method);
  }
  return false;
}
