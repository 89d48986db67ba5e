/**
 * The search box above every view. The key `/` moves the focus into it.
 */
import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { go, here, link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import { firstPage } from './filters.tsx';

/** Shows the box, with the text of the current search. */
export function SearchBox({ view, params }: PageRoute): VNode {
  const input = useRef<HTMLInputElement>(null);
  const text = (view === 'events' && params.get('text')) || '';
  useLayoutEffect(() => {
    if (input.current !== null) input.current.value = text;
  }, [text]);
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      if (event.key !== '/' || (event.target as Element).closest('input, textarea, select, dialog') !== null) return;
      event.preventDefault();
      input.current?.focus();
      input.current?.select();
    };
    document.addEventListener('keydown', onKey);
    return () => document.removeEventListener('keydown', onKey);
  }, []);
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    const typed = { text: input.current?.value.trim() };
    go(view === 'events' ? here({ ...typed, ...firstPage(params) }) : link('events', typed));
  };
  return (
    <form class="search-box" role="search" aria-label="Whole store" onSubmit={onSubmit}>
      <svg viewBox="0 0 16 16" aria-hidden="true">
        <circle cx="7" cy="7" r="4.75" />
        <path d="m10.5 10.5 4 4" />
      </svg>
      <input
        ref={input}
        type="search"
        aria-label="Search"
        placeholder="Search streams, ids, tags or text"
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
      />
      <kbd aria-hidden="true">/</kbd>
    </form>
  );
}
