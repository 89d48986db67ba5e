/**
 * The row in which all servers of a keyspace note the last time that they trusted.
 *
 * The stamp of a write is a counter at the start of the value. If the time were the stamp, one
 * wrong clock would block all later writes. Of concurrent writes, any may win.
 */
import type { ClockNote } from '../../ports/replicated-node.ts';
import type { RowLocation, StateTable } from '../state-table.ts';

/** No key of the event state begins with this byte. */
const PLACE: RowLocation = { part: Uint8Array.of(0xf4), row: Uint8Array.of(0) };

/** Returns the note. Its calls reject like those of the table. */
export function clockNoteIn(table: StateTable): ClockNote {
  const load = async (): Promise<{ stamp: number; text: string | null }> => {
    const [value] = await table.get([PLACE]);
    const [, stamp = '0', text = null] = /^(\d+) (.*)$/s.exec(Buffer.from(value ?? []).toString()) ?? [];
    return { stamp: Number(stamp), text };
  };
  return {
    read: async () => (await load()).text,
    write: async (text) => {
      const stamp = (await load()).stamp + 1;
      await table.write([{ ...PLACE, value: Buffer.from(`${stamp} ${text}`) }], stamp);
    },
  };
}
