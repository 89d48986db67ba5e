/**
 * CodeMirror, set up for scripts. This file is bundled alone as `editor.js`, so the rest of the
 * page imports only its types.
 *
 * Invariants: the editor is in a shadow root, because it would otherwise add a style element, which
 * the content security policy forbids. Tab is not bound, so it always leaves the editor.
 */
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { typescriptLanguage } from '@codemirror/lang-javascript';
import { bracketMatching, HighlightStyle, indentOnInput, syntaxHighlighting } from '@codemirror/language';
import { StateEffect, StateField } from '@codemirror/state';
import { Decoration, EditorView, highlightSpecialChars, keymap, lineNumbers } from '@codemirror/view';
import { tags } from '@lezer/highlight';

export interface CodeEditor {
  /** Marks a line, counted from 1, until the text changes. Undefined removes the mark. */
  mark(line: number | undefined): void;
  destroy(): void;
}

const COLOURS = HighlightStyle.define([
  { tag: tags.keyword, color: 'light-dark(#2b57a8, #8db8ff)' },
  { tag: [tags.string, tags.regexp], color: 'var(--good)' },
  { tag: [tags.number, tags.bool, tags.null], color: 'var(--warning)' },
  { tag: tags.comment, color: 'var(--muted)', fontStyle: 'italic' },
]);
const THEME = EditorView.theme({
  '&': { 'max-height': '60dvh' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { font: 'var(--mono)' },
  '.cm-content, .cm-gutter': { minHeight: '12rem' },
  '.cm-content': { padding: '0.5rem 0', caretColor: 'var(--text)' },
  '.cm-gutters': { background: 'var(--page)', color: 'var(--muted)', borderColor: 'var(--line)' },
  '.cm-lineNumbers .cm-gutterElement': { padding: '0 0.5rem 0 0.75rem' },
  '.cm-specialChar': { color: 'var(--bad)' },
  '.faulty': { background: 'color-mix(in srgb, var(--bad) 12%, var(--card))', boxShadow: 'inset 3px 0 var(--bad)' },
});

const setMarks = StateEffect.define<typeof Decoration.none>();
const marks = StateField.define({
  create: () => Decoration.none,
  update: (last, { docChanged, effects }) =>
    docChanged ? Decoration.none : (effects.find((effect) => effect.is(setMarks))?.value ?? last),
  provide: (field) => EditorView.decorations.from(field),
});

/** Shows an editor in `host`, which must have no shadow root yet. */
export function openEditor(host: HTMLElement, text: string, onChange: (text: string) => void): CodeEditor {
  // The page's shortcuts cannot see into the shadow root, and would take keys such as "/".
  host.addEventListener('keydown', (event) => event.stopPropagation());
  const view = new EditorView({
    parent: host.attachShadow({ mode: 'open' }),
    doc: text,
    extensions: [
      typescriptLanguage,
      syntaxHighlighting(COLOURS),
      THEME,
      marks,
      lineNumbers(),
      history(),
      indentOnInput(),
      bracketMatching(),
      highlightSpecialChars({ addSpecialChars: /\p{Bidi_Control}/u }),
      keymap.of([...defaultKeymap, ...historyKeymap]),
      EditorView.lineWrapping,
      // On a phone, the name of the store covers the top of the window.
      EditorView.scrollMargins.of(() => ({ top: 64 })),
      EditorView.contentAttributes.of({ 'aria-label': 'Script', tabindex: '0' }),
      EditorView.updateListener.of(({ docChanged, state }) => {
        if (docChanged) onChange(state.doc.toString());
      }),
    ],
  });
  const mark = (line: number | undefined): void => {
    if (line === undefined) {
      view.dispatch({ effects: setMarks.of(Decoration.none) });
      return;
    }
    // A script that ends too early may have its error after the last line.
    const { from } = view.state.doc.line(Math.min(line, view.state.doc.lines));
    view.dispatch({
      effects: setMarks.of(Decoration.set(Decoration.line({ class: 'faulty' }).range(from))),
      selection: { anchor: from },
      scrollIntoView: true,
    });
  };
  return { mark, destroy: () => view.destroy() };
}
