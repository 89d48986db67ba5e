/**
 * Passes one event to a script under KurrentDB's rules.
 * Each function runs inside QuickJS from its text, so it may use nothing else of this module.
 */
import type { Callback, Declared } from '../guest/declarations.ts';
import type { GuestEvent } from '../guest/event-data.ts';
import type { Guest, GuestParts, Header } from '../guest/handling.ts';
import type { Snapshots } from './guest-snapshots.ts';

/** One run of the top level. */
interface Run extends Declared {
  readonly handlers: Readonly<Record<string, Callback>>;
  readonly sharesState: boolean;
  readonly isTrial?: true;
  readonly category: string | null;
  /** The state that the last event has left. `key` has its partition and its stored text. */
  last?: { readonly key: string; readonly state: unknown };
}

/**
 * Returns the event with KurrentDB's fields, in their order. As there, a parsed field is enumerable
 * only after the script has read it, or has put the whole event into a state or an emitted event.
 */
export function kurrentEvent(
  { parseIfValid, withData, warn }: GuestParts,
  { category }: Run,
  header: Header,
  data: string | null,
): GuestEvent {
  const event: GuestEvent = {
    partition: header[9],
    created: `${header[5].slice(0, -1).padEnd(27, '0')}Z`,
    bodyRaw: data === '' ? null : data,
    metadataRaw: header[7] || null,
    streamId: header[0],
    eventId: header[4],
    eventType: header[1],
    linkMetadataRaw: header[8] || null,
    isJson: false,
    category,
    sequenceNumber: header[2],
  };
  // Scripts store whole events, so the fields that KurrentDB lacks are not enumerable.
  Object.defineProperties(event, {
    position: { value: header[3], writable: true },
    tags: { value: header[6], writable: true },
    [Symbol.for('listFields')]: { value: () => [event['body'], event['metadata'], event['linkMetadata']] },
  });
  function onDemand(names: readonly string[], read: () => unknown): void {
    let value: unknown;
    const field = {
      configurable: true,
      get: () => (value === undefined ? list(read()) : value),
      set(given: unknown) {
        if (given !== value) warn('event-field');
        list(given);
      },
    };
    function list(given: unknown): unknown {
      value = given;
      for (const name of names) Reflect.defineProperty(event, name, { enumerable: given !== undefined });
      return given;
    }
    for (const name of names) Object.defineProperty(event, name, field);
  }
  const parsed = withData({ bodyRaw: event.bodyRaw }, header[10], header[11]);
  onDemand(['body', 'data'], () => parsed['body']);
  onDemand(['metadata'], () => parseIfValid(header[7], header[11]) ?? null);
  onDemand(['linkMetadata'], () => parseIfValid(header[8], header[11]) ?? null);
  if (header[10] === 'too large') return withData(event, header[10], header[11]);
  event['isJson'] = parsed['isJson'] === true;
  return event;
}

/** Returns the JSON of the transformed state, or "" if there is no result. */
export function kurrentResult({ stringify }: GuestParts, { calls }: Run, state: unknown): string {
  let result = state;
  for (const [name, [callback]] of calls) {
    if (name !== 'transformBy' && name !== 'filterBy') continue;
    const returned = (callback as Callback)(result);
    if (name === 'transformBy') result = returned;
    else if (returned !== true) return '';
    if (result === null || result === undefined) return '';
  }
  return stringify(result, 'the result');
}

