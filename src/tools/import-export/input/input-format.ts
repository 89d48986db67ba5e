/**
 * Recognises the form of an import's input by its first bytes, never by its name, so that files and
 * standard input are read alike. Memory does not depend on the size of the input.
 */
import { pipeline, Readable } from 'node:stream';
import { TextDecoder } from 'node:util';
import { createGunzip } from 'node:zlib';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import type { InputOptions } from './columns.ts';
import { unescapeChunks } from './copy-text.ts';
import { readElements, readRows } from './element-source.ts';
import { readLines } from './line-source.ts';
import type { LineBatch } from './line-source.ts';
import { nestedArray } from './nested-array.ts';

type Bytes = AsyncIterable<Uint8Array>;

/** An opened input. */
export interface ImportInput {
  readonly batches: AsyncIterable<LineBatch>;
  readonly isGzip: boolean;
  /** Whether the batches count the bytes of the source, and not unpacked or converted ones. */
  readonly isPlain: boolean;
}

const HEAD_BYTES = 1024;
const CHUNK_BYTES = 1024 * 1024;
/** Excel reads the delimiter from such a first line. */
const SEP_LINE = /^("?)sep=([\t -!#-~])\1\2*[\r\n]/i;
/** Other compressed formats, by their first bytes. */
const PACKED = { '504b0304': 'a ZIP archive', '28b52ffd': 'zstd', '425a68': 'bzip2', fd377a585a: 'xz' };

/**
 * Waits for the first bytes. Rejects with a CommandFailure that names a form that is not read. If
 * the input is JSON, which may have ACLs, `hold` gets its unpacked bytes, and returns them again.
 */
export async function openInput(
  source: Bytes,
  options: InputOptions,
  hold?: (bytes: Bytes) => Promise<Bytes>,
): Promise<ImportInput> {
  let { head, bytes } = await peek(source);
  const begins = (hex: string): boolean => head.toString('hex', 0, 8).startsWith(hex);
  const isGzip = begins('1f8b');
  if (isGzip) ({ head, bytes } = await peek(gunzip(bytes)));
  const [, packed] = Object.entries(PACKED).find(([hex]) => begins(hex)) ?? [];
  if (packed !== undefined) throw new CommandFailure(`the input is ${packed}: unpack it first; only gzip is read`);
  const isUtf16 = begins('fffe') || begins('feff');
  if (isUtf16) ({ head, bytes } = await peek(fromUtf16(bytes, begins('fffe') ? 'utf-16le' : 'utf-16be')));
  const text = head.toString('utf8', 0, HEAD_BYTES).trimStart();
  const isPlain = !isGzip && !isUtf16;
  const declared = SEP_LINE.exec(text)?.[2];
  if (options.array === undefined && (options.format === 'csv' || declared !== undefined || hasHeader(text, options))) {
    const { readTable } = await import('./csv-source.ts');
    return { batches: readTable(bytes, { head: text, declared }, options), isGzip, isPlain };
  }
  const batches = readJson((await hold?.(bytes)) ?? bytes, text, options);
  return { batches, isGzip, isPlain: isPlain && options.array === undefined };
}

function readJson(bytes: Bytes, text: string, { array, format, columns }: InputOptions): AsyncIterable<LineBatch> {
  if (array !== undefined) {
    const elements = readElements(nestedArray(bytes, array));
    return columns.isGiven ? asRows(elements) : elements;
  }
  if (format === 'copy-text') return asRows(readElements(unescapeChunks(bytes)));
  if (columns.isGiven) return asRows(text.startsWith('[') ? readElements(bytes) : readRows(bytes));
  // An array, objects that are indented over several lines, or lines that end with a bare CR.
  return /^(\[|\{\s*\n|[^\n]*\}\r+\{)/.test(text) ? readElements(bytes) : readLines(bytes);
}

function hasHeader(text: string, { columns }: InputOptions): boolean {
  // A delimiter before any JSON belongs to a header, which may have a title above it.
  if (/^(?!\/)[^[{]*[,;\t|]/.test(text)) return true;
  // A header may also have only one column, or a first name such as "Time [s]".
  return columns.keepsAll && /^"?[\p{L}\d]/u.test(text);
}

async function* asRows(batches: AsyncIterable<LineBatch>): AsyncIterable<LineBatch> {
  for await (const batch of batches) yield { ...batch, cells: 'json' };
}

/** The first bytes of the source, and all its bytes, including those. */
async function peek(source: Bytes): Promise<{ head: Buffer; bytes: Bytes }> {
  const chunks = source[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (head.length < HEAD_BYTES) {
    const next = await chunks.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  async function* bytes(): Bytes {
    try {
      if (head.length > 0) yield head;
      yield* { [Symbol.asyncIterator]: () => chunks };
    } finally {
      await chunks.return?.();
    }
  }
  return { head, bytes: bytes() };
}

async function* gunzip(source: Bytes): Bytes {
  const unpacked = createGunzip({ chunkSize: CHUNK_BYTES });
  // An error of either stream ends the iteration below.
  pipeline(Readable.from(source, { objectMode: false }), unpacked, () => undefined);
  try {
    yield* unpacked as Bytes;
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    if (code?.startsWith('Z_') !== true) throw cause;
    throw new CommandFailure(`the gzip data is incomplete or damaged: ${message}`, undefined, { cause });
  }
}

async function* fromUtf16(source: Bytes, encoding: string): Bytes {
  const decoder = new TextDecoder(encoding, { fatal: true });
  const decode = (chunk?: Uint8Array): Buffer => {
    try {
      return Buffer.from(decoder.decode(chunk, { stream: chunk !== undefined }));
    } catch (cause) {
      throw new CommandFailure('the input begins as UTF-16, but is not valid UTF-16', undefined, { cause });
    }
  };
  for await (const chunk of source) yield decode(chunk);
  yield decode();
}
