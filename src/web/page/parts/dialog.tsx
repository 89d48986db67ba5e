/**
 * Dialogs, and the actions that open one. The browser's own element keeps the focus inside, closes
 * on Escape, and returns the focus.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { refresh } from '../core/refresh.ts';
import { Form } from './form.tsx';
import type { FormProps, Values } from './form.tsx';
import { StoreName } from './store-name.tsx';

/** The name of the event on `document` whose detail is the text of a toast. */
export const TOAST = 'graveyar-toast';

interface DialogProps {
  title: ComponentChildren;
  onClose: () => void;
  /** Whether the dialog opens at the side, over the full height. */
  drawer?: boolean;
  /** Whether the focus stays at the top, because the first field could scroll the text away. */
  isReadFirst?: boolean;
  children: ComponentChildren;
}

/** A modal dialog, open for as long as it is rendered. */
export function Dialog({ title, onClose, drawer = false, isReadFirst = false, children }: DialogProps): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const { current } = dialog;
    current?.showModal();
    const field = isReadFirst ? null : current?.querySelector<HTMLElement>('.field :is(input, textarea, select)');
    (field ?? current)?.focus();
    return () => current?.close();
  }, []);
  const onCancel = (event: Event): void => {
    // The chooser of a file input sends this event too.
    if (event.target === dialog.current) onClose();
  };
  const onMouseDown = ({ target, offsetX }: MouseEvent): void => {
    // A press on the backdrop reaches the drawer itself, to the left of its box.
    if (drawer && target === dialog.current && offsetX < 0) onClose();
  };
  return (
    <dialog
      ref={dialog}
      class={drawer ? 'drawer' : ''}
      aria-labelledby={id}
      tabIndex={-1}
      onCancel={onCancel}
      onMouseDown={onMouseDown}
    >
      <StoreName />
      <div class="title">
        <h2 id={id}>{title}</h2>
        <button type="button" class="quiet" aria-label="Close" onClick={onClose}>
          ✕
        </button>
      </div>
      <div class="stack">{children}</div>
    </dialog>
  );
}

interface ActionProps extends Pick<FormProps, 'children' | 'danger'> {
  label: string;
  title: ComponentChildren;
  /** The text of the button that carries the action out. The default is the label. */
  button?: string;
  /** Resolves with a short confirmation, or with content that the user must see before closing. */
  run: (values: Values, data: FormData) => Promise<string | VNode>;
}

/** A button that asks in a dialog, carries the action out, and has all views load again. */
export function Action({ label, title, button = label, danger, run, children }: ActionProps): VNode {
  const [shown, setShown] = useState<'form' | VNode | null>(null);
  const close = (): void => setShown(null);
  const submit = async (values: Values, data: FormData): Promise<void> => {
    const outcome = await run(values, data).finally(refresh);
    if (typeof outcome === 'string') document.dispatchEvent(new CustomEvent(TOAST, { detail: outcome }));
    setShown(typeof outcome === 'string' ? null : outcome);
  };
  const cancel = (): VNode => (
    <button type="button" onClick={close}>
      Cancel
    </button>
  );
  return (
    <>
      <button class={danger ? 'danger' : ''} onClick={() => setShown('form')}>
        {label}
      </button>
      {shown !== null && (
        <Dialog title={title} onClose={close}>
          {shown === 'form' ? <Form {...{ submit, button, danger, children }} beside={cancel} /> : shown}
        </Dialog>
      )}
    </>
  );
}
