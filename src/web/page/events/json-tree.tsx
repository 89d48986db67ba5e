/**
 * JSON as a tree. It shows pieces of the stored text, unconverted, so numbers keep all their
 * digits. A node is split only when it is opened, and only as far as it is shown.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { rawChildren } from '../../../lib/text/raw-members.ts';
import { Text } from '../parts/text.tsx';

const CHILDREN_STEP = 100;
const CHARACTERS_STEP = 4_096;
/** Nodes up to this length and depth begin open, if their parent is that short too. */
const OPEN_CHARACTERS_MAX = 4_096;
const OPEN_DEPTH_MAX = 4;

/** Returns what a click on a scalar opens, given its key in a search and its JSON text. */
export type ValueMenu = (key: string, json: string) => VNode;

interface NodeProps {
  /** The text must be valid JSON. */
  text: string;
  /** The member's name as JSON text. It is null in arrays and at the root. */
  name?: string | null;
  depth?: number;
  open?: boolean;
  /** Whether a comma follows, so that selected text is JSON. */
  comma?: boolean;
  menu?: ValueMenu | undefined;
  /** The names of the members that contain the value. */
  above?: readonly string[];
}

/** A value with all that it contains. */
export function JsonTree(props: NodeProps): VNode {
  const { name = null, depth = 0, open = true, comma = false, above = [] } = props;
  const text = props.text.trim();
  const path = name === null ? above : [...above, JSON.parse(name) as string];
  // A search enters an array only if that is a member of an object.
  const menu = name === null && text.startsWith('[') ? undefined : props.menu;
  const [isOpen, setOpen] = useState(open);
  const [steps, setSteps] = useState(1);
  const isBranch = /^[{[]\s*[^\s}\]]/.test(text);
  const limit = steps * CHILDREN_STEP;
  const children = useMemo(() => (isBranch && isOpen ? rawChildren(text, limit + 1) : []), [text, isOpen, limit]);
  const label = name !== null && [
    <span class="key">
      <Text of={cut(name, CHARACTERS_STEP)} />
    </span>,
    ': ',
  ];
  const more = <button onClick={() => setSteps(steps + 1)}>Show more</button>;
  if (!isBranch) {
    const key = path.join('.');
    const opens = menu !== undefined && key !== '' && !/^[{[]/.test(text) ? () => menu(key, text) : null;
    return (
      <Leaf label={label} text={cut(text, steps * CHARACTERS_STEP)} opens={opens}>
        {comma && ','}
        {text.length > steps * CHARACTERS_STEP && more}
      </Leaf>
    );
  }
  const opensChildren = text.length <= OPEN_CHARACTERS_MAX && depth < OPEN_DEPTH_MAX;
  return (
    <details open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        {label}
        {isOpen ? (
          text[0]
        ) : (
          <span class="note">
            <Text of={cut(text, 48).replace(/\s+/g, ' ')} />
          </span>
        )}
      </summary>
      <div class="children">
        {children.slice(0, limit).map(([key, value], at) => (
          <JsonTree
            text={value}
            name={key}
            depth={depth + 1}
            open={opensChildren}
            comma={at < children.length - 1}
            menu={menu}
            above={path}
          />
        ))}
        {children.length > limit && more}
      </div>
      <div class="leaf">
        {text.at(-1)}
        {comma && ','}
      </div>
    </details>
  );
}

interface LeafProps {
  label: ComponentChildren;
  text: string;
  opens: (() => VNode) | null;
  children: ComponentChildren;
}

/** The value only acts as a button, because a real one would not wrap and be selected like text. */
function Leaf({ label, text, opens, children }: LeafProps): VNode {
  const [isOpen, setOpen] = useState(false);
  const onClick = (): void => {
    if (getSelection()?.type !== 'Range') setOpen(!isOpen);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    setOpen(!isOpen);
  };
  const asButton = opens && ({ role: 'button', tabIndex: 0, 'aria-expanded': isOpen, onClick, onKeyDown } as const);
  return (
    <div class="leaf">
      {label}
      <span class={text.startsWith('"') ? 'string' : 'literal'} {...asButton}>
        <Text of={text} />
      </span>
      {children}
      {isOpen && opens?.()}
    </div>
  );
}

function cut(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length).toWellFormed()}…` : text;
}
