/**
 * Measures how many batches of payloads per second the segment log makes durable, and how fast a
 * start reads it back. Prints one JSON line.
 *
 * In the same run and on the same disk, a plain loop writes the same bytes to a preallocated file
 * and syncs it. The ratio shows the overhead of the log.
 *
 * Usage:
 * `node test/bench/parts/segment-log.ts [--seconds 3] [--records 100] [--bytes 270] [--in-flight
 * 1]`
 */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';

import { nodeFileSystem } from '../../../src/storage/files/node-file-system.ts';
import { SegmentLog } from '../../../src/storage/log/segment-log/segment-log.ts';
import { forMillis, percentiles, timeCalls } from '../measure.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '3' },
    records: { type: 'string', default: '100' },
    bytes: { type: 'string', default: '270' },
    'in-flight': { type: 'string', default: '1' },
  },
});
const seconds = Number(values.seconds);
const records = Number(values.records);
const bytes = Number(values.bytes);
const inFlight = Number(values['in-flight']);

const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'graveyar-bench-'));
const batch = Array.from({ length: records }, (_, i) => [new Uint8Array(bytes).fill(i + 1)]);

interface Figures {
  perSecond: number;
  p50Ms: number;
  p99Ms: number;
  maxMs: number;
}

async function measure(concurrency: number, action: () => Promise<unknown>): Promise<Figures> {
  const { perSecond, latencies } = await timeCalls(concurrency, forMillis(seconds * 1000), action);
  const exactlyAt = percentiles(latencies, 0);
  const at = (share: number): number => Number(exactlyAt(share).toFixed(3));
  return { perSecond: Math.round(perSecond), p50Ms: at(0.5), p99Ms: at(0.99), maxMs: at(1) };
}

async function bareLoop(): Promise<Figures> {
  const size = 64 << 20;
  const file = await nodeFileSystem.open(`${directory}/bare`, 'create');
  await file.preallocate(size);
  const chunk = new Uint8Array(Math.ceil((records * (24 + bytes)) / 8) * 8).fill(7);
  let offset = 0;
  const figures = await measure(1, async () => {
    if (offset + chunk.length > size) offset = 0;
    await file.write([chunk], offset);
    await file.datasync();
    offset += chunk.length;
  });
  await file.close();
  return figures;
}

try {
  const bare = await bareLoop();
  fs.mkdirSync(`${directory}/log`);
  const options = { fileSystem: nodeFileSystem, directory: `${directory}/log`, logId: 1 };
  const log = await SegmentLog.open({ ...options, visit: () => undefined });
  const appends = await measure(inFlight, () => log.append(batch, () => []));
  const status = log.status();
  await log.close();

  let visited = 0;
  const begin = performance.now();
  const reopened = await SegmentLog.open({ ...options, visit: () => visited++ });
  const openMs = performance.now() - begin;
  await reopened.close();
  const result = {
    benchmark: 'segment-log',
    records,
    bytes,
    inFlight,
    appends,
    recordsPerSecond: appends.perSecond * records,
    flushes: status.flushes,
    bare,
    ratioToBare: Number((appends.perSecond / bare.perSecond).toFixed(3)),
    reopen: { records: visited, ms: Math.round(openMs), recordsPerSecond: Math.round((visited / openMs) * 1000) },
  };
  console.log(JSON.stringify(result));
} finally {
  fs.rmSync(directory, { recursive: true, force: true });
}
