/**
 * The inputs for the conditions of a search, as the command's `--where` takes them.
 */
import type { VNode } from 'preact';
import { useId, useLayoutEffect, useState } from 'preact/hooks';
import { printable } from '../../../lib/text/printable.ts';
import { testOf } from './fields.ts';

interface ConditionsProps {
  label: string;
  /** The name of all inputs in the form. */
  name: string;
  placeholder: string;
  /** Replaces what the user has typed whenever it changes. */
  of: readonly string[];
}

/** An input for each condition, and an empty one. Removing a condition submits the form. */
export function Conditions({ label, name, placeholder, of }: ConditionsProps): VNode {
  const id = useId();
  const [texts, setTexts] = useState(of);
  useLayoutEffect(() => setTexts(of), [JSON.stringify(of)]);
  const rows = texts.at(-1) === '' ? texts : [...texts, ''];
  const remove = (at: number): void => {
    const input = document.getElementById(`${id}-${at}`) as HTMLInputElement;
    input.value = '';
    input.focus();
    input.form?.requestSubmit();
    setTexts(rows.toSpliced(at, 1));
  };
  return (
    <div class="field">
      <label for={`${id}-0`}>{label}</label>
      {rows.map((text, at) => (
        <div class="condition">
          <input
            id={`${id}-${at}`}
            name={name}
            value={text}
            placeholder={at === 0 ? placeholder : 'and…'}
            aria-label={at === 0 ? undefined : `${label}, condition ${at + 1}`}
            aria-invalid={of.includes(text) && testOf(text) === null}
            autocomplete="off"
            autocapitalize="off"
            spellcheck={false}
            onInput={({ currentTarget }) => setTexts(rows.with(at, currentTarget.value))}
          />
          {of.includes(text) && (
            <button type="button" class="quiet" aria-label={`Remove ${printable(text)}`} onClick={() => remove(at)}>
              ✕
            </button>
          )}
        </div>
      ))}
    </div>
  );
}
