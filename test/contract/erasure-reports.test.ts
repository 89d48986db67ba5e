// What an erasure says of itself: to a user who may not read, and after an interruption.
import { describe, expect, it } from 'vitest';
import { NO_MATCH } from '../../src/domain/removal/erasure-advice.ts';
import { runInProcess } from '../support/processes/in-process.ts';
import { startSecured } from '../support/security/secured-service.ts';
import { basic } from '../support/web/api-client.ts';
import { webOfTest } from '../support/web/web-of-test.ts';

const WHY = { reason: 'asked' };
const ANN = { type: 't', tags: ['ann'] };
const OFFICER = { username: 'officer', password: 'long password' };
const AS_OFFICER = { GRAVEYAR_USERNAME: OFFICER.username, GRAVEYAR_PASSWORD: OFFICER.password };

/** Starts a store with a deleted stream that the officer may erase, but not read. */
async function withOfficer() {
  const service = await startSecured();
  const admin = service.as();
  await admin.access.setRole('eraser', [
    { actions: ['erase'], streams: 'acme-*' },
    { actions: ['read'], streams: 'acme-open*' },
  ]);
  await admin.access.setUser(OFFICER.username, { password: OFFICER.password, roles: ['eraser'] });
  await admin.append('acme-secret', [ANN]);
  await admin.deleteStream('acme-secret');
  const run = async (command: string, environment: Record<string, string> = AS_OFFICER): Promise<string> => {
    const { stdout, stderr } = await runInProcess(
      [...command.split(' '), '--address', service.address],
      [],
      environment,
    );
    return stdout + stderr;
  };
  return { service, admin, run };
}

describe('a selection of streams that the user may not read', () => {
  it.each([true, false])('is not called empty, and names none of them (dry run: %s)', async (dryRun) => {
    const { service } = await withOfficer();
    const client = service.as(OFFICER);
    const hidden = await client.eraseMatching({ streamPrefix: 'acme-' }, { ...WHY, dryRun });
    expect(hidden.warnings).not.toContain(NO_MATCH);
    expect(hidden.warnings.join()).toContain('stays in a stream id');
    expect(hidden).toMatchObject({ events: 0, streamIds: [], hasHiddenStreams: true });
    expect(JSON.stringify(hidden)).not.toContain('secret');
    const empty = await client.eraseMatching({ streamPrefix: 'acme-x' }, { ...WHY, dryRun });
    expect([empty.warnings[0], empty.hasHiddenStreams]).toEqual([NO_MATCH, false]);
  });

  it('is not called empty over HTTP', async () => {
    const { api } = await webOfTest((await withOfficer()).service);
    const answer = await api.with(basic(OFFICER)).ok('POST /erasures', { streamPrefix: 'acme-', dryRun: true });
    expect(JSON.stringify(answer)).not.toMatch(/no event matches|secret/);
    expect(answer).toMatchObject({ streamIds: [], hasHiddenStreams: true });
  });

  it('is described by the command', async () => {
    const { admin, run } = await withOfficer();
    const erased = await run('erase --stream-prefix acme- --reason r --yes');
    expect(erased).toMatch(/^erased: 0 events in streams that you may not read, .*the disks follow/s);
    await admin.append('acme-open', [ANN]);
    expect(await run('erase --stream-prefix acme- --dry-run')).toContain(
      'acme-open\ndry run: would erase 1 event in 1 stream and in streams that you may not read, and',
    );
    expect(await run('erase --stream-prefix acme-open --dry-run')).toContain('1 event in 1 stream, and');
  });
});
