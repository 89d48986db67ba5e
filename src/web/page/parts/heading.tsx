/**
 * The heading of a view. It names the tab, and takes the focus, so that keyboards and screen
 * readers continue in the new view.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { printable } from '../../../lib/text/printable.ts';
import { storeName } from '../core/api.ts';
import { Text } from './text.tsx';

interface HeadingProps {
  title: string;
  /** A line above the title: the way back, or what the view is about. */
  above?: ComponentChildren;
  /** The actions of the view. */
  children?: ComponentChildren;
}

/** Shows the title of a view with its actions. */
export function Heading({ title, above, children }: HeadingProps): VNode {
  const heading = useRef<HTMLHeadingElement>(null);
  useLayoutEffect(() => {
    document.title = printable(`${title} · ${storeName} · graveyar_db`);
  });
  useLayoutEffect(() => {
    if (document.querySelector('dialog[open]') === null) heading.current?.focus();
  }, [title]);
  return (
    <div class="heading">
      <div>
        {above && <p class="note">{above}</p>}
        <h1 ref={heading} tabIndex={-1}>
          <Text of={title} />
        </h1>
      </div>
      <div class="buttons">{children}</div>
    </div>
  );
}
