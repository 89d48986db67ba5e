// Reads without system events pass the remains of deleted streams only once.
import { expect, it, vi } from 'vitest';
import type { ReadDirection } from '../../../../../src/storage/ports/store-reads.ts';
import type { EventState } from '../../../../../src/storage/state/event-state.ts';
import { Twins } from '../../../../support/store/state-twins.ts';

async function positions({ reads }: EventState, from: number, direction: ReadDirection, needsSystem = false) {
  const appends = (await Array.fromAsync(reads.readAll(from, direction, '', needsSystem))).flat();
  return appends.filter(({ isSystem }) => !isSystem).map(({ firstPosition }) => firstPosition);
}

it.each(['forwards', 'backwards'] as const)('jumps over what a read %s has found empty', async (first) => {
  const twins = await Twins.open();
  for (const round of ['a', 'b']) {
    if (round === 'b') await twins.play({ kind: 'append', parts: [['live', 1, 10]] });
    const names = Array.from({ length: 300 }, (_, i) => `${round}-${i}`);
    await twins.play({ kind: 'append', parts: names.map((name) => [name, 1, 10] as const) });
    for (const name of names) await twins.play({ kind: 'change', name, document: '{"$tb":9223372036854775807}' });
  }
  await twins.play({ kind: 'reclaim' });
  const scan = vi.spyOn(twins.reclaimedKeys, 'scan');
  const pagesRead = async (): Promise<number> => {
    scan.mockClear();
    expect(await positions(twins.reclaimed, first === 'forwards' ? 0 : 1200, first)).toEqual([600]);
    return scan.mock.settledResults.flatMap(({ value }) => value as unknown[]).length;
  };
  const cold = await pagesRead();
  expect(await pagesRead()).toBeLessThan(cold / 4);

  await twins.play({ kind: 'append', parts: [['a-1', 1, 10]] });
  for (const from of [0, 1, 599, 600, 601, 1200, 1201, 1202]) {
    for (const direction of ['forwards', 'backwards'] as const) {
      expect(await positions(twins.reclaimed, from, direction)).toEqual(
        await positions(twins.plain, from, direction, true),
      );
    }
  }
});

it('leaves out the system streams that are not needed, but tells how far it has come', async () => {
  const twins = await Twins.open();
  await twins.play({ kind: 'append', parts: [['live', 1, 10]] });
  for (const name of ['a', 'b', 'c']) await twins.play({ kind: 'change', name, document: '{"$maxCount":1}' });
  const chunks = await Array.fromAsync(twins.plain.reads.readAll(0, 'forwards', '', (id) => id === '$$b'));
  expect(chunks.flat().map(({ streamId }) => streamId)).toEqual(['live', '$$b', '$$c']);
});
