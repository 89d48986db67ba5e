// The pinned versions are those that are built: the Go modules name the same ones, and each version
// is built into another folder.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { NATS } from '../../bench/peers/nats.ts';
import { apiServerPrograms, COREDNS } from './binaries.ts';
import { cacheDirectory, moduleDirectory, programDirectory } from './go-programs.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

describe('the Go modules', () => {
  it.each([
    { module: COREDNS, names: 'github.com/coredns/coredns' },
    { module: NATS, names: 'github.com/nats-io/nats-server/v2' },
  ])('of $module.name name the pinned version', ({ module, names }) => {
    const text = readFileSync(join(moduleDirectory(module), 'go.mod'), 'utf8');
    const [, version] = new RegExp(`^(?:require)?\\s*${names.replaceAll('.', '\\.')} v(\\S+)`, 'm').exec(text) ?? [];
    expect(version).toBe(module.version);
  });

  it('are built into a separate folder for each version and each set of flags', () => {
    const folder = programDirectory(COREDNS);
    expect(folder.startsWith(join(cacheDirectory(), `coredns-${COREDNS.version}-`))).toBe(true);
    expect(programDirectory(COREDNS)).toBe(folder);
    expect(programDirectory({ ...COREDNS, version: '0.0.0' })).not.toBe(folder);
    expect(programDirectory({ ...COREDNS, ldflags: '' })).not.toBe(folder);
  });
});

describe('KUBEBUILDER_ASSETS', () => {
  const before = process.env['KUBEBUILDER_ASSETS'];
  afterEach(() => {
    if (before === undefined) delete process.env['KUBEBUILDER_ASSETS'];
    else process.env['KUBEBUILDER_ASSETS'] = before;
  });

  it('is searched for programs, and the error names a missing one', async () => {
    const directory = await temporaryDirectory();
    process.env['KUBEBUILDER_ASSETS'] = directory.path;
    await expect(apiServerPrograms()).rejects.toThrow(/which has no etcd/);
    await directory.remove();
  });
});
