/**
 * An engine in memory that counts what is read, so that tests can limit the cost of a read.
 */
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';

export class CountingKeyValue extends MemoryKeyValue {
  /** Index entries, lookups and pages. */
  entries = 0;

  override async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    this.entries += keys.length;
    return super.getMany(keys);
  }

  override async scan(...parameters: Parameters<MemoryKeyValue['scan']>): ReturnType<MemoryKeyValue['scan']> {
    const entries = await super.scan(...parameters);
    this.entries += entries.length;
    return entries;
  }
}
