/**
 * `npm test` and `npm run test:system`. Further arguments go to vitest: then only the tests that
 * they select run. The last line is `N passed, N failed`. Fails if anything fails and, with
 * CI=true, if a test is skipped.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { installNativeLibraries } from '../native-libraries.ts';
import { check, test } from './steps.ts';
import type { Counts } from './steps.ts';

const SYSTEM_NOTICE = `These tests need Debian, root, Java 17, Maven, Go and openssl. Where it is missing, they install:
  - with apt-get: libatomic1, Chromium, and the programs of a Kubernetes node (containerd, runc, iptables, ...)
  - into ~/.cache/graveyar-db and the caches of Maven and Go: Cassandra, etcd, Kubernetes and Helm
They mount small file systems, create network namespaces and run pods. A whole run takes half an hour.`;

/** Needs only Node, and installs nothing outside the checkout. */
async function runQuick(scratch: string, filter: readonly string[]): Promise<Counts[]> {
  if (filter.length > 0) return [await test(scratch, ['unit', 'quick', 'long'], filter)];
  process.env['THOROUGH'] = '1';
  return [
    await check('format', 'oxfmt', ['--check']),
    await check('lint and types', 'oxlint', ['--type-check', '--report-unused-disable-directives']),
    await check('generated code', 'node', ['src/build/generate-code.ts', '--check']),
    await test(scratch, ['unit', 'quick'], []),
  ];
}

async function runSystem(scratch: string, filter: readonly string[]): Promise<Counts[]> {
  console.log(SYSTEM_NOTICE);
  installNativeLibraries();
  if (filter.length > 0) return [await test(scratch, ['*'], filter)];
  process.env['THOROUGH'] = '1';
  return [
    await check('build', 'tsc', ['-p', 'src/build/tsconfig.build.json', '--outDir', join(scratch, 'dist')]),
    await check('programs of Kubernetes', 'node', ['test/tooling/kubernetes/prepare.ts']),
    await test(scratch, ['long', 'workers', 'system'], []),
    await test(scratch, ['e2e'], []),
  ];
}

const [script, ...filter] = process.argv.slice(2);
const scratch = mkdtempSync(join(tmpdir(), 'graveyar-tests-'));
try {
  const steps = await (script === 'system' ? runSystem : runQuick)(scratch, filter);
  const sum = (name: keyof Counts): number => steps.reduce((total, step) => total + step[name], 0);
  const isSkipForbidden = process.env['CI'] === 'true' && sum('skipped') > 0;
  if (sum('skipped') > 0) console.log(`\n${sum('skipped')} skipped${isSkipForbidden ? ', which CI forbids' : ''}`);
  console.log(`\n${sum('passed')} passed, ${sum('failed')} failed`);
  process.exitCode = sum('failed') > 0 || isSkipForbidden ? 1 : 0;
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
