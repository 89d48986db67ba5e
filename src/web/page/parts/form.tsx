/**
 * Forms that change something: they show the server's error, and keep what the user typed.
 *
 * Invariant: until the user edits a form, it sends the same id, so the store sees a repetition.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { HttpApiError, randomId } from '../core/api.ts';
import { inWordsOf } from './form-errors.ts';
import { Notice } from './states.tsx';
import { Text } from './text.tsx';

/** The text of a form's field; empty if it has none. */
export type Values = (name: string) => string;

/** Sends a form. `id` is the UUID of the request. */
export type Submit<Outcome> = (values: Values, id: string, data: FormData) => Promise<Outcome>;

export interface FormProps {
  /** A function sees the fields as the user types. */
  children?: ComponentChildren | ((values: Values) => ComponentChildren);
  submit: Submit<void>;
  button: string;
  danger?: boolean | undefined;
  /** Further buttons. */
  beside?: (values: Values) => ComponentChildren;
}

/** Reads the fields of a form. */
export function valuesOf(data: FormData): Values {
  return (name) => {
    const value = data.get(name);
    return typeof value === 'string' ? value : '';
  };
}

/** A form with its button. */
export function Form({ children, submit, button, danger = false, beside }: FormProps): VNode {
  const form = useRef<HTMLFormElement>(null);
  const [data, setData] = useState(new FormData());
  const [state, setState] = useState<'busy' | Error | null>(null);
  const [id, setId] = useState(randomId);
  const read = (): FormData => new FormData(form.current ?? undefined);
  useLayoutEffect(() => setData(read()), [state]);
  const run = async (): Promise<void> => {
    setState('busy');
    const current = read();
    try {
      await submit(valuesOf(current), id, current);
      setState(null);
    } catch (error) {
      setState(error as Error);
    }
  };
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    if (state !== 'busy') void run();
  };
  const onInput = (): void => {
    setData(read());
    setId(randomId());
  };
  // The second half of a double click may hit a form that has only just appeared.
  const onClick = (click: MouseEvent): void => (click.detail > 1 ? click.preventDefault() : undefined);
  return (
    <form class="stack" ref={form} onSubmit={onSubmit} onInput={onInput}>
      {typeof children === 'function' ? (children as (values: Values) => ComponentChildren)(valuesOf(data)) : children}
      {state instanceof Error && (
        <Notice tone="bad" title={<Text of={inWordsOf(form.current, state)} />}>
          {state instanceof HttpApiError &&
            [0, 503, 504].includes(state.status) &&
            'It may or may not have taken effect. Try again.'}
        </Notice>
      )}
      <div class="buttons">
        {beside?.(valuesOf(data))}
        <button class={danger ? 'danger solid' : 'solid'} aria-busy={state === 'busy'} onClick={onClick}>
          {button}
        </button>
      </div>
    </form>
  );
}

interface FieldProps {
  label: string;
  name: string;
  /** Replaces what the user has typed whenever it changes. */
  value?: string | number | undefined;
  hint?: string | undefined;
  placeholder?: string;
  required?: boolean;
  type?: 'password' | 'datetime-local';
  autocomplete?: string;
  /** Setting this makes the field a text area. */
  rows?: number;
}

/** An input with its label. */
export function Field({ label, value = '', hint, rows, type, ...rest }: FieldProps): VNode {
  const id = useId();
  useLayoutEffect(() => {
    const input = document.getElementById(id) as HTMLInputElement;
    if (input.value !== String(value)) input.value = String(value);
  }, [value]);
  const shared = { id, autocomplete: 'off', autocapitalize: 'off', spellcheck: false, ...rest } as const;
  const described = hint === undefined ? {} : { 'aria-describedby': `${id}-hint` };
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {rows === undefined ? (
        <input {...shared} {...described} {...(type === undefined ? {} : { type })} />
      ) : (
        <textarea {...shared} {...described} rows={rows} />
      )}
      {hint !== undefined && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

interface SelectProps extends Pick<FieldProps, 'label' | 'name' | 'value'> {
  /** The labels by their values. The first is the default. */
  options: Readonly<Record<string, string>>;
}

/** A list to choose from, with its label. */
export function Select({ label, name, value, options }: SelectProps): VNode {
  const id = useId();
  useLayoutEffect(() => {
    if (value !== undefined) (document.getElementById(id) as HTMLSelectElement).value = String(value);
  }, [value]);
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <select id={id} name={name}>
        {Object.entries(options).map(([option, text]) => (
          <option value={option}>{text}</option>
        ))}
      </select>
    </div>
  );
}

/** A checkbox with its label. Its value in the form is empty unless it is checked. */
export function Check(props: { name: string; value?: string; checked?: boolean; children: ComponentChildren }): VNode {
  return (
    <label class="check">
      <input type="checkbox" name={props.name} value={props.value ?? 'yes'} defaultChecked={props.checked} />
      <span>{props.children}</span>
    </label>
  );
}
