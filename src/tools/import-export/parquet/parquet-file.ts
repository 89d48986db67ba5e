/**
 * Writes and reads one Parquet file of an export. Only one row group is in memory at a time.
 */
import type { FileHandle } from 'node:fs/promises';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { asyncBufferFromFile, parquetMetadataAsync, parquetReadObjects } from 'hyparquet';
import { ByteWriter, ParquetWriter } from 'hyparquet-writer';
import type { RecordedEvent } from '../../../domain/event.ts';
import { EXIT } from '../../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import { KiB, MiB } from '../../../lib/sizes.ts';
import { asBuffer } from '../../../storage/record/utf8.ts';
import { columnsOf, SCHEMA } from './columns.ts';
import type { ParquetRow } from './columns.ts';

/** Events in the order of their positions. */
export type ExportBatches = AsyncIterable<readonly RecordedEvent[]>;

const ROW_GROUP_BYTES = 4 * MiB;
/** This is about the size of the id, the numbers and the content type of a row. */
const FIXED_BYTES = 100;
const VERSION_KEY = 'graveyar.version';
/** The checksum keeps a rewrite from copying damaged values. */
const ZSTD = { params: { [constants.ZSTD_c_compressionLevel]: 1, [constants.ZSTD_c_checksumFlag]: 1 } };

/** Estimates the uncompressed size of an event's row. */
export function sizeOf({ streamId, type, tags, data, metadata }: RecordedEvent): number {
  const size = FIXED_BYTES + streamId.length + type.length + data.length + metadata.length;
  return tags.reduce((sum, tag) => sum + tag.length, size);
}

/** Writes a whole file with `version` in its footer. Resolves with the size of all its rows. */
export async function writeParquet(file: FileHandle, version: string, batches: ExportBatches): Promise<number> {
  const writer = new ByteWriter();
  const parquet = new ParquetWriter({
    writer,
    // The writer would serialize JSON values anew, and round numbers. Only the footer says JSON.
    schema: SCHEMA.map((column) => (column.converted_type === 'JSON' ? { ...column, converted_type: 'UTF8' } : column)),
    codec: 'ZSTD',
    compressors: { ZSTD: (bytes) => zstdCompressSync(bytes, ZSTD) },
    statistics: false,
    kvMetadata: [{ key: VERSION_KEY, value: version }],
  });
  const group: RecordedEvent[] = [];
  let size = 0;
  let writtenSize = 0;
  const writeGroup = async (): Promise<void> => {
    await parquet.write({ rowGroupSize: group.length, columnData: columnsOf(group.splice(0)) });
    await file.appendFile(writer.getBytes());
    writer.index = 0;
    writtenSize = size;
  };
  for await (const events of batches) {
    for (const event of events) {
      group.push(event);
      size += sizeOf(event);
      if (size - writtenSize >= ROW_GROUP_BYTES) await writeGroup();
    }
  }
  if (group.length > 0) await writeGroup();
  parquet.schema = SCHEMA;
  await parquet.finish();
  await file.appendFile(writer.getBytes());
  return size;
}

/** Returns the version in the footer, or null if the file is missing or has no such footer. */
export async function versionOf(path: string): Promise<string | null> {
  try {
    const footer = await parquetMetadataAsync(await asyncBufferFromFile(path), { initialFetchSize: 64 * KiB });
    return footer.key_value_metadata?.find(({ key }) => key === VERSION_KEY)?.value ?? null;
  } catch (error) {
    const { syscall, code } = error as NodeJS.ErrnoException;
    if (syscall !== undefined && code !== 'ENOENT') throw error;
    return null;
  }
}

/** Yields each row group, with some columns or with all. Rejects with a CommandFailure. */
export async function* readRows<K extends keyof ParquetRow>(
  path: string,
  columns?: K[],
): AsyncGenerator<Pick<ParquetRow, K>[]> {
  try {
    const file = await asyncBufferFromFile(path);
    const options = {
      file,
      metadata: await parquetMetadataAsync(file),
      compressors: { ZSTD: (bytes: Uint8Array) => zstdDecompressSync(bytes) },
      parsers: {
        timestampFromMicroseconds: (micros: bigint) => micros,
        jsonFromBytes: (bytes?: Uint8Array) => bytes && asBuffer(bytes).toString(),
      },
      utf8: false,
      ...(columns && { columns }),
    };
    let rowStart = 0;
    for (const group of options.metadata.row_groups) {
      const rowEnd = rowStart + Number(group.num_rows);
      yield (await parquetReadObjects({ ...options, rowStart, rowEnd })) as ParquetRow[];
      rowStart = rowEnd;
    }
  } catch (cause) {
    const advice = 'delete the file, and the next export writes it again';
    throw new CommandFailure(`cannot read ${path}: ${(cause as Error).message}; ${advice}`, EXIT.corrupt, { cause });
  }
}
