/**
 * Planted faults in what erasures cost, and in what removed events leave behind.
 */
import type { PlantedFault } from '../fault.ts';

export const GROWTH_FAULTS: readonly PlantedFault[] = [
  {
    name: 'erasure-writes-a-segment',
    mistake: 'each round of erasures fills a whole segment with zeros',
    find: 'isRoll ? 0 : GROWTH * header.bytes',
    replace: 'GROWTH * header.bytes',
    caughtBy: { scenario: 'a roll of the log writes little' },
  },
  {
    name: 'erasures-starve-reclaiming',
    mistake: 'rounds of erasures follow each other without a pause',
    find: '+ Math.min(Math.max(worked, checkMillis), this.#waitMillisMax);',
    replace: ';',
    caughtBy: { scenario: 'reclaiming goes on beside erasures' },
  },
  {
    name: 'reclaimed-content-left-in-files',
    mistake: 'a pass does not note the pages whose old values an erasure must compact',
    find: 'if (pass.reclaimed.length > 0)',
    replace: 'if (false)',
    caughtBy: { scenario: 'erasures compact reclaimed pages once' },
  },
  {
    name: 'file-rewritten-for-each-erasure',
    mistake: 'the erasures of a round each compact the file that they share',
    find: '< FILE_BYTES) continue;',
    replace: '< 0) continue;',
    caughtBy: { scenario: 'erasures share their compactions' },
  },
  {
    name: 'large-run-compacted-at-once',
    mistake: 'a dropped index is compacted in one call, which a shutdown must wait for',
    find: 'UNPACED, signal, compactRun);',
    replace: 'UNPACED, signal);',
    caughtBy: { scenario: 'indexes are compacted in pieces' },
  },
];
