// An import sends only what a slow link can carry before the appends expire.
import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { OrderedWriter } from '../../../src/cli/transfer/ordered-writer.ts';
import type { ProposedEvent } from '../../../src/domain/event.ts';

const MiB = 1024 * 1024;
const NOTHING = new Uint8Array(0);

function eventOf(bytes: number): ProposedEvent {
  return { id: '', type: 't', data: new Uint8Array(bytes), contentType: '', metadata: NOTHING, tags: [] };
}

/** Sends appends of these sizes. `answer` answers the oldest one that was sent. */
function sending(...sizes: readonly number[]) {
  const writer = new OrderedWriter();
  const sent: number[] = [];
  const answers: (() => void)[] = [];
  const writeAll = async (): Promise<void> => {
    for (const [index, size] of sizes.entries()) {
      await writer.write([eventOf(size)], () => {
        sent.push(index);
        return new Promise<void>((resolve) => answers.push(resolve));
      });
    }
    await writer.drain();
  };
  const answer = async (): Promise<void> => {
    answers.shift()?.();
    await turn();
  };
  return { sent, answer, done: writeAll() };
}

it('sends up to 8 MiB without an answer, in order', async () => {
  const { sent, answer, done } = sending(4 * MiB, 4 * MiB, MiB, 1);
  await turn();
  expect(sent).toEqual([0, 1]);
  await answer();
  expect(sent).toEqual([0, 1, 2, 3]);
  for (let left = 3; left > 0; left--) await answer();
  await done;
});

it('sends an append that is larger than the limit alone', async () => {
  const { sent, answer, done } = sending(1, 9 * MiB, 1);
  await turn();
  expect(sent).toEqual([0]);
  await answer();
  expect(sent).toEqual([0, 1]);
  await answer();
  expect(sent).toEqual([0, 1, 2]);
  await answer();
  await done;
});

it('makes room after a failure, too', async () => {
  const writer = new OrderedWriter();
  await writer.write([eventOf(9 * MiB)], () => Promise.reject(new Error('refused')));
  await expect(writer.drain()).rejects.toThrow('refused');
  const { promise: unanswered, resolve } = Promise.withResolvers<undefined>();
  await writer.write([eventOf(4 * MiB)], () => unanswered);
  await expect(writer.write([eventOf(4 * MiB)], () => unanswered)).resolves.toBeUndefined();
  resolve(undefined);
  await writer.drain();
});

it('sends up to 256 appends without an answer', async () => {
  const { sent, answer, done } = sending(...Array.from({ length: 257 }, () => 1));
  await turn();
  expect(sent).toHaveLength(256);
  await answer();
  expect(sent).toHaveLength(257);
  for (let left = 256; left > 0; left--) await answer();
  await done;
});

it('reports the first failure, after the answers to all later appends', async () => {
  const writer = new OrderedWriter();
  let isAnswered = false;
  for (const reason of ['first', 'second']) await writer.write([], () => Promise.reject(new Error(reason)));
  await writer.write([], () => turn().then(() => void (isAnswered = true)));
  await expect(writer.drain()).rejects.toThrow('first');
  expect(isAnswered).toBe(true);
});
