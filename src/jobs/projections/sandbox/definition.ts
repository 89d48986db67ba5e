/**
 * Checks the calls of a script's top level, and turns them into its definition. Pure.
 */
import * as z from 'zod';
import { compileFilter } from '../../../domain/query/compiled-filter.ts';
import { derivedFilter } from '../../../domain/query/derived-stream.ts';
import type { Filter } from '../../../domain/query/filter.ts';
import { validateFilter } from '../../../domain/validate/validate-query.ts';
import { invalidArgument, validateStreamId } from '../../../domain/validate/validate-text.ts';
import { NEEDS_RULES } from './script.ts';
import type { ScriptDefinition } from './script.ts';

const text = z.string().min(1);
const texts = z.array(text).default([]);
const names = z.preprocess((values: unknown[]) => values.flat(), z.array(text).min(1).max(1000));
const callback = z.object({ function: z.literal(true, 'expected a function') }, 'expected a function');
const nothing = z.array(z.unknown()).max(0, 'takes no arguments');
const query = z.strictObject({ items: z.array(z.strictObject({ types: texts, tags: texts })) });
const filter = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.enum(['stream-prefix', 'type-prefix']), prefix: text }),
  z.strictObject({ kind: z.enum(['stream-regex', 'type-regex']), pattern: text }),
  z.strictObject({ kind: z.literal('query'), query }),
]);
const options = z.strictObject({
  resultStreamName: text.nullish(),
  $includeLinks: z.boolean().optional(),
  // Events always come in the order of the store, which is what these two ask for.
  reorderEvents: z.boolean().optional(),
  processingLag: z.number().optional(),
  biState: z.literal(false, `is not supported ${NEEDS_RULES}`).optional(),
});

const USES_LOCALE = /\.(?:localeCompare|toLocale(?:Date|Time)?String|toLocale\w{5}Case\((?!\)))/;
const SPECIAL_HANDLERS = ['$init', '$any', '$deleted'];

/** One call of the top level. */
export type Call = readonly [name: string, values: readonly unknown[]];

function refuse(problem: string): never {
  throw invalidArgument('script', problem);
}

function checked<T>(schema: z.ZodType<T>, value: unknown, place: string): T {
  const parsed = schema.safeParse(value);
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  const path = issue?.path.filter((key) => typeof key === 'string' && key !== 'function') ?? [];
  const problem =
    issue?.code === 'unrecognized_keys' ? `"${issue.keys.join('", "')}" is not supported` : issue?.message;
  return refuse([place, ...path, problem].join(': '));
}

/** `callsText`: the result of the guest's `load`. Throws INVALID_ARGUMENT. */
export function readDefinition(callsText: string, code: string): ScriptDefinition {
  return definitionOf(JSON.parse(callsText) as Call[], code);
}

/** Returns what the calls mean under our own rules. Throws INVALID_ARGUMENT. */
export function definitionOf(calls: readonly Call[], code: string): ScriptDefinition {
  const all = (pattern: RegExp): Call[] => calls.filter(([name]) => pattern.test(name));
  const single = (pattern: RegExp): Call | undefined => {
    const [first, second] = all(pattern);
    return first && second ? refuse(`${second[0]}() after ${first[0]}() is not supported`) : first;
  };
  for (const [name, values] of all(/By$/)) checked(z.tuple([callback]), values, `${name}()`);
  for (const [name, values] of all(/fromAll|foreachStream|outputState/)) checked(nothing, values, `${name}()`);

  const source = sourceOf(single(/^from/) ?? refuse('has no source; begin with a call such as fromAll()'));
  const partitioner = single(/foreachStream|partitionBy/)?.[0];
  const when = single(/when/);
  const [result] = all(/transformBy|filterBy|output/);
  if (result && !when) refuse(`${result[0]}() without when() is not supported`);
  const handlers = handlersOf(when?.[1][0] ?? {});
  if (handlers.includes('$deleted') && partitioner !== 'foreachStream') refuse('"$deleted" needs foreachStream()');

  let chosen: z.infer<typeof options> = {};
  for (const [, [given]] of all(/options/)) chosen = { ...chosen, ...checked(options, given, 'options()') };
  return {
    kurrentRules: false,
    source,
    types: handlers.includes('$any') ? null : handlers.filter((name) => !SPECIAL_HANDLERS.includes(name)),
    includesLinks: chosen.$includeLinks ?? false,
    handlesDeleted: handlers.includes('$deleted'),
    partitioning: partitioner === undefined ? 'none' : partitioner === 'foreachStream' ? 'stream' : 'custom',
    transforms: all(/transformBy|filterBy/).length > 0,
    outputsResults: all(/output/).length > 0,
    ...resultStreamsOf(single(/outputTo/), chosen.resultStreamName),
    repeatsResults: true,
    keepsDeleted: false,
    sharedPartition: null,
    warnings: USES_LOCALE.test(code) ? ['locale'] : [],
  };
}

function resultStreamsOf(
  outputTo: Call | undefined,
  option: string | null = null,
): Pick<ScriptDefinition, 'resultStream' | 'partitionResultStream'> {
  const targets = z.tuple([text, text.includes('{0}').nullish()]);
  const [resultStream = option, partitionResultStream = null] = outputTo
    ? checked(targets, outputTo[1], 'outputTo()')
    : [];
  for (const stream of [resultStream, partitionResultStream]) {
    if (stream !== null) validateStreamId(stream, () => 'script: the result stream');
  }
  return { resultStream, partitionResultStream };
}

function handlersOf(handlers: unknown): string[] {
  if (typeof handlers !== 'object' || Array.isArray(handlers) || callback.safeParse(handlers).success) {
    refuse('when(): expected an object with a function for each event type');
  }
  return Object.entries(handlers as object).map(([name, handler]) => {
    if (name === '$initShared' || name === '$created') refuse(`the handler "${name}" is not supported ${NEEDS_RULES}`);
    if (name === '$>') refuse(`the handler "${name}" is not supported`);
    checked(callback, handler, `when(): ${name}`);
    return name;
  });
}

function sourceOf([name, values]: Call): ScriptDefinition['source'] {
  if (name === 'fromAll') return null;
  const place = `${name}()`;
  const streams: string[] = [];
  const filters: Filter[] = [];
  if (name === 'fromFilter') filters.push(...checked(z.tuple([filter]), values, place));
  else if (name === 'fromQuery') filters.push({ kind: 'query', query: checked(z.tuple([query]), values, place)[0] });
  else {
    for (const given of new Set(checked(names, values, place))) {
      const stream = name.startsWith('fromCategor') ? `$ce-${given}` : given;
      if (stream === '$all') return null;
      validateStreamId(stream, () => `script: ${place}`);
      const derived = derivedFilter(stream);
      if (derived === null) streams.push(stream);
      else filters.push(derived);
    }
  }
  for (const each of filters) {
    validateFilter(each, `script: ${place}`);
    compileFilter(each, `script: ${place}`);
  }
  return { streams, filters };
}
