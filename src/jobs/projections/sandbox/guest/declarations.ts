/**
 * The functions that the top level of a script calls, from `fromAll` to `outputTo`. They only
 * record, because they run again for each event; `definition.ts` checks the record once.
 * The function runs inside QuickJS from its text, so it may use nothing else of this module.
 */

export type Callback = (...values: unknown[]) => unknown;

/** What one run of the top level has declared. */
export interface Declared {
  /** The name and the arguments of the calls, in order. */
  readonly calls: [string, unknown[]][];
  handlers: Readonly<Record<string, Callback>> | undefined;
  /** The argument of the last source that names one category. */
  category: string | null;
  partitionBy?: Callback;
  transforms?: true;
}

/** Runs a top level. Unless `recordsAll`, it records only the calls that an event needs. */
export type Declare = (topLevel: () => void, recordsAll?: boolean) => Declared;

/** Defines the global functions, and those in `more`. */
export function declarations(more = { globals: [], methods: [] }): Declare {
  let isComplete = false;
  let declared: Declared | null = null;
  const chain: Record<string, Callback> = {};
  const recorder = (name: string): Callback => {
    const isNeeded = name.endsWith('By') || ['when', 'on_', 'options'].some((start) => name.startsWith(start));
    const isCategory = name.startsWith('fromCategor');
    return Object.freeze((...values: unknown[]) => {
      if (declared === null) throw new Error(`${name}() can only be called at the top level`);
      if (isCategory && typeof values[0] === 'string' && values[1] === undefined) declared.category = values[0];
      if (!isNeeded && !isComplete) return chain;
      declared.calls.push([name, values]);
      if (name === 'when') declared.handlers = values[0] as Record<string, Callback>;
      else if (name === 'partitionBy') declared.partitionBy = values[0] as Callback;
      else if (name === 'transformBy' || name === 'filterBy') declared.transforms = true;
      return chain;
    });
  };

  const sources = ['fromAll', 'fromStream', 'fromStreams', 'fromCategory', 'fromCategories', 'fromFilter', 'fromQuery'];
  for (const name of [...sources, 'options', ...more.globals]) Reflect.set(globalThis, name, recorder(name));
  const methods = ['foreachStream', 'partitionBy', 'when', 'transformBy', 'filterBy', 'outputState', 'outputTo'];
  for (const name of [...methods, ...more.methods]) chain[name] = recorder(name);
  // QuickJS would only say "not a function".
  const refuse = (_: object, name: PropertyKey): never => {
    throw new Error(`${String(name)}() is not supported`);
  };
  Object.freeze(Object.setPrototypeOf(chain, new Proxy(Object.freeze({}), { get: refuse })));

  return (topLevel, recordsAll) => {
    isComplete = recordsAll === true;
    const run: Declared = { calls: [], handlers: undefined, category: null };
    declared = run;
    topLevel();
    declared = null;
    return run;
  };
}
