/**
 * Commits groups to a store without a pipeline, and reads everything back.
 */
import { expect } from 'vitest';
import { StoreError } from '../../../src/domain/errors.ts';
import { encodeGroup } from '../../../src/storage/record/group.ts';
import type { EncodedGroup } from '../../../src/storage/record/group.ts';
import type { CommitOutcome, Store } from '../../../src/storage/ports/store.ts';
import { proposed } from '../events.ts';

const SIGNAL = new AbortController().signal;

interface Line {
  readonly streamId: string;
  readonly revision: number;
  readonly id: string;
}

/** Returns every event in order, and checks that positions are dense. */
export async function contents(store: Store): Promise<Line[]> {
  const lines: Line[] = [];
  for await (const chunk of store.readAll(0, 'forwards')) {
    for (const one of chunk) {
      for (let ordinal = 0; ordinal < one.count; ordinal++) {
        const { streamId, revision, position, id } = one.event(ordinal);
        expect(position).toBe(lines.length);
        lines.push({ streamId, revision, id });
      }
    }
  }
  expect(store.appliedEnd).toBe(lines.length);
  return lines;
}

/** Commits groups of single events to the stream `s`, each continuing the previous one. */
export class Writer {
  readonly store: Store;
  readonly #epoch: number;
  #next: number;

  private constructor(store: Store, epoch: number, next: number) {
    this.store = store;
    this.#epoch = epoch;
    this.#next = next;
  }

  static async over(store: Store): Promise<Writer> {
    const { epoch, nextPosition } = await store.grant(SIGNAL);
    return new Writer(store, epoch, nextPosition);
  }

  group(ids: readonly number[], bytes = 10): EncodedGroup {
    const next = this.#next;
    return encodeGroup(
      ids.map((id, n) => ({
        streamId: 's',
        streamNumber: 0,
        firstRevision: next + n,
        firstPosition: next + n,
        createdAt: 1 + next + n,
        events: [proposed(id, { data: new Uint8Array(bytes).fill(id) })],
      })),
    );
  }

  commit(ids: readonly number[], bytes = 10): Promise<CommitOutcome> {
    const group = this.group(ids, bytes);
    this.#next += ids.length;
    return this.store.commit(group, this.#epoch);
  }

  commitGroup(group: EncodedGroup): Promise<CommitOutcome> {
    return this.store.commit(group, this.#epoch);
  }
}

export async function codeOf(promise: Promise<unknown>): Promise<string> {
  const error: unknown = await promise.then(
    () => null,
    (reason: unknown) => reason,
  );
  if (!(error instanceof StoreError)) throw new Error('a StoreError was expected', { cause: error });
  return (error as StoreError).code;
}
