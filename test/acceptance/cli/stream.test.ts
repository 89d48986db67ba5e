// `graveyar stream` from a user's view: the real program against a real server.
import { describe, expect, it } from 'vitest';
import { serverForAllTests } from '../../support/processes/server-for-all-tests.ts';
import type { CommandResult } from '../../support/processes/server-process.ts';

const run = serverForAllTests();

function graveyar(...args: string[]): Promise<CommandResult> {
  return run(args);
}

/** The data of the next event, so that all events differ. */
let written = 0;

async function fill(stream: string, count: number): Promise<void> {
  const lines = Array.from({ length: count }, () => `{"type":"t","data":${written++}}`).join('\n');
  expect((await run(['append', stream], lines)).code).toBe(0);
}

async function revisions(stream: string): Promise<number[]> {
  const { stdout } = await graveyar('read', stream, '--json');
  const lines = stdout.split('\n').filter((line) => line !== '');
  return lines.map((line) => (JSON.parse(line) as { revision: number }).revision);
}

describe('graveyar stream', () => {
  it('sets and shows the retention, and truncates', async () => {
    await fill('sensor', 6);
    expect(await graveyar('stream', 'set', 'sensor', '--max-count', '4', '--yes')).toMatchObject({
      code: 0,
      stderr: '',
    });
    expect(await revisions('sensor')).toEqual([2, 3, 4, 5]);
    expect((await graveyar('stream', 'truncate', 'sensor', '--before', '4', '--yes')).stdout).toBe(
      'truncated: sensor, 2 events removed\n',
    );
    expect(await revisions('sensor')).toEqual([4, 5]);
    const shown = await graveyar('stream', 'show', 'sensor');
    expect(shown.stdout).toBe('stream     sensor\nevents     2, revisions 4 to 5\nmax count  4\nmax age    none\n');
    expect((await graveyar('stream', 'set', 'sensor', '--max-count', 'none', '--max-age', 'none')).stderr).toBe('');
    expect((await graveyar('stream', 'show', 'sensor')).stdout).toContain('max count  none\n');
  });

  it.each(['6M', '6 months'])('refuses a maximum age of %s without suggesting "m", which is minutes', async (age) => {
    const { code, stderr } = await graveyar('stream', 'set', 'sensor', '--max-age', age, '--yes');
    expect(code).toBe(2);
    expect(stderr).toContain('It must be a duration like 250ms, 5s, 10min, 12h or 30d; there are no months.');
  });

  it('deletes a stream until its next append, or for good', async () => {
    await fill('order', 2);
    expect(await graveyar('stream', 'delete', 'order', '--yes')).toMatchObject({ code: 0, stdout: 'deleted: order\n' });
    expect((await graveyar('read', 'order')).stderr).toContain('stream "order" does not exist');
    await fill('order', 1);
    expect(await revisions('order')).toEqual([2]);
    expect((await graveyar('stream', 'delete', 'order', '--tombstone', '--yes')).code).toBe(0);
    const refused = await graveyar('append', 'order', '--type', 't');
    expect(refused.code).not.toBe(0);
    expect(refused.stderr).toContain('is tombstoned');
    expect((await graveyar('stream', 'delete', 'order', '--tombstone', '--yes')).code).toBe(0);
  });

  it('erases the content of events', async () => {
    await fill('person', 5);
    const question = 'Erase for good the content of 3 events (revisions 1, 3 to 4) of stream "person"? Use --yes';
    const asked = await graveyar('stream', 'erase', 'person', '--revisions', '1,3..4', '--reason', 'r');
    expect([asked.code, asked.stderr.includes(question)]).toEqual([2, true]);
    const erased = await graveyar('stream', 'erase', 'person', '--revisions', '1,3..4', '--reason', 'r', '--yes');
    expect(erased).toMatchObject({ code: 0 });
    const position = /position (\d+)/.exec(erased.stdout)?.[1] ?? '';
    const { stdout } = await graveyar('read', 'person', '--json');
    const lines = stdout.split('\n').filter((line) => line !== '');
    expect(lines.map((line) => 'data' in (JSON.parse(line) as object))).toEqual([true, false, true, false, false]);
    const waited = await graveyar('stream', 'erasure', position, '--wait');
    expect(waited).toMatchObject({ code: 0, stdout: 'the content is gone from the disks of all members\n' });
    expect((await graveyar('stream', 'erasure', position)).stdout).toBe('erased on 1 of 1 member\n');
    const beyond = await graveyar('stream', 'erase', 'person', '--revisions', '4..5', '--reason', 'r', '--yes');
    expect(beyond.stderr).toContain('revision 5 is beyond the end');
  });

  it('erases and deletes a stream at once', async () => {
    await fill('leaver', 2);
    const erased = await graveyar('stream', 'erase', 'leaver', '--delete', '--reason', 'r', '--yes', '--wait');
    expect(erased).toMatchObject({ code: 0 });
    expect((await graveyar('read', 'leaver')).stderr).toContain('stream "leaver" does not exist');
  });

  it('exports the metadata of streams, and imports them once', async () => {
    await fill('gauge', 4);
    await graveyar('stream', 'set', 'gauge', '--max-count', '3', '--custom', '{"owner":"ann"}', '--yes');
    const exported = (await graveyar('export', '-')).stdout;
    const lines = exported.split('\n').filter((line) => line.startsWith('{"stream":"gauge"'));
    expect(lines).toHaveLength(4);
    const input = lines.join('\n').replaceAll('"gauge"', '"copy"');
    expect((await run(['import', '-'], input)).stdout).toContain('imported 3 events');
    expect((await graveyar('stream', 'show', 'copy')).stdout).toContain('max count  3\n');
    // The user's later change survives a repeated import.
    await graveyar('stream', 'set', 'copy', '--max-count', '2', '--yes');
    expect((await run(['import', '-'], input)).stdout).toContain('3 of them already existed');
    expect((await graveyar('stream', 'show', 'copy')).stdout).toContain('max count  2\n');
  });

  it('sets, exports and removes forgetRemovedIds', async () => {
    const isShown = async (name: string): Promise<boolean> =>
      (await graveyar('stream', 'show', name)).stdout.includes('forgets    the ids of removed events\n');
    await graveyar('stream', 'set', 'meter', '--forget-removed-ids');
    await graveyar('stream', 'set', 'meter', '--max-count', '3', '--yes');
    const lines = (await graveyar('export', '-')).stdout.split('\n').filter((line) => line.includes('"meter"'));
    await run(['import', '-'], lines.join('\n').replaceAll('"meter"', '"meter-copy"'));
    await graveyar('stream', 'set', 'meter', '--no-forget-removed-ids');
    expect([await isShown('meter'), await isShown('meter-copy')]).toEqual([false, true]);
  });

  it('repeats no import whose ids the stream has forgotten', async () => {
    const line = '{"stream":"dial","type":"t","data":1}';
    await graveyar('stream', 'set', 'dial', '--forget-removed-ids', '--max-count', '1', '--yes');
    await run(['import', '-'], line);
    await fill('dial', 1);
    expect((await run(['import', '-'], line)).stderr).toContain('has forgotten the ids');
    expect(await revisions('dial')).toEqual([1]);
  });

  it('removes nothing without confirmation', async () => {
    await fill('kept', 3);
    const asked = await graveyar('stream', 'delete', 'kept');
    expect(asked.code).toBe(2);
    expect(asked.stderr).toContain('Delete stream "kept" with 3 events? Use --yes');
    expect(await revisions('kept')).toEqual([0, 1, 2]);
  });
});
