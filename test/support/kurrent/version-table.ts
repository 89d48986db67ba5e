/**
 * The table of expected versions and repetitions, which every way to append must follow.
 */
import { randomUUID } from 'node:crypto';
import { expect } from 'vitest';
import type { Expected } from '../../../src/client/index.ts';
import { outcomeOf } from './both-protocols.ts';
import type { PlainEvent, Protocol } from './both-protocols.ts';

/** An event with a new id. */
export const event = (isJson = true): PlainEvent => ({ id: randomUUID(), isJson, text: `é${randomUUID()}` });

/** For a stream that is missing, at revision 1, deleted after revision 1, and tombstoned. */
const table = (ifDeleted: string): readonly (readonly [Expected, ...(number | string)[]])[] => [
  ['no-stream', 0, 'conflict', 2, 'tombstoned'],
  ['any', 0, 2, 2, 'tombstoned'],
  ['stream-exists', 'conflict', 2, ifDeleted, 'tombstoned'],
  [1, 'conflict', 2, 2, 'tombstoned'],
  [0, 'conflict', 'conflict', 'conflict', 'tombstoned'],
];

/**
 * Checks the table. Returns the outcomes of repeating revision 1 with two wrong versions.
 * `ifDeleted` is the outcome of expecting that a deleted stream exists.
 */
export async function checkVersionTable(protocol: Protocol, ifDeleted = 'conflict'): Promise<unknown[]> {
  for (const [expected, ...outcomes] of table(ifDeleted)) {
    for (const [state, outcome] of outcomes.entries()) {
      const stream = `${expected} ${state}`;
      if (state > 0) await protocol.append(stream, [event(), event()], 'any');
      if (state > 1) await protocol.remove(stream, state === 3);
      const events = [event()];
      for (const attempt of ['first', 'again'])
        expect(await outcomeOf(protocol.append(stream, events, expected)), `${stream} ${attempt}`).toBe(outcome);
    }
  }
  const [a, b, c] = [event(), event(), event()];
  await protocol.append('s', [a, b, c], 'no-stream');
  expect(await protocol.append('s', [b], 0)).toBe(1);
  expect(await outcomeOf(protocol.append('s', [c, event()], 1))).toBe('conflict');
  expect(await protocol.append('s', [b, c], 'any')).toBe(2);
  return [await outcomeOf(protocol.append('s', [b], 1)), await outcomeOf(protocol.append('s', [b], 'no-stream'))];
}
