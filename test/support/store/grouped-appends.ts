/**
 * A state in memory, and groups of appends for it.
 */
import { encodeGroup } from '../../../src/storage/record/group.ts';
import type { EncodedGroup } from '../../../src/storage/record/group.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import { Decider } from './decided.ts';
import { proposed } from '../events.ts';

export class Subject {
  readonly keyValue = new MemoryKeyValue();
  readonly decider = new Decider();

  group(...sizes: readonly (readonly [streamId: string, bytes: number])[]): EncodedGroup {
    const decided = sizes.map(([streamId, bytes]) => {
      const events = [proposed(0, { data: new Uint8Array(bytes), tags: ['g'] })];
      return this.decider.decide({ streamId, createdAt: 1, events });
    });
    return encodeGroup(decided);
  }
}
