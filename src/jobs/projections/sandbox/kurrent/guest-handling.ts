/**
 * Passes one event to a script under KurrentDB's rules.
 * Each function runs inside QuickJS from its text, so it may use nothing else of this module.
 */
import type { Callback, Declared } from '../guest/declarations.ts';
import type { GuestEvent } from '../guest/event-data.ts';
import type { Guest, GuestParts, Input } from '../guest/handling.ts';
import type { EventOf, LazyInput } from './guest-event.ts';
import type { Snapshots } from './guest-snapshots.ts';

/** One run of the top level. */
interface TopLevel {
  readonly declared: Declared;
  readonly handlers: Readonly<Record<string, Callback>>;
  readonly sharesState: boolean;
  /** A shadow execution keeps the last state here. `key` has its partition and its stored text. */
  readonly memory: { key: string; state: unknown } | null;
}

type Task = (top: TopLevel, input: Input, event: GuestEvent) => string;
type Tasks = Record<'partition' | 'handle', Task>;

/** Returns what a run of the top level does with an event. */
export function kurrentTasks(parts: GuestParts & Snapshots): Tasks {
  const { parse, stringify, fromSnapshot, withSnapshot } = parts;
  const specialHandlers = new Set(['$init', '$initShared', '$created', '$deleted']);

  /** Returns the JSON of the transformed state, or "" if there is no result. */
  function resultOf({ calls }: Declared, state: unknown): string {
    let result = state;
    for (const { 0: name, 1: values } of calls) {
      if (name !== 'transformBy' && name !== 'filterBy') continue;
      const callback = values[0] as Callback;
      const returned = callback(result);
      if (name === 'transformBy') result = returned;
      else if (returned !== true) return '';
      if (result === null || result === undefined) return '';
    }
    return stringify(result, 'the result');
  }

  const partition: Task = ({ declared }, _, event) => {
    const key = declared.partitionBy?.call(undefined, event);
    const isKey = typeof key === 'string' || typeof key === 'number' || typeof key === 'bigint';
    return JSON.stringify(isKey ? String(key).slice(0, 100_000) : null);
  };

  function restore({ handlers }: TopLevel, input: Input, json: string | null, init: string): unknown {
    if (json !== null) return parse(json, input.hasLongNumbers);
    return typeof handlers[init] === 'function' ? handlers[init]() : {};
  }

  const memoryKey = (input: Input, state: string | null, shared = ''): string =>
    `${input.headers.partition[input.at]}\n${state}\n${shared || (input.shared ?? '')}`;

  function stateBefore(top: TopLevel, input: Input, event: GuestEvent, json?: string, snapshot?: string): unknown {
    const { handlers, memory } = top;
    if (memory !== null && memory.key === memoryKey(input, input.state)) return memory.state;
    // A partition whose state has become null begins anew.
    const isNew = json === undefined || (input.state === 'null' && input.headers.partition[input.at] !== '');
    const own = snapshot === undefined ? restore(top, input, isNew ? null : json, '$init') : fromSnapshot(snapshot);
    const state = top.sharesState ? [own, restore(top, input, input.shared, '$initShared')] : own;
    if (isNew && typeof handlers['$created'] === 'function' && input.kind !== 'deletion')
      handlers['$created'](state, event);
    return state;
  }

  function stateAfter({ handlers }: TopLevel, input: Input, event: GuestEvent, state: unknown): unknown {
    const type = input.headers.type[input.at] ?? '';
    if (input.kind === 'deletion') {
      handlers['$deleted']?.(state, null, input.headers.partition[input.at], false);
      return state;
    }
    const name = typeof handlers[type] === 'function' && !specialHandlers.has(type) ? type : '$any';
    const returned =
      typeof handlers[name] === 'function' ? handlers[name](state, event) : event[event['isJson'] ? 'body' : 'bodyRaw'];
    return returned === undefined ? state : returned;
  }

  const isOnlyState = ({ sharesState, declared }: TopLevel, { headers, at }: Input): boolean =>
    headers.partition[at] === '' && !sharesState && !declared.partitionBy;

  const handle: Task = (top, input, event) => {
    const { declared, sharesState, memory } = top;
    const hasSnapshots = isOnlyState(top, input);
    const { 0: oldJson, 1: snapshot, 2: oldResult } = input.state?.split('\t', hasSnapshots ? 3 : 1) ?? [];
    const state = stateAfter(top, input, event, stateBefore(top, input, event, oldJson, snapshot));

    const { 0: own = null, 1: shared = null } = sharesState && Array.isArray(state) ? (state as unknown[]) : [state];
    const ownJson = stringify(own, 'the state');
    const sharedJson = shared === null ? '' : stringify(shared, 'the shared state');
    // KurrentDB transforms a state only if its JSON has changed, which matters with a snapshot.
    const kept = ownJson === oldJson ? oldResult : undefined;
    const transformed = declared.transforms ? (kept ?? resultOf(declared, state)) : null;
    const stored = hasSnapshots ? withSnapshot(ownJson, state, transformed) : ownJson;
    if (memory !== null) Object.assign(memory, { key: memoryKey(input, stored, sharedJson), state });
    const result = transformed ?? (own === null ? '' : ownJson);
    return result === stored && shared === null ? stored : `${stored}\n${result}\n${sharedJson}`;
  };

  return { partition, handle };
}

