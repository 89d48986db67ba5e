// A reset of the administrator waits for a leader, and only the leader carries it out.
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { followResets, LOOK_MILLIS, RESET_FILE } from '../../../src/security/accounts/admin-reset.ts';
import type { ResetParts } from '../../../src/security/accounts/admin-reset.ts';
import { silentLogger } from '../../../src/telemetry/logger.ts';
import { eventually } from '../../support/eventually.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { fastHasher, startSecured } from '../../support/security/secured-service.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const ANN = { username: 'ann', password: 'password 1' };

it.each([
  ['self', 'reset the password', ['admin', 'reader']],
  ['other', 'discarded the reset', ['reader']],
] as const)('a request from before the start, when the leader is %s', async (elected, line, roles) => {
  const { access, as } = await startSecured();
  await as().access.setUser('ann', { roles: ['reader'] });
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const file = join(path, RESET_FILE);
  writeFileSync(file, JSON.stringify({ name: 'ann', roles: [], password: await fastHasher().hash(ANN.password) }));

  const clock = new ManualClock();
  const lines: string[] = [];
  const wasThere: boolean[] = [];
  const leader: ResetParts['leader'] = () => (wasThere.push(existsSync(file)) < 3 ? 'none' : elected);
  void followResets(path, { access, leader, clock, logger: { ...silentLogger, warn: (one) => lines.push(one) } });
  await eventually('the outcome', () => {
    if (wasThere.length < 3) clock.advance(LOOK_MILLIS);
    return lines.length > 0;
  });
  expect([lines, wasThere, existsSync(file)]).toEqual([[expect.stringContaining(line)], [true, true, true], false]);
  expect((await as().access.users()).at(-1)).toEqual({ name: 'ann', roles, hasPassword: elected === 'self' });
});
