/**
 * The words with which the log, the status, the page and the operator name a slow disk. Pure.
 */

export const SLOW_DISK_ADVICE = 'check the limits and burst credits of the volume, and what else uses it';

/** For example `a sync takes 2,000 ms; check …`. */
export function describeSlowDisk(syncMillis: number): string {
  return `a sync takes ${syncMillis.toLocaleString('en-US')} ms; ${SLOW_DISK_ADVICE}`;
}
