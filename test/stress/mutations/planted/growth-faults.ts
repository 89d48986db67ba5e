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
    find: 'emptied.map(positionsOf), events',
    replace: '[], events',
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
  {
    name: 'bookkeeping-leaves-stubs',
    mistake: 'each old checkpoint leaves a stub for good',
    find: 'return { revision: visible.revision, createdAt: 0 };',
    replace: 'return { revision: 0, createdAt: 0 };',
    caughtBy: { scenario: 'forgotten events leave the store' },
  },
  {
    name: 'removed-ids-always-kept',
    mistake: 'forgetRemovedIds has no effect',
    find: 'if (forgetsIds === true) return visible;',
    replace: '',
    caughtBy: { scenario: 'forgotten events leave the store' },
  },
  {
    name: 'forgotten-id-counts-until-reclaimed',
    mistake: 'whether an append is a retry depends on what the leader has reclaimed',
    find: 'return !(await isForgottenRecord(view, item));',
    replace: 'return true;',
    caughtBy: { scenario: 'forgotten events leave the store' },
  },
  {
    name: 'forgotten-ids-come-back',
    mistake: 'removing forgetRemovedIds makes the earlier gaps count as damage',
    find: 'previous.forgetsIds ? before.createdAt : previous.idsRemovedBefore',
    replace: 'undefined',
    caughtBy: { scenario: 'forgotten events leave the store' },
  },
  {
    name: 'lost-event-taken-for-expired',
    mistake: 'any gap in a stream that forgets ids counts as sound',
    find: 'next !== null && (await isForgottenRecord(view, next))',
    replace: 'next !== null',
    caughtBy: { scenario: 'a lost event is damage' },
  },
  {
    name: 'archive-keeps-expired-stubs',
    mistake: 'a prune leaves a stub of each expired append',
    find: 'expiredRevision: expired.get(streamId)',
    replace: 'expiredRevision: 0',
    caughtBy: { scenario: 'forgotten events leave the archive' },
  },
];
