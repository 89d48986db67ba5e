/**
 * The field for event types, which suggests those that the user may read. Listing them may scan the
 * store, so it runs only while the suggestions are open.
 */
import type { VNode } from 'preact';
import { useId, useLayoutEffect, useState } from 'preact/hooks';
import { get } from '../core/api.ts';
import { grouped, listText, parseList } from '../core/format.ts';
import type { EventPage } from '../core/shapes.ts';
import { useFeed } from '../core/use-load.ts';
import { Marked } from '../events/event-cells.tsx';
import { contains } from '../events/event-text.ts';
import { onlyIn, searchMillisAfter } from '../events/read-events.ts';
import { Text } from '../parts/text.tsx';

const TYPES_MAX = 1000;
const SUGGESTIONS_MAX = 50;

interface TypeList {
  readonly types: readonly string[];
  /** Why the list is incomplete, or nothing. */
  readonly note: string;
}

/** The input `type` of a form. A suggestion replaces the last type in its list. */
export function TypeField({ value, includeSystem }: { value: string; includeSystem: boolean }): VNode {
  const id = useId();
  const [text, setText] = useState(value);
  const [isOpen, setOpen] = useState(false);
  const [active, setActive] = useState<string>();
  const loaded = useFeed<TypeList>(
    (signal, show) => (isOpen ? listTypes(includeSystem, signal, show) : Promise.resolve()),
    [isOpen, includeSystem],
  );
  const { types = [], note = loaded.error?.message ?? 'Loading…' } = loaded.value ?? {};
  const earlier = parseList(text);
  const typed = text.trimEnd().endsWith(',') ? '' : (earlier.pop() ?? '');
  const matches = types.filter((type) => (typed === '' || contains(type, typed)) && !earlier.includes(type));
  const offered = isOpen ? matches.slice(0, SUGGESTIONS_MAX) : [];
  const at = offered.indexOf(active ?? '');
  useLayoutEffect(() => setText(value), [value]);
  const change = (next: string, opens: boolean): void => {
    setText(next);
    setOpen(opens);
    setActive(undefined);
  };
  const choose = (type: string): void => change(listText([...earlier, type]), false);
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === 'ArrowDown' || event.key === 'ArrowUp') {
      event.preventDefault();
      setOpen(true);
      setActive(offered.at(event.key === 'ArrowDown' ? at + 1 : Math.max(at, 0) - 1));
    } else if (event.key === 'Enter' && offered[at] !== undefined) {
      event.preventDefault();
      choose(offered[at]);
    } else if (event.key === 'Enter' || event.key === 'Escape') change(text, false);
  };
  return (
    <div class="field suggesting">
      <label for={id}>Any of these types</label>
      <input
        id={id}
        name="type"
        value={text}
        role="combobox"
        aria-autocomplete="list"
        aria-expanded={offered.length > 0}
        aria-controls={`${id}-list`}
        aria-activedescendant={at < 0 ? undefined : `${id}-${at}`}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        onInput={({ currentTarget }) => change(currentTarget.value, true)}
        onClick={() => setOpen(true)}
        onBlur={() => change(text, false)}
        onKeyDown={onKeyDown}
      />
      <div class="card suggestions" hidden={!isOpen} onMouseDown={(event) => event.preventDefault()}>
        {offered.length > 0 && <Options {...{ id, offered, at, typed, choose }} />}
        {isOpen && (
          <p class="note">
            {offered.length} of {grouped(types.length)} shown. <Text of={note} />
          </p>
        )}
      </div>
    </div>
  );
}

interface OptionsProps {
  id: string;
  offered: readonly string[];
  /** The index of the option that Enter chooses, or -1. */
  at: number;
  typed: string;
  choose: (type: string) => void;
}

function Options({ id, offered, at, typed, choose }: OptionsProps): VNode {
  useLayoutEffect(() => {
    document.getElementById(`${id}-${at}`)?.scrollIntoView({ block: 'nearest' });
  }, [at]);
  return (
    <div id={`${id}-list`} role="listbox" aria-label="Event types" tabIndex={-1}>
      {offered.map((type, index) => (
        <div key={type} id={`${id}-${index}`} role="option" aria-selected={index === at} onClick={() => choose(type)}>
          <Marked text={type} sought={typed} />
        </div>
      ))}
    </div>
  );
}

async function listTypes(includeSystem: boolean, signal: AbortSignal, show: (list: TypeList) => void): Promise<void> {
  const types = new Set<string>();
  let pages = 0;
  const query = { includeSystem, searchMillis: searchMillisAfter(0), payloadBytesMax: 0 };
  let page: EventPage = { events: [] };
  do {
    page = await get<EventPage>('event-types', { ...query, fromPosition: page.next, ...onlyIn(page.store) }, signal);
    // Each request finds the frequent types again, so it needs time to get beyond them.
    query.searchMillis = searchMillisAfter(++pages);
    for (const { type } of page.events) if (types.size < TYPES_MAX) types.add(type);
    const progress = page.next === undefined ? '' : 'Searching older events…';
    const note = types.size < TYPES_MAX ? progress : 'The command “graveyar types” lists all.';
    show({ types: [...types].sort(), note });
  } while (page.next !== undefined && types.size < TYPES_MAX);
}
