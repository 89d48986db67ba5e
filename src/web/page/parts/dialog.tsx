/**
 * Dialogs, and the actions that open one. The browser's own element keeps the focus inside, closes
 * on Escape, and returns the focus.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { HttpApiError } from '../core/api.ts';
import { refresh } from '../core/refresh.ts';
import { Form } from './form.tsx';
import type { FormProps, Submit } from './form.tsx';
import { StoreName } from './store-name.tsx';

/** The name of the event on `document` whose detail is the text of a toast. */
export const TOAST = 'graveyar-toast';

/** The error of an action whose dialog shows an earlier state. */
export const OUTDATED =
  'Somebody has created, changed or removed this meanwhile, so nothing was done. Close this dialog to see the current state.';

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
  run: Submit<string | VNode>;
}

/**
 * A button that asks in a dialog, carries the action out, and has all views load again. The dialog
 * keeps the props that it was opened with, so it acts on what it shows, whatever a poll brings.
 */
export function Action(props: ActionProps): VNode {
  const [opened, setOpened] = useState<ActionProps | null>(null);
  return (
    <>
      <button class={props.danger ? 'danger' : ''} onClick={() => setOpened(props)}>
        {props.label}
      </button>
      {opened !== null && <ActionDialog {...opened} onClose={() => setOpened(null)} />}
    </>
  );
}

function ActionDialog(props: ActionProps & Pick<DialogProps, 'onClose'>): VNode {
  const { label, title, button = label, danger, run, children, onClose } = props;
  const [shown, setShown] = useState<VNode | null>(null);
  const hasFailed = useRef(false);
  const close = (): void => {
    onClose();
    // An earlier load could remove the row, and with it the dialog and its error.
    if (hasFailed.current) refresh();
  };
  const submit: Submit<void> = async (...sent) => {
    const outcome = await run(...sent).catch((error: unknown) => {
      hasFailed.current = true;
      throw error instanceof HttpApiError && error.code === 'WRONG_EXPECTED_VERSION' ? new Error(OUTDATED) : error;
    });
    refresh();
    if (typeof outcome !== 'string') {
      setShown(outcome);
      return;
    }
    document.dispatchEvent(new CustomEvent(TOAST, { detail: outcome }));
    onClose();
  };
  const cancel = (): VNode => (
    <button type="button" onClick={close}>
      Cancel
    </button>
  );
  return (
    <Dialog title={title} onClose={close}>
      {shown ?? <Form {...{ submit, button, danger, children }} beside={cancel} />}
    </Dialog>
  );
}
