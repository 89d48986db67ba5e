/**
 * Faults in the segment log and the Raft log.
 */
import type { PlantedFault } from '../fault.ts';

export const STORAGE_FAULTS: readonly PlantedFault[] = [
  {
    name: 'flush-not-synced',
    mistake: 'a flush is acknowledged when it is written, not when it is synced',
    find: `    await segment.file.write(this.#encoder.finish(), this.#end, mayBlock);
    await segment.file.datasync();`,
    replace: '    await segment.file.write(this.#encoder.finish(), this.#end);',
    caughtBy: { seeds: 50 },
  },
  {
    name: 'failed-sync-forgotten',
    mistake: 'after a failed write or sync the log continues as if it had succeeded',
    find: `    await segment.file.write(this.#encoder.finish(), this.#end, mayBlock);
    await segment.file.datasync();`,
    replace: `    await segment.file.write(this.#encoder.finish(), this.#end).catch(() => undefined);
    await segment.file.datasync().catch(() => undefined);`,
    caughtBy: { seeds: 300 },
  },
  {
    name: 'torn-tail-not-cut',
    mistake: 'the remains of a torn flush after the end are not removed',
    find: 'for (const { file, from, to } of state.leftovers) {',
    replace: 'for (const { file, from, to } of state.leftovers.slice(0, 0)) {',
    caughtBy: { scenario: 'a torn flush leaves nothing' },
  },
  {
    name: 'damaged-mark-ends-log',
    mistake: 'a damaged mark ends the log, although the flush after it is complete',
    find: 'if (frame === null && batch.length === 0 && frames > 0) {',
    replace: 'if (frame === null && batch.length === 0 && frames < 0) {',
    caughtBy: { scenario: 'a damaged mark loses nothing' },
  },
  {
    name: 'hole-ignored',
    mistake: 'a gap before durable records counts as the end of the log',
    find: 'if (tail.proof !== null) {',
    replace: 'if (tail.proof !== null && tail.usedEnd < 0) {',
    caughtBy: { scenario: 'a hole is refused' },
  },
  {
    name: 'checksum-ignored',
    mistake: 'a frame is accepted without a check of its checksum',
    find: 'return crc === view.getUint32(at + FRAME_FIELD.crc, true) ? frame : null;',
    replace: 'return crc >= 0 ? frame : null;',
    caughtBy: { seeds: 1_000 },
  },
  {
    name: 'last-flush-not-repeated',
    mistake: 'recovery considers the last flush durable because it can be read',
    find: '    await file.write([bytes], from);\n',
    replace: '',
    caughtBy: { scenario: 'a recovered flush is durable' },
  },
  {
    name: 'hard-state-lost-among-entries',
    mistake: 'a batch with entries is written without its hard state',
    find: 'if (hardState) add({',
    replace: 'if (hardState && entries.length === 0) add({',
    caughtBy: { seeds: 50 },
  },
  {
    name: 'base-term-of-older-base',
    mistake: 'the base of a compacted log keeps the term of the previous base',
    find: 'this.index.compact(base.index, base.term);',
    replace: 'this.index.compact(base.index, this.index.term(base.index));',
    caughtBy: { seeds: 3_000 },
  },
  {
    name: 'segment-cut-too-early',
    mistake: 'compaction removes a segment that contains an entry still needed',
    find: 'this.#replay.index.place(base + 1)?.segment',
    replace: 'this.#replay.index.place(last)?.segment',
    caughtBy: { seeds: 1_000 },
  },
];
