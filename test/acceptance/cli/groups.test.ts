// `graveyar groups` and `graveyar consume` from a user's view: the real program against a real
// server.
import { describe, expect, it } from 'vitest';
import { serverForAllTests } from '../../support/processes/server-for-all-tests.ts';
import type { CommandResult } from '../../support/processes/server-process.ts';

const run = serverForAllTests();

function graveyar(...args: string[]): Promise<CommandResult> {
  return run(args);
}

describe('graveyar groups', () => {
  it('manages a consumer group whose events are handled by commands', async () => {
    const created = await graveyar('groups', 'create', 'mailer', '--type', 'placed', '--retries', '0');
    expect(created).toMatchObject({ code: 0, stdout: 'created: mailer\n', stderr: '' });
    expect(await graveyar('groups', 'create', 'mailer')).toMatchObject({ code: 9 });
    for (const type of ['placed', 'paid', 'placed', 'placed']) await graveyar('append', 'order-1', '--type', type);

    const printed = await graveyar('consume', 'mailer', '--limit', '1', '--json');
    expect(JSON.parse(printed.stdout)).toMatchObject({ stream: 'order-1', type: 'placed', revision: 0 });
    const handled = await graveyar(
      'consume',
      'mailer',
      '--limit',
      '1',
      '--exec',
      'echo $GRAVEYAR_STREAM $GRAVEYAR_ATTEMPT',
    );
    expect(handled).toMatchObject({ code: 0, stdout: 'order-1 1\n' });
    const failed = await graveyar('consume', 'mailer', '--limit', '1', '--exec', 'exit 3');
    const warning = 'graveyar: event 3 of "order-1" failed on attempt 1: the command ended with 3\n';
    expect(failed).toMatchObject({ code: 0, stdout: '', stderr: warning });

    const shown = await graveyar('groups', 'show', 'mailer');
    expect(shown.stdout).toContain('settled      until position');
    expect(shown.stdout).toContain('parked       1\n');
    expect(shown.stdout).toContain('--time-limit 30s --retries 0');
    expect((await graveyar('groups', 'list')).stdout).toMatch(/^name .*\nmailer +placed +ordered +0 +0 +0 s +1\n$/);
    expect((await graveyar('groups', 'parked', 'mailer')).stdout).toContain('the command ended with 3');
    expect((await graveyar('groups', 'replay', 'mailer')).stdout).toBe('replayed: 1 event\n');
    const again = await graveyar('consume', 'mailer', '--limit', '1', '--json');
    expect(JSON.parse(again.stdout)).toMatchObject({ revision: 3 });

    expect((await graveyar('groups', 'update', 'mailer', '--time-limit', '2m')).stdout).toBe('updated: mailer\n');
    expect(await graveyar('groups', 'delete', 'mailer')).toMatchObject({ code: 2 });
    expect((await graveyar('groups', 'delete', 'mailer', '--yes')).stdout).toMatch(
      /^deleted: mailer\n.* with --after \d+\n$/,
    );
    expect(await graveyar('groups', 'show', 'mailer')).toMatchObject({ code: 10 });

    expect(shown.stdout).not.toContain('from time');
    await graveyar('groups', 'create', 'later', '--from-time', '2100-01-01T00:00:00Z');
    expect((await graveyar('groups', 'show', 'later')).stdout).toContain('from time    2100-01-01T00:00:00');
  });

  it('prints a long stream in order, and leaves what follows the limit to the next consumer', async () => {
    await graveyar('groups', 'create', 'long', '--stream', 'long');
    await run(['append', 'long'], '{"type":"counted"}\n'.repeat(501));
    const { stdout } = await graveyar('consume', 'long', '--limit', '500', '--json');
    const revisions = Array.from(stdout.matchAll(/"revision":(\d+)/g), ([, revision]) => Number(revision));
    expect(revisions).toEqual(Array.from({ length: 500 }, (_, at) => at));
    const next = await graveyar('consume', 'long', '--limit', '1', '--exec', 'echo $GRAVEYAR_ATTEMPT; cat');
    expect(next.stdout).toMatch(/^1\n.*"revision":500/);
  });

  it('creates, seeks and deletes a consumer group with due times', async () => {
    const create = (...flags: string[]) => graveyar('groups', 'create', 'terms', '--stream', 'terms', ...flags);
    const refusals = {
      '--due-at at': 'data.PATH or metadata.PATH',
      '--due-offset 1d': '--due-offset needs --due-at',
      '--due-at data.at --due-offset 11y': '--due-offset (in milliseconds)',
    };
    for (const [flags, text] of Object.entries(refusals))
      expect(await create(...flags.split(' '))).toMatchObject({
        code: 2,
        stderr: expect.stringContaining(text) as unknown,
      });
    expect(await create('--due-at', 'data.at', '--due-offset', '-3d')).toMatchObject({ code: 0 });
    for (const year of [2001, 2101])
      await graveyar('append', 'terms', '--type', 'x', '--data', `{"at":"${year}-01-04T00:00Z"}`);
    const sought = await graveyar('groups', 'seek', 'terms', '--to-end', '--yes');
    expect(sought.stdout).toMatch(/with the events that are due from 2.*\n.*skips at most 1 event/);
    expect((await graveyar('groups', 'show', 'terms')).stdout).toMatch(/not due yet +1 event\nnext due +2101-01-01T/);
    expect((await graveyar('groups', 'delete', 'terms', '--yes')).stdout).toMatch(/with --from-time 2\S+Z\n$/);
  });

  it('kills a command that hangs, with its children, and names invalid flags', async () => {
    await graveyar('groups', 'create', 'slow', '--stream', 'slow');
    await graveyar('append', 'slow', '--type', 'placed');
    // The child keeps the output open, so the program ends only when both have ended.
    const hung = await graveyar(
      'consume',
      'slow',
      '--limit',
      '1',
      '--exec',
      'sleep 999; true',
      '--exec-timeout',
      '50ms',
    );
    expect(hung.stderr).toContain('the command did not finish within 50ms');
    expect(await graveyar('consume', 'slow', '--exec', '')).toMatchObject({ code: 2 });
    const refused = await graveyar('groups', 'update', 'slow', '--time-limit', '2h');
    expect([refused.code, refused.stderr]).toEqual([
      2,
      expect.stringContaining('--time-limit (in milliseconds): is 7200000'),
    ]);
  });
});
