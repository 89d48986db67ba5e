// Undos whose point in time lies inside an earlier mistake or undo.
import { randomUUID } from 'node:crypto';
import { describe, expect, it, vi } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { kill, meddling, undoScene } from '../../support/restore/undo-scene.ts';

/** The stream `s` has lost `abc` to a maximum count. `inside` lies between that and its undo. */
async function mistaken() {
  const scene = await undoScene();
  await scene.client.setStreamMetadata('s', { maxCount: 50 });
  await scene.append('s', 'abcde');
  await scene.mark();
  await scene.client.setStreamMetadata('s', { maxCount: 2 });
  const undoSince = async (position: number) => scene.rebuild((await scene.extractSince(position)).stdout);
  return { ...scene, undoSince, inside: await scene.end(), file: (await scene.extract()).stdout };
}

/** Runs an import as releases before 0.8.0 do, which give their changes random ids. */
async function unmarked<T>(work: () => Promise<T>): Promise<T> {
  const { prototype } = GraveyarClient;
  const [set, remove] = [vi.spyOn(prototype, 'setStreamMetadata'), vi.spyOn(prototype, 'deleteStream')];
  set.mockImplementation(function (this: GraveyarClient, stream, metadata) {
    set.mockRestore();
    return this.setStreamMetadata(stream, metadata);
  });
  remove.mockImplementation(function (this: GraveyarClient, stream, options) {
    if (options?.metadataEventId === undefined) return Promise.resolve(0);
    remove.mockRestore();
    return this.deleteStream(stream);
  });
  return work();
}

describe('a time inside an earlier mistake', () => {
  it('leaves the mended stream alone, and later returns all of it with its right limit', async () => {
    const { client, file, inside, rebuild, undoSince, lettersOf } = await mistaken();
    await rebuild(file);
    expect((await undoSince(inside)).stdout).toContain('1 stream is already complete');
    await client.deleteStream('s');
    await undoSince(inside);
    expect(await lettersOf('s')).toBe('abcde');
    expect((await client.streamMetadata('s')).metadata).toEqual({ maxCount: 50 });
  });

  it('completes an interrupted undo', async () => {
    const { file, inside, rebuild, undoSince, lettersOf } = await mistaken();
    await meddling(2, kill, () => rebuild(file));
    await undoSince(inside);
    expect(await lettersOf('s')).toBe('abcde');
  });

  it('keeps the order after an undo without marks, and warns if that was interrupted', async () => {
    for (const copies of [5, 2]) {
      const { client, append, mark, end, extract, extractSince, rebuild, lettersOf } = await undoScene();
      await client.setStreamMetadata('s', { maxCount: 50 });
      await append('s', 'abcde');
      await mark();
      await client.setStreamMetadata('s', { truncateBefore: 3 });
      const [inside, { stdout: file }] = [await end(), await extract()];
      await unmarked(() => meddling(copies, kill, () => rebuild(file)));
      await client.deleteStream('s');
      const { stderr } = await rebuild((await extractSince(inside)).stdout);
      expect(stderr.includes('an earlier "import --rebuild" may have been interrupted')).toBe(copies < 5);
      if (copies === 5) expect(await lettersOf('s')).toBe('abcde');
    }
  });
});

describe('after an undo without marks', () => {
  it('keeps the limit that this undo has raised', async () => {
    const { client, file, inside, rebuild, undoSince, lettersOf } = await mistaken();
    await unmarked(() => rebuild(file));
    await client.deleteStream('s');
    await undoSince(inside);
    expect([await lettersOf('s'), (await client.streamMetadata('s')).metadata]).toEqual(['abcde', { maxCount: 50 }]);
  });

  it('a time before the mistake mends a wrong order', async () => {
    const { client, append, mark, end, extract, extractSince, rebuild, undo, lettersOf } = await undoScene();
    await append('s', 'abc');
    await mark();
    await client.deleteStream('s');
    await append('s', 'd');
    const [inside, { stdout: file }] = [await end(), await extract()];
    await unmarked(() => meddling(3, kill, () => rebuild(file)));
    expect((await rebuild((await extractSince(inside)).stdout)).stderr).toContain(
      'extract again with a time before the first removal',
    );
    await undo();
    expect(await lettersOf('s')).toBe('abcd');
  });
});

describe('a time after an undo', () => {
  it.each([0, 2])('completes it, if it was interrupted after %i copies', async (copies) => {
    const { file, end, rebuild, append, undoSince, lettersOf } = await mistaken();
    await meddling(copies, kill, () => rebuild(file));
    await append('s', 'f');
    expect((await undoSince(await end())).stderr).toMatch(
      /interrupted before the time of.*"s".*incomplete state.*"s"/s,
    );
    expect(await lettersOf('s')).toBe('abcdef');
  });

  it('keeps a truncation or deletion that has followed it', async () => {
    const { client, file, end, rebuild, append, undoSince, extractSince, lettersOf } = await mistaken();
    await rebuild(file);
    await client.setStreamMetadata('s', { truncateBefore: 6 });
    const truncated = await end();
    await client.deleteStream('s');
    const { stdout } = await extractSince(truncated);
    await meddling(1, kill, () => rebuild(stdout));
    await client.deleteStream('s');
    await append('s', 'f');
    expect(await extractSince(await end())).toMatchObject({ code: 10 });
    await undoSince(truncated);
    expect(await lettersOf('s')).toBe('bcdef');
  });
});

it('brings back no deleted event because an application has used its id again', async () => {
  const { client, append, mark, undo, lettersOf } = await undoScene();
  const opened = { id: randomUUID(), type: 'o' };
  await client.append('s', [opened, { type: 'a' }]);
  await client.deleteStream('s');
  await mark();
  await client.append('s', [opened]);
  await append('s', 'b');
  await client.deleteStream('s');
  await undo();
  expect(await lettersOf('s')).toBe('ob');
});

it('prints the time that a relative time stands for, which selects the same events', async () => {
  const { client, append, wait, extractWith } = await undoScene();
  await append('s', 'ab');
  await client.setStreamMetadata('s', { truncateBefore: 1 });
  wait(1000);
  await client.deleteStream('s');
  const { stdout, stderr } = await extractWith('--removed-since', '10min ago');
  wait(1000);
  const again = await extractWith('--removed-since', /"10min ago" is (\S+);/.exec(stderr)?.[1] ?? '');
  expect([stdout, again.stdout].map((file) => file.match(/"type":"."/g))).toEqual([['"type":"b"'], ['"type":"b"']]);
});
