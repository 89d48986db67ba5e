// The short form of the end-to-end run on real pods: every phase must succeed without lost or
// duplicated events.
import { beforeAll, describe, expect, it } from 'vitest';
import { IMAGE_BYTES_MAX } from '../../tooling/kubernetes/image/build-image.ts';
import { phases } from './phases/phases.ts';
import type { PhaseReport, Report } from './report.ts';
import { RUN_MILLIS, runShortForm } from './short-run.ts';

let report: Report | null = null;

beforeAll(async () => {
  report = await runShortForm();
}, RUN_MILLIS);

describe('on Kubernetes', () => {
  it.each(phases('short').map(({ name }) => name))('%s', (name) => {
    const found = report?.phases.find((phase) => phase.name === name);
    // The run stops at the first phase that fails.
    const successful: Partial<PhaseReport> = { name, failure: '', lost: 0, duplicated: 0 };
    expect(found ?? 'not run').toMatchObject(successful);
  });

  it('builds an image within the size limit', () => {
    expect(report?.imageBytes ?? Infinity).toBeLessThanOrEqual(IMAGE_BYTES_MAX);
  });

  it('acknowledges appends in every phase after the installation', () => {
    // The client starts at the end of the second phase, when the first member serves.
    const without = report?.phases.slice(2).filter(({ acknowledged }) => acknowledged === 0);
    expect(without?.map(({ name }) => name)).toEqual([]);
  });
});
