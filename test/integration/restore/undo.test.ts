// `backup extract --removed-since` and `import --rebuild`.
import { randomUUID } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { kill, meddling, PASSWORD, undoScene } from '../../support/restore/undo-scene.ts';

const ASKED = { reason: 'asked' };

/** The streams `s` and `t` have lost `ab`, and still have `cd`. */
async function truncated(options = {}) {
  const all = await undoScene(options);
  for (const stream of 'st') await all.append(stream, 'abc');
  await all.mark();
  for (const stream of 'st') {
    await all.client.setStreamMetadata(stream, { truncateBefore: 2 });
    await all.append(stream, 'd');
  }
  return { ...all, file: (await all.extract()).stdout };
}

describe('an extract', () => {
  it('takes names and a prefix, in the order of the store', async () => {
    const { append, extractWith } = await undoScene();
    for (const stream of ['a-1', 'b', 'a-2', 'c', 'a-1']) await append(stream, 'x');
    const { stdout } = await extractWith('c', '--stream-prefix', 'a-1', '--stream-prefix', 'a-2');
    expect(stdout.match(/(?<="stream":")[^"]+/g)).toEqual(['a-1', 'a-2', 'c', 'a-1']);
    for (const words of [[], ['--stream-prefix', ''], ['b', 'c', '--as', 'd']]) {
      expect(await extractWith(...words)).toMatchObject({ code: 2 });
    }
    expect(await extractWith('--stream-prefix', 'z')).toMatchObject({ code: 10 });
  });

  it('leaves out what old limits and erasures have removed, and names a lower limit', async () => {
    const { client, append, mark, extract } = await undoScene();
    await client.setStreamMetadata('limited', { maxCount: 2 });
    for (const stream of ['limited', 'erased', 'short']) await append(stream, 'abc');
    await mark();
    await append('limited', 'd');
    await client.setStreamMetadata('limited', { maxCount: 2, custom: { colour: 'red' } });
    await client.eraseStream('erased', ASKED);
    await client.setStreamMetadata('short', { maxCount: 3 });
    const { code, stdout, stderr } = await extract();
    expect([code, stdout]).toEqual([10, '']);
    expect(stderr).toContain('"short" is left out of the extract, and keeps its retention limit');
    expect(stderr).toContain('"erased" was erased');
  });

  it('has the script of a deleted projection', async () => {
    const { client, mark, extractWith } = await undoScene();
    await client.serverProjections.create('totals', 'fromAll().when({})');
    const position = await mark();
    await client.serverProjections.delete('totals');
    await expect.poll(() => client.serverProjections.list()).toEqual([]);
    const { stdout } = await extractWith('$graveyar-projection:totals', '--at-position', `${position}`);
    expect(stdout).toContain('"script":"fromAll().when({})"');
  });
});

