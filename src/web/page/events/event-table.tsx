/**
 * A table of events whose rows open the drawer, and the drawer's navigation between rows. A view
 * has at most one such table.
 */
import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { currentRoute, go } from '../core/route.ts';
import type { StoredEvent } from '../core/shapes.ts';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { eventLink } from './event-cells.tsx';

/** The name of the event on `document` which says that the table has other rows. */
const LISTED = 'graveyar-listed';
const STEPS = new Map([
  ['j', 1],
  ['ArrowRight', 1],
  ['k', -1],
  ['ArrowLeft', -1],
]);

let listed: readonly StoredEvent[] = [];

interface EventTableProps<Row> {
  label: string;
  rows: readonly Row[];
  columns: readonly Column<Row>[];
}

/** Shows the events. A click beside a row's links opens its event, unless it selects text. */
export function EventTable<Row extends StoredEvent>(props: EventTableProps<Row>): VNode {
  useLayoutEffect(() => {
    publish(props.rows);
    return () => publish([]);
  }, [props.rows]);
  const open = (event: Row, { target }: MouseEvent): void => {
    if ((target as Element).closest('a') === null && getSelection()?.type !== 'Range') go(eventLink(event));
  };
  const values = props.columns.filter((column) => column !== false && column[2] === 'value');
  return (
    <div style={{ '--values': String(values.length) }}>
      <Table {...props} keyOf={({ position }) => position} onRowClick={open} current={props.rows.find(isOpen)} />
    </div>
  );
}

/** Buttons and keys that open the previous and the next row, if the open event is in the table. */
export function Steps(): VNode | null {
  const [rows, setRows] = useState(listed);
  useLayoutEffect(() => {
    const left = new AbortController();
    document.addEventListener(LISTED, () => setRows(listed), { signal: left.signal });
    document.addEventListener('keydown', onKey, { signal: left.signal });
    setRows(listed);
    return () => left.abort();
  }, []);
  const at = rows.findIndex(isOpen);
  if (at < 0) return null;
  // A button that became `disabled` would lose the focus.
  return (
    <>
      <div class="pager">
        <button aria-disabled={at === 0} title="Key: ← or k" onClick={() => step(-1)}>
          Previous
        </button>
        <button aria-disabled={at === rows.length - 1} title="Key: → or j" onClick={() => step(1)}>
          Next
        </button>
      </div>
      <span class="note" role="status">
        {at + 1} of {rows.length}
      </span>
    </>
  );
}

function publish(rows: readonly StoredEvent[]): void {
  listed = rows;
  document.dispatchEvent(new Event(LISTED));
}

function isOpen({ streamId, revision }: StoredEvent): boolean {
  const { params } = currentRoute();
  return params.get('stream') === streamId && params.get('revision') === String(revision);
}

function step(by: number): void {
  const at = listed.findIndex(isOpen);
  const event = listed[at + by];
  if (at < 0 || event === undefined) return;
  go(eventLink(event), 'replace');
  document.querySelectorAll('tr.opens')[at + by]?.scrollIntoView({ block: 'nearest' });
}

function onKey({ key, target, altKey, ctrlKey, metaKey, shiftKey }: KeyboardEvent): void {
  const by = STEPS.get(key);
  if (by === undefined || altKey || ctrlKey || metaKey || shiftKey) return;
  // Shortcuts are off while the user types in a dialog above the drawer, or scrolls through bytes
  // with the arrow keys.
  if (document.querySelector('dialog:not(.drawer)') === null && !(target as Element).matches('.hex')) step(by);
}
