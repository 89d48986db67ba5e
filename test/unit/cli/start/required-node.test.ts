// Which versions of Node the command runs on without a download.
import { expect, it } from 'vitest';
import { isRecentNode } from '../../../../src/cli/start/required-node.ts';

it('runs on Node 24.12 and later', () => {
  const versions = ['20.19.0', '22.23.1', '24.2.0', '24.11.9', '24.12.0', '25.0.0'];
  expect(versions.filter(isRecentNode)).toEqual(['24.12.0', '25.0.0']);
});
