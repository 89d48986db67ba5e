// Checks that a sample of the planted faults is caught. `npm run test:faults` runs all faults.
import { hash } from 'node:crypto';
import { describe, expect, it } from 'vitest';

import { TEST_SEED } from '../../support/runs.ts';
import { huntAll, printRow } from './hunt-all.ts';
import { FAULTS } from './table.ts';

const SAMPLE_SIZE = 6;

/** A fault that may take minutes to catch, or needs its own Vitest, is left to the long tier. */
const SEEDS_MAX = { core: 1000, whole: 60, liveness: 40 };

const quickFaults = FAULTS.filter(
  ({ caughtBy }) =>
    'scenario' in caughtBy || ('seeds' in caughtBy && caughtBy.seeds <= SEEDS_MAX[caughtBy.nodes ?? 'core']),
);
const rankOf = (name: string): string => hash('sha256', `${TEST_SEED} ${name}`);
const sample = quickFaults.toSorted((a, b) => rankOf(a.name).localeCompare(rankOf(b.name))).slice(0, SAMPLE_SIZE);

describe('planted faults', () => {
  it('have unique names', () => {
    expect(new Set(FAULTS.map(({ name }) => name)).size).toBe(FAULTS.length);
  });

  it(`are caught (the sample of TEST_SEED=${TEST_SEED})`, { timeout: 1_200_000 }, async () => {
    const rows = await huntAll(sample, (row) => console.log(printRow(row)));
    expect(rows.filter(({ result }) => !result.caught)).toEqual([]);
    expect(rows).toHaveLength(SAMPLE_SIZE);
  });
});