/** Only this guest has the calls of a shadow execution; see `shadow-execution.ts`. */
export function kurrentHandling(parts: GuestParts, eventOf: EventOf, { partition, handle }: Tasks): Guest {
  const { declare, seal, takeAdditions } = parts;
  let script = (): void => undefined;
  let shadow: { readonly top: TopLevel; readonly putBack: (() => void) | null } | null = null;

  /** Runs the top level, and joins the handlers of all its calls. */
  function begin(recordsAll?: boolean): TopLevel {
    takeAdditions();
    const declared = declare(script, recordsAll);
    const handlers = Object.create(null) as Record<string, Callback>;
    let sharesState = false;
    // In QuickJS, iterators are slow, and so are patterns for arrays.
    for (let at = 0, call = declared.calls[0]; call; call = declared.calls[++at]) {
      const { 0: name, 1: values } = call;
      const first = values[0];
      if (name === 'when') Object.assign(handlers, first);
      else if (name === 'on_event') handlers[String(first)] = values[1] as Callback;
      else if (name === 'on_any' || name === 'whenAny') handlers['$any'] = first as Callback;
      else if (name === 'options') sharesState ||= (first as { biState?: unknown } | undefined)?.biState === true;
    }
    sharesState ||= typeof handlers['$initShared'] === 'function';
    return { declared, handlers, sharesState, memory: null };
  }

  const isolated = (task: Task) => (input: Input) => {
    const top = begin();
    return task(top, input, eventOf(input, top.declared.category));
  };

  const shadowed = (task: Task) => (input: Input) => {
    takeAdditions();
    shadow?.putBack?.();
    const top = shadow?.top ?? { ...begin(), memory: { key: '', state: null } };
    const text = task(top, input, eventOf(input, top.declared.category));
    if ((input as LazyInput).hasChanged?.() === true) parts.warn('event-field');
    shadow = { top, putBack: takeAdditions() };
    return text;
  };

  return {
    load(topLevel) {
      script = topLevel;
      const { declared, handlers, sharesState } = begin(true);
      seal(true);
      const names = Object.keys(handlers).filter((name) => typeof handlers[name] === 'function');
      const others = declared.calls.filter(([name]) => !/^(?:when|on_)/.test(name));
      return JSON.stringify({ calls: others, handlers: names, sharesState }, (_, value: unknown) =>
        typeof value === 'function' ? { function: true } : (value ?? null),
      );
    },
    partition: isolated(partition),
    handle: isolated(handle),
    partitionInShadow: shadowed(partition),
    handleInShadow: shadowed(handle),
    endShadow() {
      shadow = null;
      takeAdditions();
      return '';
    },
  };
}
