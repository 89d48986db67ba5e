// The image gets the machine's npm, whichever Node has started the tests.
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ROOT } from '../../source-tree.ts';
import { machineNpm } from './machine-settings.ts';

it('finds npm below an npm that runs on the Node in node_modules', () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  const usual = machineNpm();
  const prefix = join(ROOT, 'node_modules', 'node');
  vi.stubEnv('npm_config_prefix', prefix);
  vi.stubEnv('npm_config_global_prefix', prefix);
  vi.stubEnv('npm_config_globalconfig', join(prefix, 'etc', 'npmrc'));
  expect(machineNpm()).toBe(usual);
});