/** Only this guest has the calls of a trial; see `memory-trial.ts`. */
export function kurrentHandling(
  parts: GuestParts & Snapshots,
  eventOf: typeof kurrentEvent,
  resultOf: typeof kurrentResult,
): Guest {
  const { parse, stringify, declare, seal, takeAdditions } = parts;
  let script = (): void => undefined;
  let trial: { readonly run: Run; readonly putBack: (() => void) | null } | null = null;

  /** Runs the top level, and joins the handlers of all its calls. */
  function begin(): Run {
    takeAdditions();
    const declared = declare(script);
    const handlers = Object.create(null) as Record<string, Callback>;
    let sharesState = false;
    let category: string | null = null;
    for (const [name, [first, second]] of declared.calls) {
      if (name === 'when') Object.assign(handlers, first);
      else if (name === 'on_event') handlers[String(first)] = second as Callback;
      else if (name === 'on_any' || name === 'whenAny') handlers['$any'] = first as Callback;
      else if (name === 'options') sharesState ||= (first as { biState?: unknown } | undefined)?.biState === true;
      else if (name.startsWith('fromCategor') && typeof first === 'string' && second === undefined) category = first;
    }
    return {
      ...declared,
      handlers,
      category,
      sharesState: sharesState || typeof handlers['$initShared'] === 'function',
    };
  }

  function partition(run: Run, header: string, data: string | null): string {
    const key = run.partitionBy?.call(undefined, eventOf(parts, run, JSON.parse(header) as Header, data));
    const isKey = typeof key === 'string' || typeof key === 'number' || typeof key === 'bigint';
    return JSON.stringify(isKey ? String(key).slice(0, 100_000) : null);
  }

  function handle(run: Run, ...[headerText, data, ownText, sharedText]: Parameters<Guest['handle']>): string {
    const header = JSON.parse(headerText) as Header;
    const { handlers, sharesState } = run;
    const has = (name: string): boolean => typeof handlers[name] === 'function';
    const restore = (text: string | null, init: string): unknown =>
      text !== null ? parse(text, header[11]) : has(init) ? handlers[init]?.() : {};
    const event = eventOf(parts, run, header, data);

    const hasSnapshots = header[9] === '' && !sharesState && run.partitionBy === undefined;
    const [oldJson = null, snapshot, oldResult] = ownText?.split('\t', hasSnapshots ? 3 : 1) ?? [];
    let state = run.last?.state;
    if (run.last?.key !== `${header[9]}\n${ownText}\n${sharedText ?? ''}`) {
      // A partition whose state has become null begins anew.
      const isNew = ownText === null || (ownText === 'null' && header[9] !== '');
      state = snapshot === undefined ? restore(isNew ? null : oldJson, '$init') : parts.fromSnapshot(snapshot);
      if (sharesState) state = [state, restore(sharedText, '$initShared')];
      if (isNew && has('$created') && header[10] !== 'deletion') handlers['$created']?.(state, event);
    }
    if (header[10] === 'deletion') handlers['$deleted']?.(state, null, header[9], false);
    else {
      const isSpecial = ['$init', '$initShared', '$created', '$deleted'].includes(header[1]);
      const name = has(header[1]) && !isSpecial ? header[1] : '$any';
      // A copy of a large event would parse its data.
      const given: Partial<GuestEvent> = run.isTrial && !header[10].includes('large') ? { ...event } : {};
      const returned = has(name) ? handlers[name]?.(state, event) : event[event['isJson'] ? 'body' : 'bodyRaw'];
      if (returned !== undefined) state = returned;
      if (Object.keys(given).some((field) => event[field] !== given[field])) parts.warn('event-field');
    }

    const [own = null, shared = null] = sharesState && Array.isArray(state) ? (state as unknown[]) : [state];
    const ownJson = stringify(own, 'the state');
    const sharedJson = shared === null ? '' : stringify(shared, 'the shared state');
    // KurrentDB transforms a state only if its JSON has changed, which matters with a snapshot.
    const kept = ownJson === oldJson ? oldResult : undefined;
    const result = run.transforms ? (kept ?? resultOf(parts, run, state)) : own === null ? '' : ownJson;
    const stored = hasSnapshots ? parts.withSnapshot(ownJson, state, run.transforms ? result : null) : ownJson;
    run.last = { key: `${header[9]}\n${stored}\n${sharedJson || (sharedText ?? '')}`, state };
    return `${stored}\n${result}\n${sharedJson}`;
  }

  function inTrial(use: (run: Run) => string): string {
    takeAdditions();
    trial?.putBack?.();
    const run = trial?.run ?? { ...begin(), isTrial: true };
    const text = use(run);
    trial = { run, putBack: takeAdditions() };
    return text;
  }

  return {
    load(topLevel) {
      script = topLevel;
      const { calls, handlers, sharesState } = begin();
      seal(true);
      const names = Object.keys(handlers).filter((name) => typeof handlers[name] === 'function');
      const others = calls.filter(([name]) => !/^(?:when|on_)/.test(name));
      return JSON.stringify({ calls: others, handlers: names, sharesState }, (_, value: unknown) =>
        typeof value === 'function' ? { function: true } : (value ?? null),
      );
    },
    partition: (header, data) => partition(begin(), header, data),
    handle: (...values) => handle(begin(), ...values),
    partitionInTrial: (header, data) => inTrial((run) => partition(run, header, data)),
    handleInTrial: (...values) => inTrial((run) => handle(run, ...values)),
    endTrial() {
      trial = null;
      takeAdditions();
      return '';
    },
  };
}
