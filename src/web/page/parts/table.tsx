/**
 * Tables, and the links between their pages. On a phone, each row becomes a small card.
 */
import type { ComponentChildren, VNode } from 'preact';
import { go } from '../core/route.ts';

/** A title, the cell of a row, and the classes of the cells. `false` leaves the column out. */
export type Column<Row> = readonly [string, (row: Row) => ComponentChildren, string?] | false;

interface TableProps<Row> {
  label: string;
  rows: readonly Row[];
  /** Returns a key that is unique among the rows. */
  keyOf: (row: Row, at: number) => string | number;
  columns: readonly Column<Row>[];
  /** A shortcut for the mouse. The row must also have a link that does the same. */
  onRowClick?: (row: Row, click: MouseEvent) => void;
  /** The row that is open. */
  current?: Row | undefined;
}

/** A link that has the focus keeps it when it becomes disabled. */
const DISABLED = { role: 'link', 'aria-disabled': true, tabIndex: -1 } as const;
/** A shorter list is in sight together with the links above it. */
const LONG_ROWS = 10;

/** Shows the rows as a table with these columns. */
export function Table<Row>({ label, rows, keyOf, columns, onRowClick, current }: TableProps<Row>): VNode {
  const shown = columns.filter((column) => column !== false);
  return (
    <div class="card table">
      <table aria-label={label}>
        <thead>
          <tr>
            {shown.map(([title, , classes]) => (
              <th class={classes}>
                <span>{title}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, at) => (
            <tr
              key={keyOf(row, at)}
              class={onRowClick && 'opens'}
              aria-current={row === current || undefined}
              onClick={onRowClick && ((click) => onRowClick(row, click))}
            >
              {shown.map(([title, cell, classes]) => (
                <td class={classes} data-title={title}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** Links to other pages, by their labels. One without an address is disabled. */
export function Pager({ to }: { to: Readonly<Record<string, string | false>> }): VNode | null {
  if (Object.values(to).every((address) => address === false)) return null;
  return (
    <div class="pager">
      {Object.entries(to).map(([label, address]) => (
        <a key={label} class="button" {...(address === false ? DISABLED : { href: address })}>
          {label}
        </a>
      ))}
    </div>
  );
}

/**
 * The links below a list, unless it is short and has them above. The next page is read from its
 * top.
 */
export function PagerBelow({
  rows,
  to,
  isOnly = false,
}: { rows: number; isOnly?: boolean } & Parameters<typeof Pager>[0]): VNode | null {
  const toTop = ({ target }: MouseEvent): void => {
    if (!(target as Element).matches('[href]')) return;
    const list = document.querySelector<HTMLElement>('main .table');
    list?.setAttribute('tabindex', '-1');
    list?.focus({ preventScroll: true });
    scrollTo({ top: 0 });
  };
  return rows < LONG_ROWS && !isOnly ? null : (
    <div class="buttons" onClick={toTop}>
      <Pager to={to} />
    </div>
  );
}

/** Buttons that switch between the forms of a list, by their labels. `chosen` is an index. */
export function Choice({ of, chosen }: { of: Readonly<Record<string, string>>; chosen: number }): VNode {
  return (
    <div class="pager">
      {Object.entries(of).map(([label, address], at) => (
        <button key={label} aria-pressed={at === chosen} onClick={() => at !== chosen && go(address)}>
          {label}
        </button>
      ))}
    </div>
  );
}
