// The short form of the end-to-end run on real pods: every phase must succeed without lost or
// duplicated events.
import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { IMAGE_BYTES_MAX } from '../tooling/kubernetes/image/build-image.ts';
import type { TemporaryDirectory } from '../support/temporary-directory.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { phases } from './phases/phases.ts';
import type { PhaseReport, Report } from './report.ts';

/** The first run also builds programs and images. */
const RUN_MILLIS = 60 * 60_000;
const RUNNER = fileURLToPath(new URL('run-kubernetes.ts', import.meta.url));

let directory: TemporaryDirectory;
let report: Report | null = null;

beforeAll(async () => {
  directory = await temporaryDirectory();
  const file = join(directory.path, 'report.json');
  const child = spawn(process.execPath, [RUNNER, '--short', '--report', file], {
    stdio: ['ignore', 'inherit', 'inherit'],
    timeout: RUN_MILLIS,
  });
  await new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', resolve);
  });
  if (existsSync(file)) report = JSON.parse(readFileSync(file, 'utf8')) as Report;
}, RUN_MILLIS);

afterAll(() => directory.remove());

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
