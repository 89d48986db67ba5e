/**
 * Reports of members for tests.
 */
import type { MemberReport } from '../../../src/cluster/membership/member-report.ts';
import { FEATURE_LEVEL } from '../../../src/domain/feature-level.ts';

/** What a member without any problem reports. */
export const SOUND_REPORT: MemberReport = {
  quarantine: null,
  featureLevel: FEATURE_LEVEL,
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
