/**
 * Counts the bytes that this process asks of RocksDB, and reads from archives in directories.
 *
 * It counts above the block cache, which would hide a scan of a small store. It leaves out the
 * compactions that RocksDB begins by itself, because their time is a matter of chance.
 */
import type { ChildProcess } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { serialize } from 'node:v8';
import { RocksKeyValue } from '../../../../src/storage/rocks/rocks-key-value.ts';
import { eventually } from '../../../support/eventually.ts';

export interface Cost {
  read: number;
  written: number;
}

const bytesOf = (parts: readonly (Uint8Array | null)[]): number =>
  parts.reduce((sum, part) => sum + (part?.length ?? 0), 0);

/** The engine rests if it was idle at this many looks in a row. */
const IDLE_LOOKS = 3;

/**
 * Counts until the process ends. Call it before anything opens an archive. The returned function
 * gives the totals once the engine rests, because a read-ahead may outlast its task. A caller that
 * cannot wait for that passes its own `total`.
 */
export function startMeter(total: Cost = { read: 0, written: 0 }): () => Promise<Cost> {
  let running = 0;
  let idleLooks = 0;
  const tracked = <T>(call: Promise<T>): Promise<T> => {
    running += 1;
    idleLooks = 0;
    return call.finally(() => (running -= 1));
  };
  const engine = RocksKeyValue.prototype;
  const real = Object.create(null, Object.getOwnPropertyDescriptors(engine)) as RocksKeyValue;
  engine.getMany = async function (keys) {
    const values = await tracked(real.getMany.call(this, keys));
    total.read += bytesOf(keys) + bytesOf(values);
    return values;
  };
  engine.scan = async function (range, options) {
    const entries = await tracked(real.scan.call(this, range, options));
    total.read += range.gte.length + bytesOf(entries.flatMap(({ key, value }) => [key, value]));
    return entries;
  };
  engine.write = function (fill) {
    const writing = real.write.call(this, (batch) =>
      fill({
        put(key, value) {
          total.written += key.length + value.length;
          batch.put(key, value);
        },
        delete(key) {
          total.written += key.length;
          batch.delete(key);
        },
      }),
    );
    return tracked(writing);
  };
  engine.compact = async function (...compaction) {
    const bytes = await tracked(this.approximateSize(compaction[0]));
    total.read += bytes;
    total.written += bytes;
    return tracked(real.compact.apply(this, compaction));
  };
  // A child process reads the files of archives.
  subscribe('child_process', (created) => {
    (created as { process: ChildProcess }).process.on('message', (answer) => (total.read += serialize(answer).length));
  });
  return async () => {
    await eventually('the engine to rest', () => running === 0 && ++idleLooks >= IDLE_LOOKS);
    return { ...total };
  };
}
