/**
 * Reports of members for tests.
 */
import type { MemberReport } from '../../../src/cluster/membership/member-report.ts';

/** What a member without any problem reports. */
export const SOUND_REPORT: MemberReport = {
  quarantine: null,
  featureLevel: 1,
  erasedThrough: 0,
  erasures: null,
  reclaimRemaining: 0,
  disk: null,
  stuck: null,
  storageLagMillis: 0,
  reached: [],
  priority: 0,
  snapshot: null,
};
