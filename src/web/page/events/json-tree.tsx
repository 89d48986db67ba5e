/**
 * JSON as a tree. It shows pieces of the stored text, unconverted, so numbers keep all their
 * digits. A node is split only when it is opened, and only as far as it is shown.
 */
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { rawChildren } from '../../../lib/text/raw-members.ts';
import { Text } from '../parts/text.tsx';

const CHILDREN_STEP = 100;
const CHARACTERS_STEP = 4_096;
/** Nodes up to this length and depth begin open, if their parent is that short too. */
const OPEN_CHARACTERS_MAX = 4_096;
const OPEN_DEPTH_MAX = 4;

interface NodeProps {
  /** The text must be valid JSON. */
  text: string;
  /** The member's name as JSON text. It is null in arrays and at the root. */
  name?: string | null;
  depth?: number;
  open?: boolean;
  /** Whether a comma follows, so that selected text is JSON. */
  comma?: boolean;
}

/** A value with all that it contains. */
export function JsonTree({ text: untrimmed, name = null, depth = 0, open = true, comma = false }: NodeProps): VNode {
  const text = untrimmed.trim();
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
    return (
      <div class="leaf">
        {label}
        <span class={text.startsWith('"') ? 'string' : 'literal'}>
          <Text of={cut(text, steps * CHARACTERS_STEP)} />
        </span>
        {comma && ','}
        {text.length > steps * CHARACTERS_STEP && more}
      </div>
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
          <JsonTree text={value} name={key} depth={depth + 1} open={opensChildren} comma={at < children.length - 1} />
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

function cut(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length).toWellFormed()}…` : text;
}
