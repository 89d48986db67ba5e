/**
 * All planted faults. Each must be caught (`npm run test:faults`). Add a row for each new rule of
 * the core or the log.
 */
import { ALARM_FAULTS } from './planted/alarm-faults.ts';
import { ARCHIVE_FAULTS } from './planted/archive-faults.ts';
import { CONDITION_FAULTS } from './planted/condition-faults.ts';
import { CORE_FAULTS } from './planted/core-faults.ts';
import { CLIENT_FAULTS } from './planted/client-faults.ts';
import { CLOCK_FAULTS } from './planted/clock-faults.ts';
import { CQL_FAULTS } from './planted/cql-faults.ts';
import type { PlantedFault } from './fault.ts';
import { GROUP_FAULTS } from './planted/group-faults.ts';
import { GROWTH_FAULTS } from './planted/growth-faults.ts';
import { INDEX_FAULTS } from './planted/index-faults.ts';
import { LIFE_FAULTS } from './planted/life-faults.ts';
import { LIVENESS_FAULTS } from './planted/liveness-faults.ts';
import { LOAD_FAULTS } from './planted/load-faults.ts';
import { MEMBERSHIP_FAULTS } from './planted/membership-faults.ts';
import { NODE_FAULTS } from './planted/node-faults.ts';
import { PROJECTION_FAULTS } from './planted/projection-faults.ts';
import { RESTORE_FAULTS } from './planted/restore-faults.ts';
import { STORAGE_FAULTS } from './planted/storage-faults.ts';

export const FAULTS: readonly PlantedFault[] = [
  ...CORE_FAULTS,
  ...CONDITION_FAULTS,
  ...MEMBERSHIP_FAULTS,
  ...STORAGE_FAULTS,
  ...NODE_FAULTS,
  ...LIFE_FAULTS,
  ...GROWTH_FAULTS,
  ...LIVENESS_FAULTS,
  ...LOAD_FAULTS,
  ...INDEX_FAULTS,
  ...GROUP_FAULTS,
  ...PROJECTION_FAULTS,
  ...CLIENT_FAULTS,
  ...CQL_FAULTS,
  ...RESTORE_FAULTS,
  ...ARCHIVE_FAULTS,
  ...ALARM_FAULTS,
  ...CLOCK_FAULTS,
];
