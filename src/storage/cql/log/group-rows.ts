/**
 * Turns groups into rows of the log, and back. A row has one page. Large pages, and those that
 * would make one write too large, are stored in chunks of their own, which are written before.
 */
import { defined } from '../../../lib/assert.ts';
import { KiB } from '../../../lib/sizes.ts';
import { corruption } from '../../record/corruption.ts';
import { groupOfPages } from '../../record/group.ts';
import type { EncodedGroup, ItemGroup } from '../../record/group.ts';
import { INLINE_PAGE_BYTES, pagesOf } from '../../record/page.ts';
import type { RowGroup } from './fenced-log.ts';
import type { ChunkLocation, LogChunk, LogRow, LogTable } from './log-table.ts';

/** Part of the format. The databases take 16 MiB in one request, and smaller ones sooner. */
export const CHUNK_BYTES = 256 * KiB;
/** Pages in the rows of one write, in bytes. Beyond, consensus takes longer than more writes. */
export const INLINE_BYTES_MAX = 512 * KiB;

/** The rows and chunks of a group. `id`: a new random UUID. The bytes are views into the group. */
export function rowsOf(group: ItemGroup, id: string): RowGroup {
  const rows: LogRow[] = [];
  const chunks: LogChunk[] = [];
  let inline = 0;
  for (const { position, bytes } of pagesOf(group)) {
    const size = bytes.length;
    const isInline = size <= INLINE_PAGE_BYTES && inline + size <= INLINE_BYTES_MAX;
    rows.push({ position, group: id, size, data: isInline ? bytes : null });
    if (isInline) inline += size;
    else chunks.push(...chunksOf(position, id, bytes));
  }
  const last = defined(group.appends.at(-1), 'a group has at least one append');
  const first = defined(group.appends[0], 'a group has at least one append');
  return { id, count: last.firstPosition + last.count - first.firstPosition, rows, chunks };
}

/** A page that is stored in chunks. */
export type ChunkedPage = Omit<LogRow, 'data'>;

/** Returns the places of a page's chunks. */
export function chunkLocations({ position, group, size }: ChunkedPage): ChunkLocation[] {
  return Array.from({ length: Math.ceil(size / CHUNK_BYTES) }, (_, number) => ({ position, group, number }));
}

/** Returns the chunks of a page, as views. */
export function chunksOf(position: number, group: string, bytes: Uint8Array): LogChunk[] {
  return chunkLocations({ position, group, size: bytes.length }).map((place) => {
    return { ...place, data: bytes.subarray(place.number * CHUNK_BYTES, (place.number + 1) * CHUNK_BYTES) };
  });
}

/** The bytes of a row's page. Throws STORAGE_CORRUPT if chunks are missing. */
export async function pageBytes(
  table: Pick<LogTable, 'chunks'>,
  { position, group, size, data }: LogRow,
): Promise<Uint8Array> {
  if (data !== null) return data;
  const chunks = await table.chunks(position, group, Math.ceil(size / CHUNK_BYTES));
  const found = chunks.filter((chunk) => chunk !== null);
  const bytes = Buffer.concat(found);
  if (found.length < chunks.length || bytes.length !== size) {
    throw corruption(`page at position ${position}`, `${bytes.length} of its ${size} bytes are left`);
  }
  return bytes;
}

/** The groups of consecutive rows, which must begin and end with whole groups. */
export async function* groupsOf(
  table: Pick<LogTable, 'chunks'>,
  rows: readonly LogRow[],
): AsyncGenerator<EncodedGroup> {
  for (let at = 0; at < rows.length;) {
    const id = rows[at]?.group;
    let end = at;
    while (end < rows.length && rows[end]?.group === id) end += 1;
    const pages = await Promise.all(rows.slice(at, end).map((row) => pageBytes(table, row)));
    yield groupOfPages(pages);
    at = end;
  }
}
