// No command takes a secret as an argument, where `ps` would show it, or repeats one in an error.
import { expect, it } from 'vitest';
import { SETTING_KEYS, settingOf } from '../../../../src/runtime/config/settings.ts';
import { runGraveyar } from '../../../support/processes/server-process.ts';

it('no secret setting has a flag', () => {
  const secrets = SETTING_KEYS.filter((key) => settingOf(key).secret === true);
  expect(secrets).toContain('joinToken');
  expect(secrets.filter((key) => settingOf(key).flagless !== true)).toEqual([]);
});

it.each([
  [['serve', '--join', '127.0.0.1:1', '--join-token=s3cret', '--print-config'], "unknown option '--join-token'"],
  [['import', '--from', 'kurrentdb://admin:s3cret@127.0.0.1:1?tls=false'], 'GRAVEYAR_SOURCE_PASSWORD'],
])('%j is refused without repeating the secret', async (args, advice) => {
  const { code, stderr } = await runGraveyar(args);
  expect([code, stderr]).toEqual([2, expect.stringContaining(advice)]);
  expect(stderr).not.toContain('s3cret');
});