describe('a rebuild', () => {
  it('returns what a wrong limit has removed later, and the metadata that it has replaced', async () => {
    const { client, append, mark, undo, lettersOf } = await undoScene();
    const metadata = { maxCount: 6, acl: { read: [] }, custom: { colour: 'green' } };
    await client.setStreamMetadata('s', metadata);
    await append('s', 'abc');
    await mark();
    await client.setStreamMetadata('s', { maxCount: 1, acl: {} });
    await append('s', 'defg');
    expect((await undo()).stdout).toContain('rebuilt 1 stream, and appended 6 events');
    expect(await lettersOf('s')).toBe('bcdefg');
    expect((await client.streamMetadata('s')).metadata).toEqual(metadata);
    expect((await undo()).stdout).toContain('1 stream is already complete');
  });

  it('does not return what the old maximum age would have removed by now', async () => {
    const { client, append, mark, wait, undo, lettersOf } = await undoScene();
    await client.setStreamMetadata('s', { maxAgeSeconds: 3000 });
    await append('s', 'a');
    await mark();
    await client.setStreamMetadata('s', { maxAgeSeconds: 1000 });
    for (const letter of 'bc') {
      wait(2000);
      await append('s', letter);
    }
    expect(await lettersOf('s')).toBe('c');
    await undo();
    expect(await lettersOf('s')).toBe('bc');
  });

  it('deletes no stream that its user cannot fill, and names no hidden reader', async () => {
    const { client, file, run, lettersOf } = await truncated({ isSecured: true });
    await client.groups.create('hidden', {});
    await client.access.setRole('r', [
      { actions: ['read', 'delete', 'metadata'], streams: '*' },
      { actions: ['append'], streams: 't' },
    ]);
    await client.access.setUser('u', { password: PASSWORD, roles: ['r'] });
    await client.eraseEvents('t', [0], ASKED);
    const { stdout, stderr } = await run(['import', '-', '--rebuild'], file, 'u');
    expect(stderr).toMatch(
      /"s" cannot be rebuilt by this user.*"append".*\n.*"t" cannot be rebuilt by this user.*"erase"/,
    );
    expect(stdout).not.toContain('hidden');
    expect([await lettersOf('s'), await lettersOf('t')]).toEqual(['cd', 'cd']);
  });

  it('does not make a command handler fold its cached events twice', async () => {
    const { client, mark, undo } = await undoScene();
    const decider = { initialState: () => 0, evolve: (n: number) => n + 1, decide: () => ({ type: 't', data: {} }) };
    const handler = client.typed().commandHandler(decider);
    for (const command of 'ab') await handler.handle('s', command);
    await mark();
    await client.deleteStream('s');
    await undo();
    expect((await handler.handle('s', 'c')).state).toBe(3);
  });

  it('keeps an erasure and an ACL that are newer than the file', async () => {
    const { client, file, rebuild, lettersOf } = await truncated();
    await client.eraseEvents('s', [0, 2], ASKED);
    await client.setStreamMetadata('s', { acl: { read: ['ann'] } });
    const erase = () => client.eraseEvents('t', [1], ASKED);
    expect(await meddling(1, erase, () => rebuild(file))).toMatchObject({ code: 0 });
    expect([await lettersOf('s'), await lettersOf('t')]).toEqual(['-b-d', 'a-cd']);
    expect((await client.streamMetadata('s')).metadata).toEqual({ acl: { read: ['ann'] } });
  });

  it('returns a list of readers that was dropped beside another list, or after the extract', async () => {
    const { client, append, mark, extract, rebuild } = await undoScene();
    for (const stream of ['beside', 'after']) {
      await client.setStreamMetadata(stream, { acl: { read: [] } });
      await append(stream, 'a');
    }
    await mark();
    for (const stream of ['beside', 'after']) await client.deleteStream(stream);
    await client.setStreamMetadata('beside', { acl: { write: ['ann'] } });
    const { stdout: file } = await extract();
    await client.setStreamMetadata('after', { acl: {} });
    expect(await rebuild(file)).toMatchObject({ code: 0 });
    expect((await client.streamMetadata('beside')).metadata.acl).toEqual({ read: [], write: ['ann'] });
    expect((await client.streamMetadata('after')).metadata.acl).toEqual({ read: [] });
  });

  it('shows lost events to a reader who was added later only on request', async () => {
    const { client, append, mark, extract, rebuild, lettersOf } = await undoScene();
    for (const stream of ['wider', 'narrower']) {
      await client.setStreamMetadata(stream, { acl: { read: ['ann', 'bob'] } });
      await append(stream, 'a');
    }
    await mark();
    for (const stream of ['wider', 'narrower']) await client.deleteStream(stream);
    await client.setStreamMetadata('wider', { acl: { read: ['ann', 'eve'] } });
    await client.setStreamMetadata('narrower', { acl: { read: ['ann'] } });
    const { stdout: file } = await extract();
    const { code, stderr } = await rebuild(file);
    expect([code, stderr]).toEqual([9, expect.stringMatching(/"wider" would show .*"eve".*--allow-wider-acls/)]);
    expect([await lettersOf('wider'), await lettersOf('narrower')]).toEqual(['', 'a']);
    expect(await rebuild(file, '--allow-wider-acls')).toMatchObject({ code: 0 });
    expect(await lettersOf('wider')).toBe('a');
    expect((await client.streamMetadata('wider')).metadata.acl).toEqual({ read: ['ann', 'eve'] });
  });

  it('never shows the copy of an erased event as an ordinary one', async () => {
    const { client, file, rebuild } = await truncated();
    await client.eraseEvents('s', [0], ASKED);
    let seen: unknown[] = [];
    const look = async () => (seen = await Array.fromAsync(client.readStream('s'), ({ erased }) => erased));
    expect(await meddling(2, look, () => rebuild(file))).toMatchObject({ code: 0 });
    expect(seen).toEqual([true, false]);
  });

  it('keeps the readable copies whose originals an erasure by tag has covered', async () => {
    const { client, file, rebuild, undo, lettersOf } = await truncated();
    await rebuild(file);
    await client.append('s', [{ type: 'e', tags: ['ann'] }]);
    await client.eraseMatching({ tag: 'ann' }, ASKED);
    await client.eraseEvents('t', [1], ASKED);
    expect((await rebuild(file)).stderr).toContain('"t" keeps a copy at revision 5');
    expect(await undo()).toMatchObject({ code: 0 });
    expect([await lettersOf('s'), await lettersOf('t')]).toEqual(['abcd-', 'abcd']);
    await client.setStreamMetadata('t', { maxCount: 3 });
    await undo();
    expect(await lettersOf('t')).toBe('abcd');
  });

  it('leaves the newer limits of a whole stream, and foresees a change that it cannot read', async () => {
    const { client, file, rebuild, append } = await truncated();
    await append('t', 'e');
    await client.deleteStream('t');
    expect((await rebuild(file, '--dry-run')).stderr).toContain('"t" has changed');
    await rebuild(file);
    await client.setStreamMetadata('s', { maxCount: 50 });
    await rebuild(file);
    expect((await client.streamMetadata('s')).metadata).toEqual({ maxCount: 50 });
  });

  it('returns the dropped ACL of a stream and store that are younger than the point in time', async () => {
    const { client, append, extractWith, rebuild } = await undoScene();
    await append('s', 'ab');
    await client.setStreamMetadata('s', { acl: { read: [] } });
    await client.setStreamMetadata('s', { maxCount: 1, acl: {} });
    await rebuild((await extractWith('--removed-since', '1h ago')).stdout);
    expect((await client.streamMetadata('s')).metadata).toEqual({ acl: { read: [] } });
  });

  it.each([null, 0, 2])('names a stream that gets an event after %s copies, and mends it later', async (count) => {
    const { file, rebuild, append, undo, lettersOf } = await truncated();
    if (count === null) await append('s', 'e');
    const write = async () => count === null || append('s', 'e');
    const { code, stderr } = await meddling(count ?? 0, write, () => rebuild(file));
    expect([code, stderr]).toEqual([9, expect.stringContaining('stream "s" has changed since the extract')]);
    expect(await lettersOf('s')).toBe(count === null ? 'cde' : `${'ab'.slice(0, count)}e`);
    expect(await lettersOf('t')).toBe('abcd');
    expect(await undo()).toMatchObject({ code: 0 });
    expect(await lettersOf('s')).toBe('abcde');
  });

  it('goes on where a killed one has stopped, and then leaves newer events alone', async () => {
    const { file, rebuild, append, lettersOf } = await truncated();
    expect((await meddling(2, kill, () => rebuild(file))).stderr).toContain('run the same command again');
    expect((await rebuild(file)).stdout).toContain('appended 6 events');
    await append('s', 'e');
    expect((await rebuild(file)).stdout).toContain('2 streams are already complete');
    expect([await lettersOf('s'), await lettersOf('t')]).toEqual(['abcde', 'abcd']);
  });

  it('writes nothing of a file that is cut short, empty, or not meant for it', async () => {
    const { file, rebuild, run, lettersOf } = await truncated();
    const lines = file.trim().split('\n');
    expect((await rebuild(lines.slice(0, -1).join('\n'))).stderr).toContain('3 events of stream "t" instead of 4');
    expect((await rebuild('')).stderr).toContain('the file is empty');
    expect((await rebuild(lines.slice(2).join('\n'))).stderr).toContain('--rebuild needs a file of');
    const foreign = file.replaceAll('"lineage":"', '"lineage":"other');
    expect(await rebuild(foreign, '--dry-run')).toMatchObject({ code: 9, stdout: '' });
    expect((await run(['import', '-'], file)).stderr).toContain('import it with --rebuild');
    expect(await lettersOf('s')).toBe('cd');
  });

  it('repeats the warning of an extract that lacks events', async () => {
    const { file, rebuild } = await truncated();
    const { stderr } = await rebuild(file.replace('"hasHoles":false', '"hasHoles":true'));
    expect(stderr).toContain('"s" remains incomplete, because some of its events are not in the archive');
  });

  it('names a tombstoned stream, which gets another name', async () => {
    const { client, undo, extract, run, lettersOf } = await truncated();
    await client.deleteStream('s', { tombstone: true });
    expect((await undo()).stderr).toMatch(/"s" is tombstoned.*--as/);
    await run(['import', '-'], (await extract('s', '--as', 's2')).stdout);
    expect([await lettersOf('s2'), await lettersOf('t')]).toEqual(['abcd', 'abcd']);
  });

  it('keeps a newer event that has the id of a lost one', async () => {
    const { client, mark, undo, lettersOf } = await undoScene();
    const id = randomUUID();
    await client.append('s', [{ id, type: 'a' }]);
    await mark();
    await client.deleteStream('s');
    await client.append('s', [{ id, type: 'b' }]);
    expect((await undo()).stderr).toContain("a different event with a lost event's id");
    expect(await lettersOf('s')).toBe('b');
  });

  it('lets links among its streams follow their events', async () => {
    const { client, undo, eventsOf } = await truncated();
    await client.append('t', [{ type: '$>', data: Buffer.from('1@s') }]);
    expect(await undo()).toMatchObject({ code: 0 });
    expect(Buffer.from((await eventsOf('t')).at(-1)?.data ?? []).toString()).toBe('5@s');
  });

  it('names the readers in a dry run, and advises only a seek that skips nothing else', async () => {
    const { client, file, rebuild, append, lettersOf } = await truncated();
    await client.groups.create('idle', { stream: 's', after: 'end' });
    await client.groups.create('busy', { after: 'end' });
    await client.groups.create('behind', { stream: 't' });
    await client.groups.create('unrelated', { stream: 'u' });
    await client.serverProjections.create('totals', 'fromAll().when({ a() {} })', { emit: true });
    await client.serverProjections.create('unrelated', 'fromStream("u").when({ a() {} })');
    const dry = (await rebuild(file, '--dry-run')).stdout;
    expect(dry).toContain('would rebuild 2 streams with 8 events');
    expect(dry).toContain('"idle" gets 4 events again; to stop it: graveyar groups stop idle');
    expect(dry).toContain('"totals" gets 2 events again; to stop it: graveyar projections stop totals');
    expect(dry).toContain('the readers of the output of "totals"');
    expect(dry).not.toMatch(/unrelated|seek/);
    expect(await lettersOf('s')).toBe('cd');
    for (const name of ['idle', 'busy', 'behind']) await client.groups.stop(name);
    const other = () => append('u', 'x');
    const { stdout } = await meddling(1, other, () => rebuild(file));
    expect(stdout.match(/graveyar groups seek.*/g)).toEqual(['graveyar groups seek idle --after 7']);
  });
});
