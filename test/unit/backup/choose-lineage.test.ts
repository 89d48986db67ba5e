// Which lineage a command takes if it names none.
import { expect, it } from 'vitest';
import { openNewest } from '../../../src/backup/choose-lineage.ts';
import { retireLineage } from '../../../src/backup/maintenance/related-lineages.ts';
import { archived, History, SECOND, SHOP } from '../../support/backup/histories.ts';
import { memoryTarget } from '../../support/backup/memory-target.ts';
import type { TargetFiles } from '../../support/backup/memory-target.ts';

const DAY = 86_400 * SECOND;
const SECOND_SHOP = { ...SHOP, lineage: 'second', ancestors: [{ lineage: 'first', position: 2 }] };
const common = (): History => new History().append('a').append('a');
const original = (): History => common().append('a').append('mistake');
const restored = (): History => common().fork('first', 10 * SECOND);

async function family(first: History, second: History): Promise<TargetFiles> {
  const files: TargetFiles = new Map();
  await archived(files, first);
  await archived(files, second, SECOND_SHOP);
  return files;
}

async function newest(files: TargetFiles): Promise<string> {
  return (await openNewest(memoryTarget(files), { lineage: null, key: null }, () => undefined)).manifest.lineage;
}

it.each([
  ['a restore to an earlier moment, without new events', original(), restored(), 'second'],
  ['the original, if it has outlived a trial', original().wait(DAY).append('a'), restored(), 'first'],
  ['the original, while the first backup of the restore is incomplete', common(), common(), 'first'],
])('takes %s', async (_, first, second, expected) => {
  expect(await newest(await family(first, second))).toBe(expected);
});

it.each([
  ['warns when an old primary has returned after its fork', original().wait(DAY).append('a'), true],
  ['does not warn when it takes the fork', original(), false],
])('%s', async (_, first, warns) => {
  const told: string[] = [];
  const target = memoryTarget(await family(first, restored().append('promoted')));
  await openNewest(target, { lineage: null, key: null }, (text) => told.push(text));
  expect(told.slice(1)).toEqual(warns ? [expect.stringContaining('--lineage second')] : []);
});

it('refuses lineages that ran side by side, until one is retired or has been silent for a day', async () => {
  const first = original()
    .wait(9 * SECOND)
    .append('a');
  const later = (micros: number): History =>
    restored()
      .wait(10 * SECOND + micros)
      .append('a');
  expect(await newest(await family(first, later(DAY)))).toBe('second');
  const files = await family(first, later(DAY - 1));
  await expect(newest(files)).rejects.toThrow('were in use at the same time');
  await retireLineage(await archived(files, later(DAY - 1), SECOND_SHOP), 'first');
  expect(await newest(files)).toBe('second');
});

it('refuses a trial copy that a quiet original has outlived', async () => {
  const files: TargetFiles = new Map();
  const first = await archived(files, original());
  const second = await archived(files, restored().wait(DAY).append('trial'), SECOND_SHOP);
  const time = second.lastTime + SECOND;
  await first.setMark({ kind: 'end', position: first.end, time });
  await expect(newest(files)).rejects.toThrow('were in use at the same time');
  await second.setMark({ kind: 'end', position: second.end, time });
  expect(await newest(files)).toBe('second');
});

it.each([
  ['manifest', 'its manifest is missing'],
  ['records', 'newest files of the second lineage are missing'],
])('does not go back to the original when the newest has lost its %s', async (part, text) => {
  const files = await family(original(), restored().wait(DAY).append('a'));
  await expect(newest(new Map([...files].filter(([path]) => !path.startsWith(`second/${part}`))))).rejects.toThrow(
    text,
  );
  expect(await newest(new Map([...files].filter(([path]) => !path.startsWith(`first/${part}`))))).toBe('second');
});
